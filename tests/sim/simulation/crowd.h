// A crowd: processes with default options wait for one lock again and again, as writers, as readers
// and writers, or for the permits of a semaphore. All clocks are skewed. Rules U1 to U7, S3 and S4.
//
// - `order`: no grant passes a waiter that called much earlier. A semaphore's waiter may be passed
//   while enough slots are free for both, and a few times while it stands behind its own process.
// - `idle`: the lock is never free for long while somebody waits. With `order`, this bounds each
// wait.
// - `line`: no line outlives its waiters.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

/// Returns true if this seed has a crowd, in addition to its ordinary world.
inline bool has_crowd(std::uint64_t seed) { return seed % 16 == 9; }
/// `telling`: record the run as text.
Outcome run_crowd(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
