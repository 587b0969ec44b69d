// The only server, or a majority of three, loses locks of every kind: it restarts without them, or
// its address moves to a replica or an older copy. It may then be full, or restart again. The
// holder runs, is paused or has exited, and its rivals start after the fault. Rules G1, G7, G10 and
// G11 demand, with the default guard:
//
// - `exclusion`: no rival gets a lock that is held. The only excuse is that the servers show
// nothing,
//   that no former client can reach them, and that their probation has passed. If the mark is
//   forbidden, only a program that has seen the fault must wait, and only a writer with a fencing
//   token must survive.
// - `fences`: the next holder of each lock has a larger fencing token.
// - `loss`: on the only node, a running holder keeps all its locks.
// - `quarantines`: no lock is granted until the lost ones have expired. Then every try succeeds,
//   also after a late client has woken up. A healthy server gets no quarantine when it loses its
//   mark, and a process has only one probation.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

inline bool has_losses(std::uint64_t seed) { return seed % 4 == 3; }
/// `telling`: record the run as text.
Outcome run_losses(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
