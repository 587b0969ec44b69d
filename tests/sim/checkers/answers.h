// Rule (i): results returned to callers are true, as far as that can be judged from outside.
//
// - The error of a failed acquire names the right cause (rule A8). It is `contended` only if a node
//   refused and the failed nodes alone would have left a quorum. It is `no_quorum` only if too many
//   nodes failed or are unknown. It is neither if a quorum granted the lock.
// - A try-acquire is `contended` only if one token had, during the call, so many nodes that it may
//   be a holder: a quorum, if the nodes that could not vote are counted too (rules V1 and V3). If
//   the votes are split instead, its error is `no_quorum`, after it has tried for a while.
// - A waiter is not given up until at most 10 ms of its time are left (rule A9).
// - A granted lock had more than min_validity left when the last node that it needed applied it.
//   The decision came even later (rule A7).
// - What a lock reports about itself is consistent.
// - If extend() returns `lost`, the lock is not held (rule L2).
#pragma once

#include <quorumlock/lock.h>

#include "tests/sim/checkers/ledger.h"
#include "tests/sim/world/sim_process.h"

namespace quorumlock::sim {

class Answers {
  public:
    Answers(Ledger& ledger, Verdict& verdict) : ledger_(ledger), verdict_(verdict) {}

    /// `deadline`: the waiter's, by the process's own clock; 0 if the caller does not wait. Call
    /// try_failed() too then.
    void acquire_failed(const SimProcess& process, const Error& error, std::int64_t deadline);
    /// `began`: when it was called, in the world's time. `named`: refusals named the holder.
    void try_failed(const SimProcess& process, const Error& error, int resource, Time began,
                    bool named);
    void granted(SimProcess& process, const Lock& lock, Nanos min_validity);
    void extended(const SimProcess& process, const Lock& lock, const Result<void>& result);

  private:
    void check_cause(const SimProcess& process, const Error& error);

    Ledger& ledger_;
    Verdict& verdict_;
};

}  // namespace quorumlock::sim
