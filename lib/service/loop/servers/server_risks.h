// What a server's handshake says about the ways in which it can lose a lock unnoticed. Rule G6.
#pragma once

#include <string>
#include <vector>

#include <quorumlock/options.h>
#include <quorumlock/server_identity.h>

namespace quorumlock::detail {

/// The warnings about a server that may vote. Each text is the same after a reconnect.
std::vector<std::string> risks_of(const std::string& label, const nodes::ServerIdentity& server,
                                  RestartGuard guard);

}  // namespace quorumlock::detail
