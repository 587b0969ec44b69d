// Runs the schedule of a seed: machines that are late, jobs that fail, are slow or are killed, and
// faults of the servers. schedule_changes.h has its second part.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

/// `telling`: record the run as text.
Outcome run_schedule(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
