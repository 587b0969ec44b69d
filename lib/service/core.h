// The part of a service that runs on the loop: starts operations, runs their rounds on the nodes,
// retries, renews, reports lost locks, and closes. Only one thread at a time runs it
// (env/runner.h). Nothing blocks.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <quorumlock/node.h>

#include "lib/base/list.h"
#include "lib/env/env.h"
#include "lib/env/runner.h"
#include "lib/service/lease.h"
#include "lib/service/observations.h"
#include "lib/service/operation_state.h"
#include "lib/service/round.h"
#include "lib/service/servers.h"
#include "lib/service/settings.h"
#include "lib/service/wait_queues.h"

namespace quorumlock::detail {

class Core final : private nodes::NodeEvents, private Rounds::Events {
  public:
    /// What the loop needs from the thread-safe part of the service.
    class Front {
      public:
        /// The nodes are closed. Call finish_close() when everything else is.
        virtual void on_nodes_closed() = 0;
        /// The lock is lost. Stops the tokens of Lock::lost().
        virtual void on_lost(Lease& lease) = 0;
        virtual std::shared_ptr<ServiceState> share() = 0;
        /// For ServiceStats: the number of leases in use, and the memory of the loop's pools.
        virtual void on_leases(std::size_t live, std::size_t pooled_bytes) noexcept = 0;

      protected:
        ~Front() = default;
    };

    Core(env::Env& env, env::Runner& runner, Front& front, Settings settings,
         std::vector<std::unique_ptr<nodes::Node>> nodes);
    ~Core();

    /// Starts connecting.
    void open();

    // ---- tasks and timers ----
    void start(OperationState& operation);
    void cancel(OperationState& operation);
    void on_operation_timer(OperationState& operation);
    /// The lock was detached, or its handle was dropped. May be called twice.
    void let_go(Lease& lease);

    /// A lease with its two events: the time for a renewal or the end of the validity has come, and
    /// the handle was dropped. All leases are of this type.
    struct WatchedLease final : Lease, env::Timer, env::Task {
        explicit WatchedLease(Core& owner) : Timer(true), core(owner) {}
        static WatchedLease& of(Lease& lease) noexcept { return static_cast<WatchedLease&>(lease); }
        void fire() override { core.on_lease_timer(*this); }
        void run() override { core.on_handle_dropped(*this); }
        Core& core;
    };

    // ---- what wait queues and surveys need ----
    env::Env& env() noexcept { return env_; }
    nodes::Node& node(int i) noexcept { return *nodes_[static_cast<std::size_t>(i)]; }
    int node_count() const noexcept { return static_cast<int>(nodes_.size()); }
    NodeSet all_nodes() const noexcept { return NodeSet::first(node_count()); }
    const std::vector<std::string>& labels() const noexcept { return rounds_.labels(); }
    const Settings& settings() const noexcept { return settings_; }
    std::uint64_t random() noexcept { return env_.random_u64(); }
    bool running() const noexcept { return phase_ == Phase::running; }
    /// Null if there is no observer.
    Observations* observations() noexcept { return observations_.get(); }

    template <class T>
    void complete(OperationState& operation, Result<T> result) {
        if (observations_) {
            observe_end(operation, result ? nullptr : &result.error());
        }
        leave(operation);
        operation.complete(std::move(result));
    }
    /// `first`: the node that is asked before the others, or less than 0 to ask all at once.
    /// `turn_left`: how many more grants in a row this process may have. 0: the attempt begins a
    /// new turn.
    void begin_attempt(OperationState& operation, int first, int turn_left);
    /// Completes the operation with an error, whatever its type of result.
    void fail(OperationState& operation, Error error);

    /// Renewals of the lock stop at `end` at the latest. Any thread.
    static void end_renewals_by(const Lock& lock, Instant end) noexcept;

    void finish_close();
    /// The lock was released because its service was closed.
    static bool was_closed(const Lock& lock) noexcept;
    /// Memory ran out during some work on the loop, which may be half done. Closes the service.
    void on_out_of_memory();

  private:
    enum class Phase : std::uint8_t { connecting, running, closing, closed };

    void on_node_changed(int index) override;
    nodes::Admission on_handshake(int index, const nodes::ServerIdentity& identity) override;
    void on_wake(int index, std::string_view resource) override;
    void on_wake_refused(int index, const Cause& why) override;
    void on_phase_timer();
    void consider_running();
    void decide_first_start();
    void run();

    void leave(OperationState& operation);
    bool holds(std::string_view resource) const;
    std::optional<Nanos> quorum_in() const;
    void start_acquire(OperationState& operation);
    void on_acquired(Lease& lease) override;
    void on_not_acquired(Attempt& attempt) override;
    void on_first_failed(Lease& lease, int node, const nodes::Answer& answer) override;
    void abandon(Lease& lease, OperationState& operation);

    using NextRenewal = Instant (protocol::RenewalPlan::*)(Instant, Instant, std::uint64_t) const;
    void plan_renewal(Lease& lease, NextRenewal next);
    void watch(Lease& lease);
    void on_lease_timer(Lease& lease);
    void on_handle_dropped(Lease& lease);
    void lose(Lease& lease, Hold end = Hold::lost);
    void extend(Lease& lease, Nanos ttl, bool renewal);
    void on_extended(Extension& extension) override;
    void on_released(Release& release) override;
    void start_extend(OperationState& operation, Lease& lease);
    void start_release(OperationState& operation, Lease& lease);
    void start_bare(OperationState& operation);
    void fail_extensions(Lease& lease);
    void start_when_running(OperationState& operation);
    void list_nodes(OperationState& operation);

    void start_close();
    Error closed() const;
    void end_for_close(OperationState& operation);
    void consider_closed();

    void notice(std::string_view text);
    void observe_end(const OperationState& operation, const Error* error);
    void observe_hold_end(Lease& lease, HoldEnd end);
    void observe_gauges();

    Lease& new_lease(OperationState& operation, const Token& token, Nanos ttl);
    void attach(Lease& lease, OperationState& operation);
    void detach(Lease& lease, OperationState& operation);
    void recycle_if_unused(Lease& lease);
    void publish_stats() noexcept;

    env::Env& env_;
    const Settings settings_;
    std::vector<std::unique_ptr<nodes::Node>> nodes_;
    std::unique_ptr<Observations> observations_;
    Rounds rounds_;
    std::unique_ptr<Servers> servers_;
    Phase phase_ = Phase::connecting;
    env::TimerOf<&Core::on_phase_timer> phase_timer_{*this};
    Instant phase_end_{};
    bool quorum_seen_ = false;

    List<OperationState> operations_;
    WaitQueues queues_{*this};
    List<Lease> live_leases_;
    Pool<WatchedLease> leases_;
    std::optional<Error> left_behind_;
    bool out_of_memory_ = false;
    Front& front_;

    // Used only if there is an observer.
    env::TimerOf<&Core::observe_gauges> gauge_timer_{*this};
};

}  // namespace quorumlock::detail
