// A partition: some links between processes and servers are cut for good, in one direction or both.
// The processes keep waiting for a lock, slots, several names, a job or an election, with a TTL
// that outlasts the run. They differ in max_ttl, some want no fencing token, some are paused inside
// an acquire, and some lose all their links for a moment while they give a lock up.
//
// - `progress`: what is free goes to a waiter that reaches a majority without its keys, within the
//   bounds of "Limits of the order" in docs/internals/protocol.md. A key counts only if its owner
//   cannot remove it.
// - `exclusion`: no name has two holders.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

/// Returns true if this seed has a partition, in addition to its ordinary world.
inline bool has_partition(std::uint64_t seed) { return seed % 16 == 13; }
/// `telling`: record the run as text.
Outcome run_partition(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
