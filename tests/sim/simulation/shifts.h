// Shifts: processes take locks of all kinds under faults, and release them after a delay. Rule R8.
// Nobody may get a lock while it is kept, also after two restarts (rule G4). It must be free after
// the delay, also if an outage of all servers has hit the release.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

/// Returns true if this seed has shifts, in addition to its ordinary world.
inline bool has_shifts(std::uint64_t seed) { return seed % 32 == 6; }
/// `telling`: record the run as text.
Outcome run_shifts(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
