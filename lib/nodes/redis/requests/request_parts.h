// What all requests to a Redis server are made of. request.h lists them, and says what each has.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include <quorumlock/node.h>

#include "lib/base/small_bytes.h"
#include "lib/env/lasting.h"
#include "lib/nodes/redis/database_pin.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/nodes/redis/server_clock.h"
#include "lib/protocol/new_names.h"
#include "lib/resp/reader.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes::requests {

/// The lock and token that a step applies to. They are kept for a fallback, and for an undo on
/// another connection.
struct Subject {
    SmallBytes resource{};
    SmallBytes note{};
    Token token{};
    Nanos ttl{0};
    /// A reader's request names only the lock's key, because a cluster refuses scripts with an
    /// absent key while the hash slot moves (rule C5).
    bool alone = false;

    bool with_readers() const noexcept { return token.shared() && !alone; }
};

/// Collects the commands of one request. It reuses its memory.
class Wire {
  public:
    Wire(const RedisCommands& common, const ServerClock& its_clock)
        : commands(common), clock(its_clock) {}

    void clear() noexcept { bytes_.clear(); }
    std::string_view bytes() const noexcept { return bytes_; }
    /// Where the first command ends. From there on, the request may have had an effect (rule N3).
    std::size_t first_size() const noexcept { return first_size_; }

    void encoded(std::string_view one_command) {
        if (bytes_.empty()) first_size_ = one_command.size();
        bytes_ += one_command;
    }
    template <class... Words>
    void command(const Words&... words) {
        encoded(resp::write_command(room_, words...));
    }
    /// `by_text`: sends the whole script with EVAL, instead of its hash with EVALSHA.
    template <class... Words>
    void script(bool by_text, std::string_view text, std::string_view sha, const Words&... words) {
        by_text = by_text || database;
        command(by_text ? "EVAL" : "EVALSHA", by_text ? text : sha, words...);
    }
    /// Call it after the request's last command.
    void finish() {
        if (!database) return;
        bytes_.assign(pin_database(bytes_, *database, pinned_));
        first_size_ = bytes_.size();
    }

    /// Begins the first command, if its length is not fixed. That many calls of word() follow.
    void begin(std::size_t words) {
        char header[resp::kAroundArgument];
        bytes_.assign(header, resp::put_header(header, '*', words));
    }
    void word(std::string_view text, std::string_view suffix = {}) {
        char header[resp::kAroundArgument];
        bytes_.append(header, resp::put_header(header, '$', text.size() + suffix.size()));
        first_size_ = bytes_.append(text).append(suffix).append("\r\n").size();
    }

    /// The result of these three is valid until the same method is called again.
    std::string_view value_of(const Subject& subject) {
        value_ = subject.token.view();
        if (subject.token.shared()) value_ += " readers";
        if (!subject.note.view().empty()) value_.append(" ").append(subject.note.view());
        return value_;
    }
    std::string_view counter_of(const Subject& subject) {
        counter_ = commands.prefix();
        append_counter_key(counter_, subject.resource.view());
        return counter_;
    }
    std::string_view bell_of(std::string_view line, std::string_view member) {
        return bell_.assign(line).append(":").append(member);
    }
    std::string readers_of(const Subject& subject) const {
        return commands.prefix() + readers_key(subject.resource.view());
    }

    const RedisCommands& commands;
    const ServerClock& clock;
    /// If set, each request is one script that selects this database first: see database_pin.h.
    std::optional<int> database;

  private:
    std::string bytes_, room_, pinned_, value_, counter_, bell_;
    std::size_t first_size_ = 0;
};

inline resp::Decimal in_whole_ms(Nanos time) { return resp::Decimal(whole_ms(time)); }

/// What a request may use and learn while it reads a reply.
struct ReplyContext {
    ServerClock& clock;
    protocol::NameGuess& names;
    std::string& text;  ///< Answer::text may point into it.
    Instant now{};
    /// Somebody still waits for the answer.
    bool awaited = false;
    bool quarantined = false;
    bool subscribed = false;  ///< The server will report the next change of a key that it refuses.
};

/// What a reply means.
struct Reading {
    enum class Kind : std::uint8_t {
        answered,
        more,        ///< Another reply follows.
        fall_back,   ///< Send the fallback. If that is not allowed, `answer` is the result.
        error,       ///< An error reply, which the node classifies: see redis_errors.h.
        impossible,  ///< The command cannot have this reply.
    };
    Kind kind = Kind::impossible;
    Answer answer{};

    static Reading of(const Answer& found) { return {Kind::answered, found}; }
    static Reading vote(NodeVote its) { return of({.vote = its, .value = -1}); }
    static Reading failed(const Cause& why) {
        return of({.vote = NodeVote::failed, .cause = &why});
    }
    /// For a reply that the request does not recognise.
    static Reading other(const resp::Value& reply) {
        return {reply.type == resp::Type::error ? Kind::error : Kind::impossible, {}};
    }
};

/// Rule N21: like Reading::other(), for a script that can do without its last key. An ACL may
/// forbid that key, and a cluster refuses several keys while their slot moves.
inline Reading other_or_fewer_keys(const resp::Value& reply, bool has_optional_key) {
    if (reply.type != resp::Type::error || !has_optional_key) return Reading::other(reply);
    const std::string_view error = reply.text;
    if (denied_by(error) != Denied::key && !error.starts_with("ASK ") &&
        !error.starts_with("TRYAGAIN") && !error.starts_with("CROSSSLOT")) {
        return Reading::other(reply);
    }
    const auto& refused = env::lasting([] {
        return Cause{CauseClass::busy, "refused one of the lock's keys"};
    });
    return {Reading::Kind::fall_back, {.vote = NodeVote::failed, .cause = &refused}};
}

/// Rule N9: the fallback of a script that the server does not know.
template <class Script>
std::optional<Script> as_text(Script script) {
    if (script.by_text) return std::nullopt;
    script.by_text = true;
    return script;
}

}  // namespace quorumlock::nodes::requests
