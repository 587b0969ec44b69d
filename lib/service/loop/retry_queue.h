// Holds the calls that an outage has failed, and starts them again when a quorum is back. On the
// loop. Rule A10.
#pragma once

#include "lib/base/list.h"
#include "lib/env/env.h"
#include "lib/service/loop/burst_queue.h"
#include "lib/service/loop/operations.h"

namespace quorumlock::detail {

class RetryQueue {
  public:
    RetryQueue(Context& context, Operations& operations, Leases& leases, Rounds& rounds,
               BurstQueue& burst)
        : context_(context),
          operations_(operations),
          leases_(leases),
          rounds_(rounds),
          burst_(burst) {
        rounds.outage().wake_on_change(timer_);
    }

    /// Fails the call, unless it can try again before `limit`. `lease`: that of its handle, if any.
    void retry_or_fail(OperationState& operation, Error error, Instant limit,
                       Lease* lease = nullptr);
    /// Takes the operation out, if it is queued.
    void remove(OperationState& operation);

  private:
    friend class Invariants;

    /// What a quorum of the nodes can be expected to do, from the worst to the best.
    enum class Prospect : std::uint8_t {
        none,
        first_start,  ///< Quarantines are in the way, but the missing servers may end them.
        may_return,
        holders_only,  ///< The only node is quarantined, but serves the locks that are held.
        reconnecting,
        ready,
    };

    bool is_outage(const Error& error, bool has_begun) const;
    bool may_be_first_start() const;
    Prospect prospect() const;
    static bool is_hopeless(const OperationState& operation, Prospect nodes);
    void retry_due_calls();

    Context& context_;
    Operations& operations_;
    Leases& leases_;
    Rounds& rounds_;
    BurstQueue& burst_;
    List<Waiter> calls_;
    env::TimerOf<&RetryQueue::retry_due_calls> timer_{*this};
};

}  // namespace quorumlock::detail
