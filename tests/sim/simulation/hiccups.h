// A hiccup: the servers of any route stall, disconnect or fail over, while programs take free
// locks. Rules A10, N23 and T6 demand:
//
// - With default options, no call fails in an outage of up to 3 s.
// - In a long outage, and with a limit of the caller's, calls don't wait for the servers.
// - 0.75 s after the servers' return, every service has its quorum, also an idle one. It gets
//   3 s to notice an outage that breaks no connection, and the time until its next probe if
//   connections are swallowed. After a restart, a proxy adds its own delay.
// - After a restart or failover, new locks are refused for the quarantine, and not for longer.
//   Holders' calls succeed meanwhile (rule G7). Without the restart guard, nothing is refused.
// - A healthy server gets at most five connections a second from each program.
// - A renewed lock survives half its TTL, whatever the time limits are.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

inline bool has_hiccup(std::uint64_t seed) { return seed % 8 == 2; }
/// `telling`: record the run as text.
Outcome run_hiccup(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
