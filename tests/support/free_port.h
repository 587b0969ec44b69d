// Finds a loopback port on which nobody listens. It is below the range that the kernel uses for
// outgoing connections, so the test's own connections cannot take it.
#pragma once

#include <cstddef>
#include <cstdint>

namespace quorumlock::testing {

/// A process keeps this many claims, the latest ones.
inline constexpr std::size_t kClaimedPorts = 256;

/// Keeps other tests from the port, also while nobody listens there. A client whose server is dead
/// would otherwise reach another test's server, and have that test's servers quarantined (rule G3).
/// Returns false if the port is claimed already.
bool claim_port(std::uint16_t port);

/// The port is claimed. Another program may still take it first. If bind() fails, get another one.
/// All tests go through the ports in turn, because a client can outlive the claim: a closed service
/// reconnects until the lock of its work expires.
std::uint16_t free_port();

}  // namespace quorumlock::testing
