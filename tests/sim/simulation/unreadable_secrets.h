// A holder's password file or variable is deleted, emptied, restored or given a new password, also
// right after open(). Each time, its connections break. Rule N24 demands:
//
// - It keeps its lock, and gets new ones, while the server accepts the last password that it read.
// - A new password takes effect. If the servers get it later, one after the other, the former one
//   serves until then (rule N20).
// - It is warned once for each cause, and no warning contains a password.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

inline bool has_unreadable_secrets(std::uint64_t seed) { return seed % 32 == 29; }
/// `telling`: record the run as text.
Outcome run_unreadable_secrets(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
