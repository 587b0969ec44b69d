// The lock service of a simulated process: all of the production code, from the public interface to
// the codec, on a simulated Env. It can be closed and opened again.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <quorumlock/lock_service.h>

#include "lib/service/handles/service_state.h"
#include "tests/sim/checkers/leftovers.h"
#include "tests/sim/plan/plan.h"
#include "tests/sim/record/recorder.h"
#include "tests/sim/world/sim_runner.h"

namespace quorumlock::sim {

class SimService {
  public:
    SimService(SimProcess& process, const Plan& plan, Tally& tally);
    ~SimService();

    SimProcess& process() noexcept { return process_; }
    const SimProcess& process() const noexcept { return process_; }
    const ServiceOptions& options() const noexcept { return plan_.options; }
    Time longest_lag() const noexcept { return plan_.longest_lag; }

    /// Creates a new service. The former one must be closed.
    void open();
    bool is_open() const noexcept { return locks_.has_value(); }
    LockService& locks() noexcept { return *locks_; }
    /// Destroys the handle, and waits for nothing.
    void abandon() { locks_.reset(); }
    /// The process exits, whatever the service is doing.
    void exit();
    /// The number of the current service among those of this process.
    int number() const noexcept { return number_; }
    /// Begins to close the service. No operation may begin after this.
    Operation<void> close();
    Operation<void> close_now();
    bool closing() const noexcept { return closing_; }
    /// The service is closed, and `result` names what may remain. Destroys the handle. The internal
    /// parts live as long as somebody holds a lock.
    void closed(const Result<void>& result, Leftovers& leftovers);
    /// Call it after close(). Reports what may remain once the work has ended too (rule R6).
    void when_ended(std::function<void(const Result<void>&)> then);

    /// The time limit of a round with this ttl: rule T5.
    Nanos round_limit(Nanos ttl) const noexcept;
    /// The same for a call, which may first wait for room in the backlogs (rule B1), and keeps
    /// trying in an outage (rule A10).
    Nanos call_limit(Nanos ttl) const noexcept;
    /// How long a try-acquire may take, with its further attempts (rules A10 and V3).
    Nanos try_limit(Nanos ttl) const noexcept;
    /// How long an operation may have to wait for the first connections.
    Nanos first_connections() const noexcept;
    /// The leases and operations that all services of this process still have.
    ServiceStats stats() const;
    /// The number of services that still exist.
    std::size_t instances() const noexcept { return instances_.size(); }
    /// Whether no callback is under way.
    bool quiet() const noexcept;
    /// Whether a server still needs an undo.
    bool has_pending_undos() const noexcept { return pending_undos() > 0; }
    std::size_t pending_undos() const noexcept;
    std::size_t pending_undos_on(int node) const noexcept;
    /// Runs callbacks again after the death of the process.
    void resume();
    /// Destroys the services, which must all be closed. False if something still refers to one.
    bool dismantle();

  private:
    struct Instance {
        SimRunner* runner;  ///< Owned by the state.
        std::shared_ptr<detail::ServiceState> state;
        std::unique_ptr<Recorder> recorder;
    };
    void check_invariants();
    std::string uri(std::size_t node) const;
    std::size_t node_count() const noexcept { return world_plan_.voters(); }

    SimProcess& process_;
    const Plan& world_plan_;
    const ProcessPlan& plan_;
    Tally& tally_;
    std::vector<Instance> instances_;
    std::optional<LockService> locks_;
    int number_ = 0;
    bool closing_ = false;
    std::int64_t opened_at_ = 0;
};

/// The file and the variable that contain a node's password.
std::string password_file(std::size_t node);
std::string password_variable(std::size_t node);
/// A node's password: the first one, or the one that it may be changed to.
std::string password(std::size_t node, bool changed);

}  // namespace quorumlock::sim
