// A world in which three machines invoke a job at every tick of a schedule. Rules O1 to O5 promise
// one successful run for each tick, under these assumptions, which every plan keeps:
//
// - Without run keys, a machine is late by less than a sixth of the period, or else the tick has
//   run already. With run keys it may be late by any time for which the key is remembered.
// - At least one machine would succeed, and gets its turn before the next tick.
// - A machine is killed only while its job runs, not between the job's end and the record.
// - A quorum is never missing for as long as a lock has left.
// - Servers lose their data one at a time, and the records are restored before the next one does.
// - Clocks may show any time, and differ in speed by up to 5 %. The servers' clocks go back
//   at most once, by up to 2 s, as after a failover.
#pragma once

#include <cstdint>

#include "tests/sim/plan/plan.h"

namespace quorumlock::sim {

struct SchedulePlan {
    static constexpr int kMachines = 3;
    static constexpr int kTicks = 6;
    static constexpr Time kPeriod = 2 * kMinute;
    static constexpr Time kTtl = 10 * kSecond;
    /// Covers the clocks' drift over a period, and the error of reading a server's clock.
    static constexpr Time kSlack = 8 * kSecond;
    /// Process 0 is the operator's. The others are the machines, and those that replace killed
    /// ones.
    static constexpr int kProcesses = 8;

    Plan world;
    bool keyed = false;       ///< Each tick has a run key.
    bool odd_clocks = false;  ///< Clocks are too far off for fencing tokens.
    bool parallel = false;    ///< Most invocations let their run keys overlap.
    Time clocks_back = 0;     ///< By how much the servers' clocks go back during one run.

    /// Returns true if this seed has a schedule, in addition to its ordinary world.
    static bool belongs_to(std::uint64_t seed) { return seed % 16 == 0; }
    static SchedulePlan draw(std::uint64_t seed);
};

}  // namespace quorumlock::sim
