// A crowd: processes with default options wait for one lock again and again, as writers, as readers
// and writers, or for the permits of a semaphore. Some calls don't wait, and some processes have
// more slots. All clocks are skewed. Rules U1 to U7, and S3 to S5.
//
// The bounds and their exceptions are those of "Limits of the order" in docs/internals/protocol.md.
//
// - `order`: no grant passes a waiter that called much earlier.
// - `idle`: what the next waiter wants is never free for long. With `order`, this bounds each wait.
// - `line`: no line outlives its waiters, and no server keeps tracking a bell.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

/// Returns true if this seed has a crowd, in addition to its ordinary world.
inline bool has_crowd(std::uint64_t seed) { return seed % 16 == 9; }
/// `telling`: record the run as text.
Outcome run_crowd(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
