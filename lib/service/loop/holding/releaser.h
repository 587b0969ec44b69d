// Carries a call that releases a lock from its start to its result: it chooses the kind, starts the
// rounds, and decides whether a failed one is repeated. On the loop. Rules R1..R3, R8 and R13.
#pragma once

#include "lib/service/loop/acquiring/acquirer.h"
#include "lib/service/loop/context.h"
#include "lib/service/loop/holding/held_locks.h"
#include "lib/service/loop/operations.h"
#include "lib/service/loop/retry_queue.h"
#include "lib/service/loop/rounds/leases.h"
#include "lib/service/loop/rounds/round.h"
#include "lib/service/loop/servers/restart_watch.h"

namespace quorumlock::detail {

class Releaser final : private Release::Events {
  public:
    /// `acquirer` is notified when a lock is free again.
    Releaser(Context& context, Operations& operations, Leases& leases, Rounds& rounds,
             RetryQueue& retries, Acquirer& acquirer, RestartWatch& restarts, HeldLocks& held);

    /// An operation with a `ttl` lets the nodes keep the lock for that long.
    void start(OperationState& operation, Lease& lease);
    void start_by_token(OperationState& operation);
    /// Records the delay of a release that is about to start. The nodes then keep the lock for that
    /// long even if the service closes first.
    void keep_for(Lease& lease, Nanos delay);
    /// The release goes on, but its caller stops waiting for servers that have stalled.
    static void cancel_block_end(const OperationState& operation);

  private:
    void start_delayed(OperationState& operation, Lease& lease);
    Release& round_for(const OperationState& operation, Lease& lease);
    Instant limit_of(const OperationState& operation, const Lease& lease) const;
    void on_released(Release& release) override;
    void succeed(OperationState& operation, const Release& release);
    void retry_or_fail(OperationState& operation, Release& release);
    /// A quarantine must cover the delay too, so it goes into the restart record (rule G4).
    void on_keeping(Nanos delay) override { restarts_.on_lock_kept(delay); }

    Context& context_;
    env::Env& env_;
    Operations& operations_;
    Leases& leases_;
    Rounds& rounds_;
    RetryQueue& retries_;
    Acquirer& acquirer_;
    RestartWatch& restarts_;
    HeldLocks& held_;
};

}  // namespace quorumlock::detail
