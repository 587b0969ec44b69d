// A fleet on a new TLS cluster of three primaries, each of which needs 2 to 8 s to connect every
// program once. The programs start within 10 s, hold a renewed lock each, and take free ones. Later
// all primaries restart. Rule N23 demands:
//
// - Every program gets its first lock within a wait of 30 s, and keeps it.
// - The restart costs at most 1.5 handshakes for each program and primary.
// - The fleet is back when those are done, and gets new locks when the quarantine is over.
//
// No TLS session is resumed here, so each connection costs a full handshake.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

inline bool has_cluster_fleet(std::uint64_t seed) { return seed % 128 == 69; }
/// `telling`: record the run as text.
Outcome run_cluster_fleet(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
