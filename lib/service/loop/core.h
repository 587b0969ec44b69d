// The part of a service that runs on the loop: makes the first connections, passes each operation
// to the part that carries it out, and closes. Only one thread at a time runs it (env/runner.h).
// Nothing blocks.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <quorumlock/node.h>

#include "lib/env/env.h"
#include "lib/env/runner.h"
#include "lib/service/loop/acquiring/acquirer.h"
#include "lib/service/loop/acquiring/adopter.h"
#include "lib/service/loop/burst_queue.h"
#include "lib/service/loop/context.h"
#include "lib/service/loop/drain.h"
#include "lib/service/loop/gauge_watch.h"
#include "lib/service/loop/holding/held_locks.h"
#include "lib/service/loop/holding/releaser.h"
#include "lib/service/loop/operations.h"
#include "lib/service/loop/rounds/leases.h"
#include "lib/service/loop/rounds/round.h"
#include "lib/service/loop/servers/late_servers.h"
#include "lib/service/loop/servers/password_changes.h"
#include "lib/service/loop/servers/password_requests.h"
#include "lib/service/loop/servers/restart_watch.h"

namespace quorumlock::detail {

class Core final : private nodes::NodeEvents, private Acquirer::Events, private BurstQueue::Events {
  public:
    Core(env::Env& env, env::Runner& runner, Front& front, Settings settings,
         std::vector<std::unique_ptr<nodes::Node>> nodes);
    ~Core();

    /// Starts connecting.
    void open();

    // ---- tasks and timers ----
    void start(OperationState& operation);
    void cancel(OperationState& operation);
    void on_operation_timer(OperationState& operation);
    /// The lock was detached.
    void let_go(Lease& lease) { held_.let_go(lease); }
    void notice(std::string_view text) { context_.notice(text); }
    void on_password(std::size_t node, std::uint64_t call, const Result<std::string>& password) {
        password_requests_.on_result(node, call, password);
    }

    /// No operation is open, and the service is not closed.
    bool idle() const noexcept { return operations_.empty() && !closed_; }

    const nodes::Node& node(int i) const noexcept { return context_.node(i); }

    // ---- any thread ----
    int node_count() const noexcept { return context_.node_count(); }
    const std::vector<std::string>& labels() const noexcept { return context_.labels(); }
    const Settings& settings() const noexcept { return settings_; }
    /// Null if there is no observer.
    Observations* observations() noexcept { return context_.observations(); }
    /// Renewals of the lock stop at `end` at the latest.
    static void end_renewals_by(const Lock& lock, Instant end) noexcept;
    /// Rule E9: returns an error if the lock must not be left alone.
    static std::optional<Error> check_detach(const Lock& lock);
    /// Lock::detach() without that check.
    static void detach(Lock& lock) noexcept;
    /// Lock::release_after(). `block` is the stop token of the block of work that ends with this
    /// call, or null.
    static Operation<void> release(Lock& lock, Nanos delay, const std::stop_token* block);
    /// Sets Lease::stays.
    static void keep_on_nodes(const Lock& lock) noexcept;
    static void keep_at_exit(const Lock& lock, Nanos time) noexcept;
    /// A delayed release follows. The service may close before its round.
    static void keep_for(const Lock& lock, Nanos delay) noexcept;
    /// See ServiceRef::rest_on().
    static void rest_on(Lock& lock, std::shared_ptr<Lock> basis);
    /// See ServiceRef::set_use().
    static bool set_use(const Lock& lock, Use use) noexcept;
    /// The lock was released because its service was closed.
    static bool was_closed(const Lock& lock) noexcept;
    static bool was_lost(const Lock& lock) noexcept;
    /// Its holder has released, detached or moved the lock.
    static bool was_given_up(const Lock& lock) noexcept;

    /// The LockService is being destroyed. Call it before the close starts.
    void on_destroyed() {
        destroyed_ = true;
        held_.warn_of_held();
    }
    /// The nodes that had not confirmed all releases when a close stopped waiting.
    const std::vector<NodeReport>& unconfirmed() const noexcept { return unconfirmed_; }
    /// From now on, no observer, on_warning or password provider is called.
    void mute() noexcept;
    /// The same, but the observer still gets the queued events, and those of the locks that a close
    /// ends. For a wait during which the program's logger may be gone (rule R13).
    void fall_silent();
    bool is_muted() const noexcept { return context_.muted; }
    void finish_close();
    /// Memory ran out during some work on the loop, which may be half done. Closes the service.
    void on_out_of_memory();

  private:
    using Phase = ServicePhase;

    void on_node_changed(int index) override;
    nodes::Admission on_handshake(int index, const nodes::ServerIdentity& identity) override;
    std::optional<Cause> on_connecting(int index) override {
        return password_requests_.on_connecting(static_cast<std::size_t>(index));
    }
    void on_wake(int index, std::string_view resource) override;
    void on_wake_refused(int index, const Cause& why) override;
    void on_late_reply(int index, Nanos round_trip) override;
    void on_late_answer(int index, nodes::Step step, const Token& token, NodeVote vote) override {
        rounds_.late().on_answer(index, step, token, vote);
    }
    void on_record(int index, std::span<const nodes::RecordEntry> record) override;
    void on_phase_timer();
    void consider_running();
    void run();

    void admit(OperationState& operation);
    bool awaits_recheck(const OperationState& operation);
    void dispatch(OperationState& operation) override;
    void on_granted(OperationState& operation, Lease& lease) override;
    Lock hold(const OperationState& operation, Lease& lease) override;
    void list_nodes(OperationState& operation);

    void start_close(const Closing& how);
    void begin_drain();
    bool has_drain_timeout() const noexcept {
        return settings_.options.drain_timeout != kDrainWhileServersReply;
    }
    void close_locks(const Closing& how);
    bool has_work();
    bool is_for_work(const OperationState& operation) const;
    Error closed() const;
    void end_for_close(OperationState& operation);
    bool await_releases();
    Instant await_outage_until();
    void fail_overdue_shutdowns();
    bool awaits_background_releases();
    void flush(OperationState& operation);
    void consider_closed();
    bool is_minority(const std::vector<NodeReport>& nodes) const;
    void on_shutdown_limit(OperationState& operation);
    void warn_of_lingering();

    // Each part calls only those above it.
    Context context_;
    GaugeWatch gauges_{context_};
    Operations operations_{context_, gauges_};
    Rounds rounds_{context_};
    Leases leases_{context_, rounds_};
    BurstQueue burst_{context_, leases_, *this};
    RetryQueue retries_{context_, operations_, leases_, rounds_, burst_};
    Acquirer acquirer_{context_, operations_, leases_, rounds_, retries_, *this};
    RestartWatch restarts_{context_, gauges_, leases_, rounds_};
    HeldLocks held_{context_, gauges_,  operations_, leases_,
                    rounds_,  retries_, acquirer_,   restarts_};
    Releaser releaser_{context_, operations_, leases_,   rounds_,
                       retries_, acquirer_,   restarts_, held_};
    Adopter adopter_{context_, operations_, leases_, rounds_, acquirer_};
    PasswordChanges passwords_{context_, operations_};
    PasswordRequests password_requests_{context_, passwords_};

    env::Env& env_;
    const Settings& settings_;
    env::TimerOf<&Core::on_phase_timer> phase_timer_{*this};
    Instant phase_end_{};
    bool quorum_seen_ = false;
    std::optional<Drain> drain_;  ///< Set while a close waits for the servers.
    /// The exit's wait and the close that follows share a drain_timeout that the user has set.
    Nanos drain_time_left_ = settings_.options.drain_timeout;
    std::vector<NodeReport> unconfirmed_;
    env::TimerOf<&Core::warn_of_lingering> lingering_timer_{*this};
    bool destroyed_ = false;
    bool out_of_memory_ = false;
    bool shuts_down_ = false;
    bool closed_ = false;   ///< New calls get `closed`.
    bool lingers_ = false;  ///< It is closed, but still looks after the locks of running work.
};

}  // namespace quorumlock::detail
