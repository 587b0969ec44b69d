// Rule G10: a grant that needs a server that was just promoted overrules no other server's refusal.
//
// This is judged by what the servers did, whether or not the key that they refused for has a
// holder. A refusal may be missed only if it cannot have arrived in time: there was a fault on its
// way, or the attempt lasted for its whole time limit. The refusal of a server that may have been
// promoted itself need not count.
#pragma once

#include "tests/sim/checkers/ledger.h"
#include "tests/sim/checkers/ways.h"

namespace quorumlock::sim {

class Doubts {
  public:
    Doubts(Ledger& ledger, Ways& ways, Verdict& verdict)
        : ledger_(ledger), ways_(ways), verdict_(verdict) {}

    /// `validity_end` is by the process's clock.
    void granted(const SimProcess& process, const Attempt& attempt, std::int64_t validity_end);

  private:
    bool must_doubt(const Attempt& attempt, int node);

    Ledger& ledger_;
    Ways& ways_;
    Verdict& verdict_;
};

}  // namespace quorumlock::sim
