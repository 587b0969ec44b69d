// The questions to a server between its handshake and its first vote. It has no clock and no I/O:
// each event returns what the connector must do next. Rules F11, G1, G8 and G9.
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
#include "lib/nodes/redis/connecting/known_server.h"
#include "lib/resp/reader.h"

namespace quorumlock::nodes {

/// A server that has passed the handshake.
struct Candidate {
    ServerIdentity identity{};
    bool comparable = false;  ///< The run_ids of this server and the former one are known.
    /// The promotion was at this instant or earlier. Empty: not asked.
    std::optional<Instant> promoted_at{};
};

class ServerAdmission {
  public:
    struct Next {
        enum class Action : std::uint8_t {
            complete,    ///< Send `command`, within the time limit of the handshake.
            confirm,     ///< Check that the server is the right one, and then call on_confirmed().
            ask,         ///< Send `command`, which has a time limit of its own.
            admit,       ///< Offer candidate() to the owner.
            fail,        ///< The attempt fails with `cause`.
            impossible,  ///< The command cannot have this reply.
        };
        Action action = Action::admit;
        std::string command{};
        Cause cause{};
    };

    /// The references must outlive this. `wall_at_greeting` returns what this machine's wall clock
    /// showed when the last handshake was sent.
    ServerAdmission(const NodeUri& uri, const NodeOptions& options, KnownServer& known,
                    std::function<Nanos()> wall_at_greeting);

    /// A handshake is being sent.
    void begin() noexcept { discounted_ = {}; }
    /// Its replies are in KnownServer::info().
    Next on_handshake();
    Next on_confirmed(Instant now);
    Next on_reply(const resp::Value& reply, Instant now);
    /// Call it once after `admit`.
    Candidate candidate(Instant now);

    /// What the questions with a time limit of their own have taken since begin().
    Nanos discounted() const noexcept { return discounted_; }
    /// Returns true if such a question is open, and not overdue.
    bool is_asking(Instant now) const noexcept;

    /// A cluster member's keys end with a hash tag of one of its slots.
    void keep_promotion_at(std::string key) { promotion_key_ = std::move(key); }
    void keep_record_at(std::string key) { record_key_ = std::move(key); }
    const std::string& record_key() const noexcept { return record_key_; }

  private:
    enum class Question : std::uint8_t {
        time,        ///< The clock of Redis 6.0.
        select,      ///< The database behind a proxy.
        statistics,  ///< Whether the server was promoted.
        promotion,   ///< When it was promoted.
    };

    Next complete(Question question, std::string command);
    Next ask(Question question, std::string command, Instant now);
    Next try_select();
    Next on_select(const resp::Value& reply);
    bool clock_is_behind() const;
    Next date_promotion(Instant now);
    Next on_promotion(const resp::Value& reply, Instant now);
    ServerInfo& server() noexcept { return known_.info(); }
    const ServerInfo& server() const noexcept { return known_.info(); }

    const NodeUri& uri_;
    const NodeOptions& options_;
    KnownServer& known_;
    const std::function<Nanos()> wall_at_greeting_;
    std::string promotion_key_;  ///< Empty: not known.
    std::string record_key_;     ///< Likewise.
    Question question_ = Question::time;
    Instant asked_at_{};
    Nanos discounted_{0};
    std::optional<Instant> promoted_at_;  ///< See Candidate.
};

}  // namespace quorumlock::nodes
