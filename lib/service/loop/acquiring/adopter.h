// Adopts the locks of a hand-over text, all or none. Each has an operation of its own, and these
// complete together. Rules P1, P2 and P4. On the loop.
#pragma once

#include "lib/base/pool.h"
#include "lib/service/handed_lock.h"
#include "lib/service/loop/acquiring/acquirer.h"
#include "lib/service/loop/context.h"
#include "lib/service/loop/operations.h"
#include "lib/service/loop/rounds/leases.h"
#include "lib/service/loop/rounds/swap.h"

namespace quorumlock::detail {

class Adopter final : private Swap::Events {
  public:
    Adopter(Context& context, Operations& operations, Leases& leases, Rounds& rounds,
            Acquirer& acquirer)
        : context_(context),
          operations_(operations),
          leases_(leases),
          rounds_(rounds),
          acquirer_(acquirer) {}

    void start(OperationState& operation);
    /// Reverts the open adoptions. Call it before their operations fail.
    void close();

  private:
    void replace(HandedLock& handed);
    void on_swap_decided(Swap& round) override;
    void on_decided(HandedLock& handed);
    void hold(HandedLock& handed);
    void fail(HandedLock& handed, const Error& error);
    void give_back(const HandedLock& handed, Lease& lease);

    Context& context_;
    Operations& operations_;
    Leases& leases_;
    Rounds& rounds_;
    Acquirer& acquirer_;
    Pool<Swap> swaps_;
};

}  // namespace quorumlock::detail
