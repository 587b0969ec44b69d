// Asks Sentinels or members of a cluster where the locks are kept. It asks the next server when one
// fails, or has been silent for a moment, and takes the first reply that helps. Rule N13.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/redis_session.h"

namespace quorumlock::nodes {

/// How long a silent Sentinel or cluster member may hold up the others.
inline constexpr Nanos kSeedMoment = std::chrono::milliseconds(100);

class SeedQuestion final {
  public:
    enum class OwnConnection : std::uint8_t {
        none,
        asked,    ///< take_reply() or expect_no_reply() follows.
        waiting,  ///< It waits for the server, which a second connection would only slow down.
    };
    class Events {
      public:
        /// `seed` is the server that replied. Return false if the reply does not help, to ask the
        /// next server.
        virtual bool on_seed_reply(const resp::Value& reply, const NodeUri& seed) = 0;
        /// No reply has helped. `cause` is from the first server that could be reached, if any.
        /// It is empty if one of the owner's connections waits for a server, and so knows more.
        virtual void on_no_seed(const Cause& cause) = 0;
        /// Called before each new TLS connection. The owner may have one to this server already.
        virtual OwnConnection ask_on_own_connection(const HostAndPort& /*place*/) {
            return OwnConnection::none;
        }

      protected:
        ~Events() = default;
    };

    /// `command` is RESP. `limit` bounds each step with each server. `env` and `events` must
    /// outlive this.
    SeedQuestion(const NodeUri& uri, std::string command, Nanos limit, env::Env& env,
                 Events& events);

    /// Starts with a different server each time, because the last one may have been wrong. The
    /// reply comes later. If the list of also_ask() is old, those of the URI come first: rule N15.
    void ask();
    /// For an owner that asks several times a second while a server is away. A slow server keeps
    /// its connection, and later questions reuse the connections of earlier ones. Rule N23.
    void keep_connections() noexcept { keeps_connections_ = true; }
    /// See RedisSession::probe_if_silent().
    void probe_if_silent(Urgency urgency);
    /// See OwnConnection::asked. Both are ignored if no such question is open.
    void take_reply(const HostAndPort& place, const resp::Value& reply);
    void expect_no_reply(const HostAndPort& place);
    /// Null if this server has not been asked.
    const RedisSession* session_at(const HostAndPort& place) const;
    /// See RedisSession::is_mute().
    bool has_mute_server() const;
    /// No event follows.
    void stop();
    bool asking() const noexcept { return asking_; }
    /// From now on, asks these servers as well as those in the URI. Replaces the last such list.
    void also_ask(const std::vector<HostAndPort>& places);
    /// Returns true if the last ask() has put the servers of also_ask() last.
    bool doubts_list() const noexcept { return doubts_list_; }

  private:
    /// The question to one server.
    struct Call final : SessionEvents {
        Call(SeedQuestion& owner, const HostAndPort& place);
        HostAndPort place() const { return {seed.host, seed.port}; }
        void start();
        void connect();
        void become_idle();
        void stop();
        void on_connected() override;
        resp::Size next_reply_size() override;
        void on_reply(const resp::Value& reply) override;
        void on_disconnected(const Cause& cause) override;
        void on_overdue(const Cause& cause) override;
        void on_alarm();
        Cause no_answer() const;
        void fail(const Cause& cause);
        void report(const Cause& cause);

        SeedQuestion& all;
        NodeUri seed;
        RedisSession session;
        env::TimerOf<&Call::on_alarm> alarm{*this};
        /// `delegated`: it is left to the owner's connection, and `session` has none.
        enum class Phase : std::uint8_t { off, delegated, asking, idle } phase = Phase::off;
        bool logging_in = false;
        bool awaited = false;                 ///< The open question waits for this server.
        std::optional<Instant> reused_until;  ///< Set by the connection's first reply.
    };

    void ask_next();
    void end_question();
    void on_failed(const Cause& cause);

    const NodeUri uri_;
    std::vector<HostAndPort> places_;  ///< Those of the URI come first.
    const std::size_t named_;
    const std::string command_;
    const bool asks_for_slots_;
    const Nanos limit_;
    env::Env& env_;
    Events& events_;
    /// One for each server. A call cannot be destroyed from within its events.
    std::list<Call> calls_;
    env::TimerOf<&SeedQuestion::ask_next> moment_{*this};
    std::size_t first_ = 0, asked_ = 0, failed_ = 0;
    std::size_t turn_ = 0;
    Instant listed_at_{};
    bool doubts_list_ = false;
    bool asking_ = false;
    bool owner_waits_ = false;  ///< For a server of this question.
    bool keeps_connections_ = false;
    bool has_answer_ = false;          ///< An earlier question has been answered.
    const Call* reporting_ = nullptr;  ///< The last call that has had an event.
    Instant asked_at_{};
    Cause cause_;
};

/// How to reach the seeds of `uri`, without host and port. Sentinels have passwords of their own.
NodeUri seed_access(const NodeUri& uri);
/// Gives a seed that has no password of its own the one of the servers. Returns false if that
/// changes nothing.
bool share_password(const NodeUri& uri, NodeUri& seed);
/// The cause for a seed's error reply. `where` names the seed.
Cause seed_error(std::string_view error, const std::string& where, bool is_sentinel);
/// The cause for a seed that has no address for us.
Cause seed_knows_nothing(const std::string& where, bool is_sentinel);
/// Keeps the first cause from a server that could be reached, or else the last one.
void keep_best_cause(Cause& best, const Cause& next);

/// Returns the command that asks a Sentinel for the address of the primary that `uri` names.
std::string primary_question(const NodeUri& uri);
/// Stores the address from the reply in `uri`. Returns false if the Sentinel does not know it.
bool take_primary(const resp::Value& reply, NodeUri& uri);

}  // namespace quorumlock::nodes
