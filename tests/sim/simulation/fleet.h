// A fleet: 30 to 1,000 programs with default options share servers that need time for each new
// connection. The programs hold locks, wait for locks and take free ones, while the servers of any
// route stall, disconnect, restart or fail over for up to 3 s. Rule N23 demands:
//
// - A fleet that starts all at once gets its locks.
// - After the fault, every program gets a lock again within 2 s plus three times what a server
//   needs to make each of its connections once. After a restart or failover, it must learn of the
//   quarantine in that time, and get a lock when that is over.
// - No renewed lock is lost.
// - Afterwards the fleet is calm: no call fails, and few connections are made.
//
// One fleet in four is harsh: its fault lasts for up to 20 s, and its servers are slower. That may
// outlast a lock, so it must only recover, within 15 times the time to connect, and become calm.
// The same holds if the name of a frozen primary moves to a server that needs more than 2 s to
// connect the fleet, or if such a server stalls or loses its packets in a cluster or a list of
// endpoints. If the name moves to a server that needs more than 5 s, the fleet gets 45 times the
// time to connect. That is a row of docs/limits.md.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

inline bool has_fleet(std::uint64_t seed) { return seed % 128 == 5; }
/// `telling`: record the run as text.
Outcome run_fleet(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
