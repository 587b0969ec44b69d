// A small fleet with default options uses a TLS server, which freezes for up to 18 s. Then the
// server resumes, or its address moves to a successor. It is reached directly, through a proxy that
// ends TLS, or through a firewall that swallows everything else. Rule N25 demands:
//
// - A healthy server gets no knock. A silent one gets at most one a second from each program,
//   besides a holder's three, and fewer in a long outage. A proxy that answers gets only the first.
// - A server that resumes has few handshakes to do, and all programs lock again within 2 s.
// - Programs follow a moved address within 5 s. Behind the proxy, the pace of rule N23 applies.
// - No renewed lock is lost if the server resumes.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

inline bool has_tls_stall(std::uint64_t seed) { return seed % 32 == 13; }
/// `telling`: record the run as text.
Outcome run_tls_stall(std::uint64_t seed, bool telling);

}  // namespace quorumlock::sim
