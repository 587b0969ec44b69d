// Deployments: services are closed or shut down, and processes exit, in the middle of a block, a
// job or a term. Rules R6 and R10. Nobody may get the lock while that work runs. Without faults,
// the work also keeps its lock to the end, and the successor starts within a second.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

/// Returns true if this seed has deployments, in addition to its ordinary world.
inline bool has_deployments(std::uint64_t seed) { return seed % 32 == 22; }
/// `telling`: record the run as text.
Outcome run_deployments(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
