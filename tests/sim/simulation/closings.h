// Closings: programs end their service in every way, with locks in every state, before or during an
// outage. They may be paused meanwhile, and their password may expire. Rules R6, R10 and R13
// demand:
//
// - Every close returns, and so does the exit's wait.
// - A lock that the program still has stays on the servers, unless the close says that no work
// runs.
// - On healthy servers, a close for which no work runs any more leaves no lock.
// - A block that ended in a short outage leaves no lock when the close or the exit's wait returns.
//   Nor does a lock that was dropped, or released without a wait, in a short disconnect.
// - While an exit or a destructor waits for such a lock, no observer or password provider is
// called.
// - An exit keeps its drain_timeout.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

inline bool has_closings(std::uint64_t seed) { return seed % 4 == 3; }
/// `telling`: record the run as text.
Outcome run_closings(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
