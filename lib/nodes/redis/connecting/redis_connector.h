// Goes from no connection to one that is ready for lock commands, and tries again until it has one.
// Rules N1, N6, N23, G1, G2, G9 and G11. An attempt has these steps:
//
//  1. Find the address: ask the Sentinels or the endpoints, look up the name.
//  2. Connect, and read the server's identity in the handshake. If it lacks a replica, ask
//     them again.
//  3. Check that the name's other addresses lead to the same server.
//  4. Find out whether the server may have lost locks. ServerAdmission has these questions.
//  5. Ask the owner whether the server may vote.
//  6. Kill the former connection.
//
// A slow or loading server keeps its connection: the attempt is reported as failed, but goes on.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <quorumlock/cause.h>
#include <quorumlock/server_identity.h>

#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/former_connection.h"
#include "lib/nodes/redis/connecting/known_server.h"
#include "lib/nodes/redis/connecting/name_watch.h"
#include "lib/nodes/redis/connecting/other_addresses.h"
#include "lib/nodes/redis/connecting/primary_watch.h"
#include "lib/nodes/redis/connecting/redis_handshake.h"
#include "lib/nodes/redis/connecting/redis_session.h"
#include "lib/nodes/redis/connecting/server_admission.h"
#include "lib/nodes/redis/connecting/successor_watch.h"
#include "lib/nodes/undo_list.h"

namespace quorumlock::nodes {

inline constexpr const char* kAwaitsPassword = "waits for the password provider";

/// What the owner of the connector decides about a candidate.
struct Verdict {
    Cause refused{};           ///< If its kind is not `none`, the attempt fails.
    bool kill_former = false;  ///< Commands of the former connection must not run any more.
};

/// Each of these may call RedisConnector::close().
class ConnectorEvents {
  public:
    /// See NodeEvents::on_connecting().
    virtual std::optional<Cause> on_connecting() = 0;
    /// For the server of the last handshake, if it is in a cluster.
    virtual std::optional<FormerPrimary> former_primary() const { return std::nullopt; }
    /// The server must wait before it is a candidate.
    virtual void on_probation() {}
    virtual Verdict on_candidate(const Candidate& candidate) = 0;
    /// The connection takes commands until reconnect() or close() is called.
    virtual void on_ready(Former former) = 0;
    /// No address has worked within the time limit. The connector keeps trying.
    virtual void on_attempt_failed(const Cause& cause) = 0;

    // The traffic of a ready connection. See SessionEvents.
    virtual void on_heard() = 0;
    virtual bool awaits_slots() { return false; }
    virtual void on_reply(const resp::Value& reply) = 0;
    virtual void on_broken(const Cause& cause) = 0;
    /// Like on_broken(), but the server is being replaced, or its name has moved.
    virtual void on_deposed(const Cause& cause) = 0;

  protected:
    ~ConnectorEvents() = default;
};

class RedisConnector final : private SessionEvents, private PrimaryWatch::Events {
  public:
    /// `options`, `env` and `events` must outlive the connector.
    RedisConnector(NodeUri uri, const NodeOptions& options, env::Env& env, ConnectorEvents& events);

    /// Starts the first attempt.
    void open();
    /// Drops the ready connection and makes a new one, `at_once` or after a pause. The server was
    /// still there at `last_alive`.
    void reconnect(Cause why, Instant last_alive, bool at_once);
    /// See Node::reconnect(). A server that has rejected the client keeps its pause, unless the
    /// password has changed.
    void skip_back_off(Urgency urgency);
    Nanos silence_timeout() const noexcept { return silence_timeout_for(usual_trip_); }
    /// See PrimaryWatch.
    bool confirm_silent_primary() { return !watch_ || watch_->confirm_silent_primary(); }
    /// The password has changed: begins a new attempt, unless the connection is ready.
    void start_over();
    /// See Node::skip_probation().
    void skip_probation();
    /// No event follows.
    void close();

    bool ready() const noexcept { return phase_ == Phase::ready; }
    bool closed() const noexcept { return phase_ == Phase::closed; }
    /// Why it is not ready: from the last attempt or the lost connection.
    const Cause& cause() const noexcept { return cause_; }
    /// Adds to a copy of cause() what the first attempt has shown so far.
    void add_progress(Cause& copy) const;
    /// With Sentinels or several endpoints, host and port are those of the located primary.
    const NodeUri& uri() const noexcept { return uri_; }
    RedisSession& session() noexcept { return session_; }
    const RedisSession& session() const noexcept { return session_; }
    /// From the last handshake.
    const ServerInfo& server() const noexcept { return known_.info(); }
    KnownServer& known_server() noexcept { return known_; }
    const KnownServer& known_server() const noexcept { return known_; }
    /// When the last handshake was sent.
    Instant greeted_at() const noexcept { return greeted_at_; }
    /// The round trip of the last handshake, or a later one from note_round_trip().
    Nanos round_trip() const noexcept { return round_trip_; }
    void note_round_trip(Nanos time) noexcept {
        round_trip_ = time;
        usual_trip_ = usual_trip_ == Nanos{0} ? time : std::min(time, 2 * usual_trip_);
    }
    /// Problems that do not keep the server from voting.
    std::string remarks() const;

    /// If the server turns out to be a member of a cluster, `alarm` is armed. No attempt is made
    /// while it stays armed.
    void report_cluster_by(env::Timer& alarm) noexcept { cluster_met_ = &alarm; }
    /// Arms that alarm. Returns false if there is none.
    bool report_cluster();
    /// See RedisHandshake::expect_cluster().
    void expect_cluster(const ClusterIds& ids) noexcept { handshake_.expect_cluster(ids); }
    /// Says whether the cluster names this address. If it does not, an open connection stays, but
    /// no new one is made. Rule N15.
    void set_named(bool named);
    ServerAdmission& admission() noexcept { return admission_; }
    const ServerAdmission& admission() const noexcept { return admission_; }
    /// Takes INFO replication. Returns true if a replica has left, and so may have been promoted.
    bool lost_a_replica(std::string_view info);
    /// The server is asked for a vote.
    void on_vote() {
        if (watch_) watch_->on_vote();
    }
    /// The server has replied NOREPLICAS, so it may have a successor. Returns true if a new
    /// connection should look for that. At an IP address, the connector looks itself, and calls
    /// on_deposed() if it finds one.
    [[nodiscard]] bool suspect_successor();
    /// See SuccessorWatch::before_expiry().
    void seek_successor_before_expiry() { successor_.before_expiry(); }
    /// During a failover, the address may still lead to a server that is a replica by now. This
    /// passes by itself, so the cause becomes `busy`. `is_replica`: the server has said so.
    void excuse_failover(Cause& cause, bool is_replica) const;
    /// The cause for a reply that its command cannot have.
    Cause bad_reply() const;

  private:
    enum class Phase : std::uint8_t {
        fresh,
        waiting,      ///< for the next attempt
        locating,     ///< step 1: the Sentinels or the endpoints
        connecting,   ///< step 1: the name, and the connect
        handshaking,  ///< steps 2 and 3
        loading,      ///< step 2: the server is unavailable, and is pinged until that ends
        confirming,   ///< step 2: the Sentinels or the endpoints again
        admitting,    ///< steps 2 and 4: ServerAdmission awaits a reply, or with `alarm_` a time
        settling,     ///< step 6: CLIENT KILL
        ready,
        closed,
    };

    // An attempt, in the order of its steps.
    void start_attempt();
    void await_password();
    void on_primary(const HostAndPort& place) override;
    void on_connected() override;
    void greet();
    void on_handshake_reply(const resp::Value& reply);
    void perform(ServerAdmission::Next next);
    void confirm_primary();
    void ask_other_addresses();
    void on_others_known();
    bool awaits_probation() const noexcept { return phase_ == Phase::admitting && alarm_.armed(); }
    void offer_candidate();
    void settle(bool kill_former);
    void on_kill_reply(const resp::Value& reply);
    void become_ready(Former former);

    // A server that is slow or loading.
    void on_overdue(const Cause& cause) override;
    bool is_handshake_stale() const {
        return env_.event_now() - admission_.discounted() > fresh_until_;
    }
    void await_loading(const Cause& cause);
    void on_loading_reply(const resp::Value& reply);
    void plan_loading_ping();

    // How it fails.
    void on_no_primary(const Cause& cause) override;
    void on_failover_pending() override;
    void on_cluster() override;
    void on_primary_deposed() override;
    void on_name_moved();
    void on_successor();
    void on_disconnected(const Cause& cause) override;
    void address_failed(Cause cause);
    void note_failure(Cause cause);
    void report_failure();
    void end_attempt();
    void expect_first_answer();
    bool has_new_password() const;
    void wait_for_next_attempt(bool at_once);
    ReconnectPacer& pacer() noexcept { return session_.pacer(); }
    Instant back_off() { return pacer().back_off(cause_.kind, env_.event_now()); }

    void on_heard() override;
    resp::Size next_reply_size() override;
    void on_reply(const resp::Value& reply) override;
    void on_alarm();

    NodeUri uri_;
    const NodeOptions& options_;
    env::Env& env_;
    ConnectorEvents& events_;
    Phase phase_ = Phase::fresh;
    Cause cause_;
    Cause attempt_cause_;  ///< The most informative error of this attempt's addresses.

    RedisSession session_;
    std::unique_ptr<PrimaryWatch> watch_;  ///< Null if the URI names the server itself.
    env::Timer* cluster_met_ = nullptr;
    std::optional<Instant> failover_since_;
    RedisHandshake handshake_;
    Instant greeted_at_{};
    Instant fresh_until_{};            ///< The end of that handshake's time limit.
    std::size_t skipped_replies_ = 0;  ///< Still due for a handshake that has failed.
    /// The primary had this many replicas when the watch was last asked during this connection.
    std::optional<std::int64_t> confirmed_replicas_;
    Nanos round_trip_{0};
    Nanos usual_trip_{0};  ///< It rises slowly, so a reply after a stall changes little.
    env::TaskOf<&RedisConnector::on_others_known> others_known_{*this};
    std::unique_ptr<OtherAddresses> others_;
    env::TaskOf<&RedisConnector::on_name_moved> name_moved_{*this};
    NameWatch name_{uri_, options_.connect_timeout, env_, name_moved_};
    env::TaskOf<&RedisConnector::on_successor> successor_found_{*this};
    SuccessorWatch successor_{uri_, env_, successor_found_};
    bool named_ = true;
    bool unconfirmed_ = false;  ///< This attempt has skipped step 1, so it asks in step 2.
    bool awaits_password_ = false;
    bool blames_provider_ = false;  ///< `cause_` only says that the first password is awaited.

    KnownServer known_{/*always_doubts=*/options_.refuses_unguarded};
    ServerAdmission admission_{uri_, options_, known_,
                               [this] { return env_.wall_now() - (env_.now() - greeted_at_); }};
    FormerConnection former_connection_;

    env::TimerOf<&RedisConnector::on_alarm> alarm_{*this};
};

}  // namespace quorumlock::nodes
