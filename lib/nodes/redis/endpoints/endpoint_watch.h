// Asks the endpoints of a redis+auto:// URI what they are. Each primary among them would grant the
// same lock, so one is trusted only while no other claims that role. Rules G2 and N13.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/primary_watch.h"
#include "lib/nodes/redis/connecting/redis_session.h"

namespace quorumlock::nodes {

class EndpointWatch final : public PrimaryWatch {
  public:
    /// `limit` bounds each step with each endpoint. `env` and `events` must outlive the watch.
    EndpointWatch(const NodeUri& uri, Nanos limit, env::Env& env, Events& events);

    void locate() override;
    void probe_if_silent(Urgency urgency) override;
    bool confirm_silent_primary() override;
    bool has_slow_server() const override;
    bool has_mute_server() const override;
    void stop() override;
    bool may_be_outdated(std::int64_t replicas) const override {
        return trusted_.empty() || replicas < replicas_;
    }
    /// The last locate() found no primary, but a server whose FAILOVER has not finished.
    bool met_unfinished_failover() const noexcept { return met_unfinished_failover_; }

  private:
    /// The connection to one endpoint.
    struct Link final : SessionEvents {
        Link(EndpointWatch& owner, NodeUri with);
        void connect();
        void ask_again();
        void poll();
        bool is_asking() const { return phase != Phase::off && phase != Phase::idle; }
        void ask(std::string bytes);
        void stop();
        void on_connected() override;
        resp::Size next_reply_size() override {
            return phase == Phase::slots ? resp::Size::large : resp::Size::ordinary;
        }
        void on_reply(const resp::Value& reply) override;
        void judge(bool has_slots);
        void on_disconnected(const Cause& why) override;
        void on_overdue(const Cause& why) override;
        void on_alarm();
        void fail(Cause why);

        EndpointWatch& all;
        NodeUri access;
        RedisSession session;
        env::TimerOf<&Link::on_alarm> alarm{*this};
        enum class Phase : std::uint8_t { off, login, info, hello, slots, idle } phase = Phase::off;
        /// Identifies the primary that the endpoint claims to be, or is kCluster. Empty: it claims
        /// neither, and `cause` says why.
        std::string claim;
        Cause cause;
        /// Whether that cause is its role as a replica.
        enum class Replica : std::uint8_t { no, yes, in_failover } replica = Replica::no;
        std::string info;  ///< The replies to INFO.
        int infos_due = 0;
        Instant connected_at{};
        Nanos connecting_took{0};  ///< From then until the first answer.
        std::string last_run_id;   ///< Of the server at NodeUri::last_address.
        bool awaited = false;      ///< It has not answered locate() yet.
        bool late = false;         ///< It has kept locate() waiting, and has not replied since.
        bool is_new = false;       ///< The connection has not answered a question yet.
        bool was_replica = false;  ///< Its process was seen as one, and has not had the vote since.
    };

    void on_answer(Link& link);
    const Link* fresh_claimant() const;
    const Link* rival_of(const std::string& claim) const;
    void decide();

    const Nanos limit_;
    env::Env& env_;
    Events& events_;
    std::deque<Link> links_;
    env::TimerOf<&EndpointWatch::decide> decision_timer_{*this};
    bool locating_ = false;
    bool met_unfinished_failover_ = false;
    Instant asked_at_{};
    const Link* last_primary_ = nullptr;
    std::string trusted_;        ///< The claim of the located primary. Empty: it is deposed.
    std::int64_t replicas_ = 0;  ///< How many that primary should have.
};

}  // namespace quorumlock::nodes
