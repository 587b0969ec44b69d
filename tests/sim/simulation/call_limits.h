// Calls that begin during a failure must have the result and the time limit that
// docs/reference/failures.md gives them.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

inline bool has_calls_in_outage(std::uint64_t seed) { return seed % 8 == 4; }
inline bool has_failed_minority(std::uint64_t seed) { return seed % 8 == 5; }

/// The servers of any route fail for up to 3 s (calls_in_outage.cpp). Rules A10, R12 and R13
/// demand:
///
/// - The end of a block does not wait for a reconnect, and a cancellation ends its wait in a stall.
/// - A program that closes right after that leaves no lock.
/// - A deadline holds, also one that has passed.
/// - A release reports a lock that was gone before the call, but not one that expires after it.
///
/// `telling`: record the run as text.
Outcome run_calls_in_outage(std::uint64_t seed, bool telling);

/// A lock wins a bare majority, and some of its servers fail (failed_minority.cpp). Rules H3 and
/// R12 demand that it is still released, extended and renewed, and that its release reports a lost
/// key.
Outcome run_failed_minority(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
