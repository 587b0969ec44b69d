// The thread-safe part of a service, which the public handles share. It passes their calls to Core
// on the loop, and the results back.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include <quorumlock/lock_service.h>
#include <quorumlock/node.h>

#include "lib/env/env.h"
#include "lib/env/runner.h"
#include "lib/env/side_threads.h"
#include "lib/env/task_queue.h"
#include "lib/service/acquire_manner.h"
#include "lib/service/handles/node_loop.h"
#include "lib/service/handles/operation_state.h"
#include "lib/service/loop/core.h"

namespace quorumlock::env {
class LoopRunner;
}

namespace quorumlock::env {
class AcceptedPasswords;
}  // namespace quorumlock::env

namespace quorumlock::detail {

class ServiceState;

/// Checks the arguments and starts an acquire on the loop, which waits for up to `options.wait`.
Operation<Lock> start_acquire(std::shared_ptr<ServiceState> service, std::string_view resource,
                              const AcquireOptions& options, const std::stop_token& stop,
                              const AcquireManner& manner = {});
Operation<Inspection> start_inspect(std::shared_ptr<ServiceState> service,
                                    std::string_view resource);

class ServiceState final : public std::enable_shared_from_this<ServiceState>,
                           public OperationHome,
                           private Front {
  public:
    using Nodes = std::vector<std::unique_ptr<nodes::Node>>;

    /// `loop_runner`: the same object as `runner`, or null in a simulation. `node_loop`: the loop
    /// of users' own nodes, or null if there are none.
    ServiceState(std::unique_ptr<env::Runner> runner, env::Env& env, env::LoopRunner* loop_runner,
                 Settings settings, Nodes nodes, std::shared_ptr<NodeLoop> node_loop = nullptr);
    ~ServiceState();

    void open();
    env::Env& env() noexcept { return env_; }
    Core& core() noexcept { return core_; }

    /// Returns a new operation, which keeps `self`. The consumer and the loop have a reference
    /// each.
    static OperationState& new_operation(std::shared_ptr<ServiceState> self, Verb verb);
    void recycle(OperationState& operation) override;
    /// Starts an operation on the loop. `fill(operation, settings)` sets its arguments. While the
    /// program exits, a thread may call a service that is being destroyed, so `self` is a copy.
    template <class T, class Fill>
    static Operation<T> start(std::shared_ptr<ServiceState> self, Verb verb, Fill fill) {
        if (self == nullptr) return Operation<T>::ready(moved_from_error());
        ServiceState& service = *self;
        // In a forked child, the pool's mutex may stay locked for ever.
        if (service.runner_->forked()) return Operation<T>::ready(forked_error());
        OperationState& operation = new_operation(std::move(self), verb);
        try {
            fill(operation, service.core_.settings());
        } catch (const std::bad_alloc&) {
            service.recycle(operation);
            throw;
        }
        // These give locks up, which a busy loop may handle only after the locks have expired.
        if (verb == Verb::close || verb == Verb::release_token)
            operation.called_at = service.env_.now();
        service.runner_->run_in_loop(operation.start_task());
        return Operation<T>(&operation);
    }
    /// Returns an operation that is done from the start, with this result.
    template <class T>
    Operation<T> done_operation(Result<T> result) {
        if (runner_->forked()) return Operation<T>::ready(std::move(result));
        OperationState& operation = new_operation(shared_from_this(), Verb::custom);
        operation.end_at_once();
        put<T>(operation, std::move(result));
        return Operation<T>(&operation);
    }

    /// Calls f() on the loop, before a handle that is dropped later returns there. Does nothing in
    /// a forked child, or if memory has run out.
    template <class F>
    void post(F f) noexcept try {
        if (!runner_->forked()) runner_->run_in_loop(env::new_task(std::move(f)));
    } catch (const std::bad_alloc&) {
    }

    std::stop_token lost_token(Lease& lease);
    /// Gives two leases one such token, in place of any that they had.
    void share_lost_token(Lease& one, Lease& other);
    ServiceStats stats();
    bool is_closed() const noexcept { return closed_; }

    static Operation<void> close(std::shared_ptr<ServiceState> self, const Closing& how) {
        return start<void>(std::move(self), Verb::close,
                           [&](auto& call, auto&) { call.closing = how; });
    }
    static Operation<void> flush(std::shared_ptr<ServiceState> self, Flush how) {
        return start<void>(std::move(self), Verb::flush,
                           [&](auto& call, auto&) { call.flush = how; });
    }
    /// See ServiceRef::when_closed().
    void when_closed(std::function<void()> function);
    /// Closes the service, for ~LockService. `self` keeps it alive until everything is closed.
    static void shut_down(std::shared_ptr<ServiceState> self);
    /// Returns the state of a public handle.
    static std::shared_ptr<ServiceState> of(const LockService& service) noexcept {
        return service.state();
    }

  private:
    OperationState& new_custom_operation() override {
        return new_operation(shared_from_this(), Verb::custom);
    }
    void on_start(OperationState& operation) override { core_.start(operation); }
    void on_cancel(OperationState& operation) override { core_.cancel(operation); }
    void on_timer(OperationState& operation) override { core_.on_operation_timer(operation); }
    void on_closed() override { closed_ = true; }
    void on_lingering(bool lingers) override;
    void on_background_release() override;
    bool has_own_threads() const noexcept;
    void await_at_exit();
    void on_nodes_closed() override;
    void finish_close();
    void on_lost(Lease& lease) override;
    bool is_watched(const Lease& lease) override;
    void on_warning_queued() override;
    void await_warning() override;
    void on_held(Lease& lease) override;
    void call_provider(std::size_t node, std::uint64_t call) override;
    void on_leases(std::size_t live, std::size_t pooled_bytes) noexcept override {
        live_leases_.store(live, std::memory_order_relaxed);
        pooled_bytes_.store(pooled_bytes, std::memory_order_relaxed);
    }

    env::Env& env_;
    env::LoopRunner* loop_runner_;
    std::atomic<bool> has_queued_warning_{false};
    std::shared_ptr<NodeLoop> node_loop_;
    std::atomic<std::size_t> live_leases_{0};
    std::atomic<std::size_t> pooled_bytes_{0};  ///< Of leases and rounds.
    std::atomic<bool> closed_{false};
    std::atomic<bool> lingers_{false};
    Core core_;
    const std::shared_ptr<PasswordProvider> provider_;  ///< A call may outlive the service.
    env::SideThreads provider_threads_;
    env::TaskQueue when_closed_;  ///< It and the next three belong to the loop.
    bool has_ended_ = false;
    bool is_awaited_at_exit_ = false;
    bool has_exit_handler_ = false;

    /// The operation that was recycled last. The next one to start takes it without the mutex.
    std::atomic<OperationState*> spare_{nullptr};
    std::mutex pool_mutex_;  // guards the pool of operations
    Pool<OperationState> operations_;
    std::mutex lost_mutex_;  // guards every Lease::loss_notice
};

/// The part of LockService::open() that needs a loop. The service gets `nodes`, and after them
/// those that options.nodes makes. `loop_runner`: see ServiceState. `kept`: see NodeLoop.
/// `destroy` is called when nobody uses the service any more.
Result<LockService> open_service(
    const ServiceOptions& options, ServiceState::Nodes nodes, std::unique_ptr<env::Runner> runner,
    env::Env& env, env::LoopRunner* loop_runner, std::shared_ptr<env::Env> kept = nullptr,
    void (*destroy)(ServiceState*) = [](ServiceState* state) { delete state; },
    std::shared_ptr<env::Secrets> secrets = nullptr);

/// Wraps a node in one that passes all calls on to it.
using NodeWatch =
    std::function<std::unique_ptr<nodes::Node>(std::unique_ptr<nodes::Node>, env::Env&)>;

/// For our own measurements. Calls `watch` for the node of each URI, in order. If `watch` is empty,
/// this does the same as LockService::open().
/// `database` replaces that of each URI. `holder` replaces the host and process before the label.
/// `passwords`: those that the servers have accepted from the program's earlier services.
Result<LockService> open_watched(std::vector<std::string> uris, ServiceOptions options,
                                 const NodeWatch& watch, std::optional<int> database = {},
                                 const std::string& holder = {},
                                 std::shared_ptr<env::AcceptedPasswords> passwords = nullptr);

}  // namespace quorumlock::detail
