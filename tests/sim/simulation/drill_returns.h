// Drills in which holders put their keys back on servers that restart, and may load their data
// slowly. All options are the defaults, except for a label. Rules E8, G5, G7 and H4.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

/// Returns true if this seed has such a drill, beside its world.
inline bool has_return_drill(std::uint64_t seed) { return seed % 16 == 3; }
Outcome run_return_drill(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
