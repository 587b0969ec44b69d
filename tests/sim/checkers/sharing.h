// Rule (m): a lock that readers share.
//
// - While a writer believes that it holds the lock, nobody else does. Checked if no fault of the
//   run excuses two holders.
// - A writer has a larger fencing number than all readers and writers before it. A reader has a
//   larger one than all writers before it. Checked likewise, unless Fences excuses the number.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <string>
#include <vector>

#include <quorumlock/lock.h>

#include "tests/sim/checkers/cover.h"
#include "tests/sim/checkers/fences.h"
#include "tests/sim/checkers/verdict.h"
#include "tests/sim/plan/plan.h"
#include "tests/sim/world/sim_process.h"

namespace quorumlock::sim {

/// The time for which a reader or writer holds the lock.
struct Share {
    SimProcess* process = nullptr;
    const Lock* lock = nullptr;
    bool reads = false;
    Time begin = 0;
    Time end = kNever;  ///< When it ended, if it is over.
    Instant checked{};  ///< The end of the validity at the last check.
    bool let_go = false;
};

class Sharing {
  public:
    Sharing(const Plan& plan, const Fences& fences, const Cover& cover, Verdict& verdict,
            std::string name = kSharedName);

    /// `lock` must not move until let_go().
    Share* granted(SimProcess& process, const Lock& lock, bool reads);
    /// Likewise for a lock that has no new fencing token, such as one that was handed over.
    Share* holds(SimProcess& process, const Lock& lock, bool reads);
    void let_go(Share& share);
    /// Called when code has run in this process.
    void poll(SimProcess& process);
    void check_cover();

    int grants() const noexcept { return grants_; }

    /// Returns true if a stated limit explains that these two overlap. May be empty.
    std::function<bool(const Share& one, const Share& other)> excuses;

  private:
    static Time end_of(const Share& share);
    static void finish(Share& share);
    void check(Share& share);

    const Fences& fences_;
    const Cover& cover_;
    Verdict& verdict_;
    const std::string name_;
    bool judges_holders_;
    std::list<Share> shares_;
    std::vector<Share*>
        open_;  ///< Those of `shares_` that have not ended, or only since the last grant.
    std::uint64_t read_ = 0, written_ = 0;  ///< The largest numbers of readers and of writers.
    int grants_ = 0;
};

}  // namespace quorumlock::sim
