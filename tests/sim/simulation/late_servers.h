// Programs with a raised outage_grace start before their servers, which then arrive in any order.
// Rules A12, G3 and G11 demand:
//
// - Each kind of call succeeds soon after the last server has come, and none before that. In half
//   of the seeds, the servers must first serve their probation.
// - If a server stays away, the calls fail when the grace ends, with an error that says so.
// - With the default grace, they fail at once.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

inline bool has_late_servers(std::uint64_t seed) { return seed % 16 == 1; }
/// `telling`: record the run as text.
Outcome run_late_servers(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
