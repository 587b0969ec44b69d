// What errors, `nodes` and `doctor` say when restarts or failovers have left no majority.
#pragma once

#include <cstddef>
#include <string>

namespace quorumlock::detail {

/// To be appended to the text about the quarantine.
inline std::string restart_advice_text(std::size_t nodes) {
    return std::string("; to prevent outages during updates, ") +
           (nodes < 3 ? "use three servers, and " : "") +
           "let each server's quarantine end before the next restart or failover (see \"When "
           "somebody else restarts your servers\" in the manual)";
}

}  // namespace quorumlock::detail
