// Rule (j): a lock is extended if its holder asked for that, as long as it makes sense.
//
// - Without renewal, only the holder's own calls send an EXTEND (rule E5).
// - Renewal stops at max_hold: no EXTEND is written later than that after the grant, by the
//   holder's clock (rule E5). Time for which the process could not run is added.
// - A renewal that failed is tried again until the validity ends (rule E6). So a lock does not
//   expire if a quorum of nodes has been in order long enough, unless another EXTEND was written
//   since. Long enough is a round that was open when the nodes came back (rule T5), then a quarter
//   of the time left, and another round.
//
// A lock that its holder has extended by hand is no longer checked.
#pragma once

#include <quorumlock/options.h>

#include "tests/sim/checkers/ways.h"
#include "tests/sim/world/sim_process.h"

namespace quorumlock::sim {

class Renewals {
  public:
    Renewals(Ledger& ledger, Ways& ways, Verdict& verdict)
        : ledger_(ledger), ways_(ways), verdict_(verdict) {}

    /// The holder got the lock. `asked`: the renewal that it asked for.
    void granted(const SimProcess& process, Attempt& attempt, const Renewal& asked);
    /// A server has read an EXTEND that was written at this instant of the process's clock.
    void on_extend(const SimProcess& process, Attempt& attempt, std::int64_t written);
    /// The validity has ended at `at`. The holder, which got the lock at `begin`, had not released
    /// it.
    void expired(SimProcess& process, const Attempt& attempt, Time begin, Time at);

  private:
    void check(const SimProcess& process, const Attempt& attempt);

    Ledger& ledger_;
    Ways& ways_;
    Verdict& verdict_;
};

}  // namespace quorumlock::sim
