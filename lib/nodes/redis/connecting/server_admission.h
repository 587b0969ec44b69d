// The steps between a server's handshake and its first vote: what must still be asked, and whether
// the server must wait. It has no clock and no I/O: each event returns what the connector does
// next. Rules F11, G1 and G8 to G11.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include <quorumlock/cause.h>
#include <quorumlock/server_identity.h>
#include <quorumlock/time.h>

#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/kept_mark.h"
#include "lib/nodes/redis/connecting/known_server.h"
#include "lib/protocol/server_mark.h"
#include "lib/resp/reader.h"

namespace quorumlock::nodes {

/// A server that has passed the handshake.
struct Candidate {
    ServerIdentity identity{};
    bool comparable = false;  ///< The run_ids of this server and the former one are known.
    /// The promotion was at this instant or earlier. Empty: not asked.
    std::optional<Instant> promoted_at{};
};

/// The member of a cluster whose replica a server was.
struct FormerPrimary {
    Instant granting_at{};   ///< See KnownServer.
    bool has_slots = false;  ///< So the server has not replaced it, but has left it.
};

class ServerAdmission {
  public:
    struct Next {
        enum class Action : std::uint8_t {
            complete,    ///< Send `command`, within the time limit of the handshake.
            confirm,     ///< Check that the server is the right one, and then call on_confirmed().
            ask,         ///< Send `command`, which has a time limit of its own.
            wait,        ///< The server is on probation. Send another handshake at `until`.
            admit,       ///< Offer candidate() to the owner.
            fail,        ///< The attempt fails with `cause`.
            impossible,  ///< The command cannot have this reply.
        };
        Action action = Action::admit;
        std::string command{};
        Cause cause{};
        Instant until{};
    };

    /// The references must outlive this. `wall_at_greeting` returns what this machine's wall clock
    /// showed when the last handshake was sent.
    ServerAdmission(const NodeUri& uri, const NodeOptions& options, KnownServer& known,
                    std::function<Nanos()> wall_at_greeting);

    /// A handshake is being sent.
    void begin(Instant now);
    /// Its replies are in KnownServer::info().
    Next on_handshake(Instant now);
    Next on_confirmed(Instant now, std::optional<FormerPrimary> former_primary);
    Next on_reply(const resp::Value& reply, Instant now);
    /// Call it once after `admit`.
    Candidate candidate(Instant now);
    /// The owner has accepted the candidate.
    void on_admitted(Instant now);
    /// The attempt has failed, is overdue or was given up.
    void end_attempt() noexcept { is_on_probation_ = goes_ahead_ = false; }
    /// This attempt no longer waits for the probation.
    void skip_probation() noexcept { goes_ahead_ = true; }

    /// What the questions with a time limit of their own have taken since begin().
    Nanos discounted() const noexcept { return discounted_; }
    /// Returns true if such a question is open, and not overdue.
    bool is_asking(Instant now) const noexcept;
    /// From `wait` until the attempt ends.
    bool is_on_probation() const noexcept { return is_on_probation_; }
    /// Returns true after `admit` if the mark says what all clients know about the candidate.
    bool has_mark() const noexcept { return decided_.has_value(); }
    KeptMark& mark() noexcept { return kept_; }
    /// The data of the server of the last handshake. Empty if it hides what a mark needs.
    std::optional<protocol::ServerData> data() const;

    /// A cluster member's keys end with a hash tag of one of its slots.
    void keep_promotion_at(std::string key) { promotion_key_ = std::move(key); }
    void keep_record_at(std::string key) { record_key_ = std::move(key); }
    const std::string& record_key() const noexcept { return record_key_; }

  private:
    enum class Question : std::uint8_t {
        time,        ///< The clock of Redis 6.0.
        select,      ///< The database behind a proxy.
        statistics,  ///< Whether the server was promoted.
        promotion,   ///< When it was promoted, for `strict` and for fencing tokens.
        read_mark,
        served,    ///< Whether it is exempt from the probation.
        digest,    ///< The name of the memo that is needed.
        memo,      ///< Whether it has that memo.
        replicas,  ///< For how long it has had them.
        write_mark,
    };

    Next complete(Question question, std::string command);
    Next ask(Question question, std::string command, Instant now);
    Next try_select();
    Next on_select(const resp::Value& reply);
    bool clock_is_behind() const;
    Next date_promotion(Instant now);
    Next on_promotion(const resp::Value& reply, Instant now);

    Next read_mark(Instant now);
    Next swap_mark(Question question, const std::string& wanted, Instant now);
    Next on_mark(const resp::Value& reply, Instant now);
    Next on_mark_error(std::string_view error, Instant now);
    Next on_memo(const resp::Value& reply, Instant now);
    Next decide_mark(Instant now);
    Next follow_mark(Instant now);
    Next go_without_mark();
    Nanos server_time(Instant at) const noexcept;
    ServerInfo& server() noexcept { return known_.info(); }
    const ServerInfo& server() const noexcept { return known_.info(); }

    const NodeUri& uri_;
    const NodeOptions& options_;
    KnownServer& known_;
    const std::function<Nanos()> wall_at_greeting_;
    std::string promotion_key_;  ///< Empty: not known.
    std::string record_key_;     ///< Likewise.
    KeptMark kept_;

    // This handshake.
    Question question_ = Question::time;
    Instant greeted_at_{}, asked_at_{};
    Instant clock_read_at_{};  ///< The server's clock was read between greeted_at_ and this.
    Nanos discounted_{0};
    std::optional<FormerPrimary> former_primary_;
    std::optional<Instant> promoted_at_;  ///< See Candidate.
    std::string mark_key_;                ///< The key that ServerInfo::mark is from.
    protocol::Sighting seen_;
    std::optional<protocol::MarkDecision> decided_;
    protocol::Memo needed_memo_ = protocol::Memo::none;
    int writes_ = 0;

    // The probation.
    bool is_on_probation_ = false, goes_ahead_ = false;
    std::string awaited_run_id_;
    Instant probation_end_{};
};

}  // namespace quorumlock::nodes
