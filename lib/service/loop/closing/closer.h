// Closes a service. protocol::ServiceLife has the states, and this class performs their steps. On
// the loop. Rules R6, R10 and R13.
#pragma once

#include <optional>
#include <vector>

#include "lib/protocol/drain.h"
#include "lib/service/loop/closing/background_wait.h"
#include "lib/service/loop/operations.h"
#include "lib/service/loop/parts.h"
#include "lib/service/loop/rounds/background_releases.h"

namespace quorumlock::detail {

class Closer {
  public:
    Closer(const Parts& parts, BackgroundWait& background);

    /// Starts a close. Its operation waits for reply().
    void start(OperationState& operation);
    /// Memory ran out during some work on the loop, which may be half done.
    void on_out_of_memory();
    /// The LockService is being destroyed. Call it before that close starts.
    void on_destroyed() noexcept { causes_.destructor = true; }
    /// The timer of a shutdown's operation.
    void on_shutdown_limit(OperationState& shutdown);
    /// Completes the closes that have nothing left to wait for.
    void reply();

    bool admits(const OperationState& operation) const {
        return life_.is_open() || operation.target() == Target::life ||
               (life_.lingers() && is_for_work(operation));
    }
    /// For the calls that it does not admit.
    Error refusal() const;
    /// The nodes that had not confirmed all releases when a close stopped waiting.
    const std::vector<NodeReport>& unconfirmed() const noexcept { return unconfirmed_; }

  private:
    friend class Invariants;

    using Drain = protocol::Drain;
    using Kind = Closing::Kind;
    using Step = protocol::ServiceLife::Step;

    bool close(const Closing& how);
    void advance();

    void end_calls(const Closing& how, bool was_connected);
    void end_call(OperationState& operation);
    bool is_for_work(const OperationState& operation) const;
    bool has_work();

    bool keeps_draining();
    bool has_last_steps() const;
    Instant await_outage_until(const std::vector<NodeReport>& lines);
    void fail_overdue_shutdowns(const std::vector<NodeReport>& lines);
    bool is_minority(const std::vector<NodeReport>& nodes) const;
    void disconnect();

    void warn_of_minority();
    void warn_of_lingering();
    /// Calls f(operation) for each close that waits for its reply.
    template <class F>
    void each_close(F f);

    const Parts& parts_;
    Context& context_;
    env::Env& env_;
    Operations& operations_;
    HeldLocks& held_;
    BackgroundReleases& releases_;
    BackgroundWait& background_;
    protocol::ServiceLife& life_;
    std::optional<Drain> drain_;  ///< The deadline of the two draining states.
    std::vector<NodeReport> unconfirmed_;
    std::optional<Error> failure_;  ///< Set whenever those are more than a minority.
    env::TimerOf<&Closer::advance> timer_{*this};
    env::TimerOf<&Closer::warn_of_lingering> lingering_timer_{*this};
    bool has_named_lingering_ = false;
    /// Why the service closes. Several may apply.
    struct {
        bool shutdown = false;
        bool destructor = false;
        bool out_of_memory = false;
    } causes_;
};

}  // namespace quorumlock::detail
