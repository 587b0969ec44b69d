// Holds operations back while the nodes work through a long backlog, so that a burst of calls does
// not exceed max_backlog. On the loop. Rule B1.
#pragma once

#include "lib/base/list.h"
#include "lib/env/env.h"
#include "lib/service/handles/operation_state.h"
#include "lib/service/loop/context.h"
#include "lib/service/loop/rounds/leases.h"

namespace quorumlock::detail {

class BurstQueue {
  public:
    class Events {
      public:
        /// The operation may ask the nodes now.
        virtual void dispatch(OperationState& operation) = 0;

      protected:
        ~Events() = default;
    };

    BurstQueue(Context& context, Leases& leases, Events& events)
        : context_(context), leases_(leases), events_(events) {}

    /// Dispatches the operation now, or when the nodes have room for it.
    void admit(OperationState& operation);
    /// Takes the operation out, if it is queued.
    void remove(OperationState& operation);
    /// A node has answered, so there may be room.
    void drain_soon();

  private:
    friend class Invariants;

    bool nodes_are_behind() const;
    bool empty() const noexcept { return acquires_.empty() && others_.empty(); }
    void drain();

    Context& context_;
    Leases& leases_;
    Events& events_;
    List<Waiter> acquires_;
    List<Waiter> others_;  ///< These go first: most of them finish work that has begun.
    env::TimerOf<&BurstQueue::drain> timer_{*this};
};

}  // namespace quorumlock::detail
