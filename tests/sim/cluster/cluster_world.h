// A cluster world: programs use every kind of lock on a Redis Cluster, under random faults. The
// cluster is their only node, or one of three. cluster_faults.h has the faults, and cluster_judge.h
// and serving.h say what must hold.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

inline bool has_cluster_world(std::uint64_t seed) { return seed % 4 == 3; }
/// `telling`: record the run as text.
Outcome run_cluster_world(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
