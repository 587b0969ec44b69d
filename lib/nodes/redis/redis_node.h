// One Redis or Valkey server, with one vote. Its commands go through one connection, in order, so
// an undo never overtakes its acquire. Rules N1..N11, G1, G2, G9, G10 and W1 of the protocol.
//
// Its parts:
//  - RedisConnector: makes the connection
//  - KnownServer, in the connector: which process is replying
//  - SilenceWatch: notices that the server does not reply
//  - RedisSender: chooses and writes the requests, which are the types in requests/
//  - RedisPipeline: commands that have no reply yet
//  - HeldVotes: replies that wait for the proof of who sent them
//  - NodeQuarantine: the time in which the server may not vote
//  - KeptMark, in the connector: what all clients know about locks that it may have lost
//  - UndoSchedule: undos that cannot be sent yet
//  - ServerClock: the server's wall clock
//  - RedisWakeups: the second connection, on which the server reports changes
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <quorumlock/node.h>

#include "lib/env/env.h"
#include "lib/nodes/named_undos.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/redis_connector.h"
#include "lib/nodes/redis/connecting/silence_watch.h"
#include "lib/nodes/redis/held_votes.h"
#include "lib/nodes/redis/node_quarantine.h"
#include "lib/nodes/redis/redis_commands.h"
#include "lib/nodes/redis/redis_errors.h"
#include "lib/nodes/redis/redis_pipeline.h"
#include "lib/nodes/redis/redis_sender.h"
#include "lib/nodes/redis/redis_wakeups.h"
#include "lib/nodes/redis/server_clock.h"
#include "lib/nodes/redis/undo_schedule.h"

namespace quorumlock::nodes {

inline constexpr Abilities kRedisAbilities{.fence = true,
                                           .repair = true,
                                           .marks = true,
                                           .shared = true,
                                           .swap = true,
                                           .line = true,
                                           .survey = true,
                                           .token_patterns = true,
                                           .notes = true,
                                           .repeats = true,
                                           .late_answers = true};

class RedisNode final : public Node,
                        public NamedUndos,
                        private ConnectorEvents,
                        private WakeupEvents {
  public:
    /// `env` must outlive the node.
    RedisNode(NodeUri uri, const NodeOptions& options, env::Env& env);
    ~RedisNode() override;

    void open(int index, NodeEvents& events) override;
    /// It is connected, and not unresponsive.
    bool replies() const noexcept { return connector_.ready() && !silence_.unresponsive(); }
    /// For a node that does not reply. False if the server has replied, but cannot vote.
    bool awaits_server() const noexcept {
        return connector_.ready() ||
               (!session().was_turned_down() && connector_.cause().kind != CauseClass::busy);
    }
    /// Asks a cluster member for the slot map. Returns false unless it replies().
    bool ask_for_slots(requests::Slots::Events& to);
    /// Only a quarantine may keep it from voting.
    bool is_up() const noexcept { return takes_commands() && !silence_.unresponsive(); }
    bool ready() const noexcept override { return is_up() && !quarantined(); }
    bool settled() const noexcept override { return settled_; }
    Abilities abilities() const noexcept override { return kRedisAbilities; }
    std::uint64_t identity() const noexcept override {
        return connector_.known_server().identity();
    }
    void prepare_wake() override;
    bool can_wake() const noexcept override { return wakeups_.tracking() && ready(); }
    void end_quarantine() override;
    void set_quarantine(std::string_view run_id, Instant until) override;
    void skip_probation() override { connector_.skip_probation(); }
    void update_record(std::span<const RecordEntry> entries) override;
    void reconnect() override { reconnect_with({silence_timeout()}); }
    void reconnect_before_expiry() override {
        reconnect_with({.silence_timeout = silence_timeout(), .lock_expires = true});
    }
    Nanos silence_timeout() const noexcept { return connector_.silence_timeout(); }
    void set_password(std::string_view password) override;
    std::optional<Cause> login_result() const override { return login_result_; }
    void trust_clock(bool trust) override { clock_.trust(trust); }
    Ticket ask(const Ask& ask, AnswerEvents& to, std::uint32_t tag) override {
        return ask_by({}, ask, to, tag);
    }
    /// For AutoNode. See RedisConnector.
    void report_cluster_by(env::Timer& alarm) noexcept { connector_.report_cluster_by(alarm); }
    bool has_questions() const noexcept {
        return !pipeline_.empty() || !held_.empty() || unsent_.size() > 0;
    }
    /// For a cluster member. See RedisConnector.
    void expect_cluster(const ClusterIds& ids) noexcept { connector_.expect_cluster(ids); }
    void mark_server_known() noexcept { session().pacer().mark_server_known(); }
    void share_tls_with(const RedisSession& other) { session().share_tls_with(other); }
    /// The server of the last handshake was promoted, or may have restarted after a promotion.
    bool has_history() const noexcept { return connector_.server().has_history; }
    /// See ServerInfo::map.
    const ClusterIds& its_map() const noexcept { return connector_.server().map; }
    /// See ServerInfo::has_known_owners.
    bool has_known_owners() const noexcept { return connector_.server().has_known_owners; }
    /// For a member that has slots again: finds out now whether it was a replica meanwhile.
    void check_history() {
        if (replies() && is_guarded_member()) sender_.ping();
    }
    /// Returns true once after a sign that this member has lost slots.
    bool take_map_suspicion() noexcept { return std::exchange(suspects_map_, false); }
    void set_named(bool named) { connector_.set_named(named); }
    /// A member repeats no release that its server has refused, because the slot may move
    /// meanwhile. `cluster` must outlive the node.
    void leave_refused_undos_to(UndoSchedule& cluster) noexcept { cluster_undos_ = &cluster; }
    /// For a member without slots, whose replies are not worth waiting for.
    void drop_if_silent() {
        if (silence_.unresponsive()) drop_silent_connection();
    }
    /// Passes the undos that wait for a connection to `take`. See UndoList::take_if().
    template <class F>
    void take_stranded_undos_if(F&& take) {
        if (!takes_commands()) undos_.take_if(take);
    }
    /// Sets the key in which this cluster member records its promotion. See NodeOptions.
    void keep_promotion_at(std::string key) {
        connector_.admission().keep_promotion_at(std::move(key));
    }
    /// Likewise for the restart record.
    void keep_record_at(std::string key) { connector_.admission().keep_record_at(std::move(key)); }
    /// Likewise for the mark.
    void keep_mark_at(std::string key);
    /// The mark says what all clients know about the server that is being admitted.
    bool has_mark() const noexcept { return connector_.admission().has_mark(); }
    /// When this node last saw a primary grant locks, if it has. It must have that master_replid,
    /// if one is given.
    std::optional<Instant> saw_granting(
        std::optional<std::string_view> replication_id = {}) const noexcept;
    /// A promoted member has another address than its primary, so only the cluster can say this.
    /// `find` takes a master_replid.
    void ask_for_predecessor(std::function<std::optional<FormerPrimary>(std::string_view)> find) {
        find_predecessor_ = std::move(find);
    }
    /// How a cluster member is asked while the key's slot moves.
    struct Route {
        bool importing = false;          ///< It is the slot's new server: send ASKING first.
        bool alone = false;              ///< See requests::Subject::alone.
        Instant until = Instant::max();  ///< The end of a release that the cluster repeats.
    };
    Ticket ask_by(Route route, const Ask& ask, AnswerEvents& to, std::uint32_t tag);
    /// Returns the server's error reply if that is the cause of this node's `answer`, or else null.
    /// Valid as long as the answer.
    const Refusal* refusal_in(const Answer& answer) const noexcept {
        return answer.cause == &refusal_.cause ? &refusal_ : nullptr;
    }
    void give_up(Ticket ticket, bool unresponsive) override;
    void undo(std::string_view resource, const Token& token, Nanos ttl) override;
    /// Includes releases that the server has not answered yet.
    bool has_long_backlog() const noexcept override {
        return pipeline_.backlog() >= options_.max_backlog / 2;
    }
    std::size_t pending_undos() const noexcept override {
        return undos_.size() + pipeline_.undos();
    }
    void add_undo_keys(std::set<std::string>& keys) override;
    /// Answers all open questions during this call. No other method does that.
    void close() override;
    NodeStatus status() const override;
    const std::string& label() const noexcept override { return connector_.uri().label; }

  private:
    bool quarantined() const noexcept { return quarantine_.active(); }

    // The connection.
    std::optional<Cause> on_connecting() override { return events_->on_connecting(index_); }
    std::optional<FormerPrimary> former_primary() const override;
    void on_probation() override { notify(); }
    Verdict on_candidate(const Candidate& candidate) override;
    Cause why_unfit(const ServerIdentity& identity) const;
    void on_ready(Former former) override;
    void on_attempt_failed(const Cause& cause) override;
    void on_heard() override;
    bool awaits_slots() override {
        return !pipeline_.empty() &&
               std::holds_alternative<requests::Slots>(pipeline_.front().request);
    }
    void on_broken(const Cause& cause) override { lose(cause); }
    void on_deposed(const Cause& cause) override { replace_connection(cause); }
    void replace_connection(const Cause& cause);
    void replace_after_freeze();
    void log_in();
    void lose(Cause cause);
    void on_alarm();
    void drop_silent_connection();
    void reconnect_with(Urgency urgency) {
        if (!connector_.ready()) return connector_.skip_back_off(urgency);
        if (urgency.lock_expires) connector_.seek_successor_before_expiry();
        if (silence_.check_early(pipeline_.empty(), urgency, connector_.round_trip())) notify();
    }
    void notify();
    /// A successor's quarantine must begin soon after the failover, and not at the next call, which
    /// may be days later (rule G1).
    void suspect_map() {
        if (!is_guarded_member()) return;
        suspects_map_ = true;
        notify();
    }
    bool is_guarded_member() const noexcept {
        return connector_.uri().in_cluster && options_.guard != RestartGuard::off;
    }
    RedisSession& session() noexcept { return connector_.session(); }
    const RedisSession& session() const noexcept { return connector_.session(); }
    KnownServer& known_server() noexcept { return connector_.known_server(); }

    // The quarantine and the mark, in redis_node_guard.cpp.
    KeptMark& mark() noexcept { return connector_.admission().mark(); }
    void watch_mark();
    void exchange_mark();
    void on_reply_to(requests::ExchangeMark, const resp::Value& reply);

    // Sending.
    /// Also true after the server has closed an idle connection. Commands then wait for the next
    /// connection.
    bool takes_commands() const noexcept { return connector_.ready() || reopening_; }
    std::optional<Unasked> why_not(const Ask& ask) const noexcept;
    Outstanding& write_undo(std::string_view resource, const Token& token, Nanos ttl,
                            bool alone = false);

    // Replies. Each one belongs to the oldest command.
    void on_reply(const resp::Value& reply) override;
    void on_unasked_reply(const resp::Value& reply);
    template <requests::ForStep Request>
    void on_reply_to(Request& request, const resp::Value& reply);
    void on_reply_to(requests::Ping, const resp::Value& reply);
    void on_reply_to(requests::LogIn, const resp::Value& reply);
    void on_reply_to(requests::Asking, const resp::Value& reply);
    void on_reply_to(requests::History, const resp::Value& reply);
    void on_reply_to(requests::Identify, const resp::Value& reply);
    void on_reply_to(requests::ScriptedInfo request, const resp::Value& reply);
    void on_reply_to(requests::UpdateRecord, const resp::Value& reply);
    void on_reply_to(requests::FindDeletion, const resp::Value& reply);
    void on_reply_to(requests::Caching, const resp::Value& reply) { on_subscription_reply(reply); }
    void on_reply_to(requests::Tracking, const resp::Value& reply) { on_subscription_reply(reply); }
    /// The script that follows meets the same errors.
    void on_reply_to(requests::TrackBell, const resp::Value& /*reply*/) { finish({}); }
    void on_reply_to(requests::Slots request, const resp::Value& reply) {
        finish({});
        request.to->on_slots(index_, reply);
    }
    void on_reading(const requests::Reading& reading, const resp::Value& reply);
    void on_error_reply(std::string_view text);
    /// Rule N3: all open commands, including this one, are unknown.
    void on_bad_reply() { lose(connector_.bad_reply()); }
    void finish(const Answer& answer);
    void finish_unheard();
    bool may_show_eviction(const Outstanding& entry, const Answer& answer) const noexcept;
    void hold(const Answer& answer);
    void on_failed_proof(std::string_view error);

    void repeat_undo(const Outstanding& entry);
    void send_undos();

    // Notifications for waiters.
    void on_subscribed(std::int64_t client_id) override { sender_.track(client_id); }
    void on_wakeups_refused(const Cause& why) override { events_->on_wake_refused(index_, why); }
    void on_wakeup(std::string_view resource) override;
    void on_subscription_reply(const resp::Value& reply);

    // Answers to questions that were not sent.
    Ticket answer_later(const Ask& ask, AnswerEvents& to, std::uint32_t tag);
    void run_later();
    void answer_unsent(std::size_t count);
    void answer_all(const Cause& cause);
    void refuse_waiting(const Cause& cause);
    void describe(Unasked why, Cause& cause) const;

    const NodeOptions options_;
    /// The server is unresponsive if a reply is due and no bytes arrive for this time.
    const Nanos limit_;
    env::Env& env_;
    NodeEvents* events_ = nullptr;
    int index_ = 0;

    env::TimerOf<&RedisNode::on_alarm> alarm_{*this};
    env::TimerOf<&RedisNode::send_undos> undo_alarm_{*this};
    env::TimerOf<&RedisNode::end_quarantine> quarantine_alarm_{*this};
    env::TimerOf<&RedisNode::exchange_mark> mark_alarm_{*this};
    env::TaskOf<&RedisNode::run_later> later_{*this};

    const std::shared_ptr<RedisCommands> commands_;
    RedisConnector connector_;
    ServerClock clock_;
    SilenceWatch silence_;
    RedisPipeline pipeline_;
    HeldVotes held_;
    UnsentQuestions unsent_;
    NodeQuarantine quarantine_;
    UndoSchedule undos_;
    UndoSchedule* cluster_undos_ = nullptr;
    RedisWakeups wakeups_;
    RedisSender sender_;

    bool settled_ = false;
    bool notify_ = false;
    bool replacing_ = false;  ///< Within replace_connection().
    bool wakes_all_ = false;  ///< run_later() wakes all waiters.
    bool watched_ = false;    ///< Somebody waits for locks.
    bool suspects_map_ = false;
    bool has_evicted_ = false;
    std::function<std::optional<FormerPrimary>(std::string_view)> find_predecessor_;
    bool has_routes_ = false;  ///< A proxy has passed INFO and a lock to different servers.
    std::string text_;         ///< Answer::text of a mark points to it.
    Refusal refusal_;          ///< The last error reply.

    std::optional<Cause> login_result_{Cause{}};

    // This connection.
    int open_logins_ = 0;
    Instant ready_since_{};
    bool demoted_ = false;         ///< The server has reported that it is a replica.
    bool history_failed_ = false;  ///< The last INFO of rule G1 has failed, so votes need another.

    // Between two connections.
    bool reopening_ = false;       ///< See takes_commands().
    std::uint64_t lost_sent_ = 0;  ///< sent() of the connection that ended.
    Nanos idle_for_{0};            ///< How long that connection had been idle.
};

}  // namespace quorumlock::nodes
