// What errors, `nodes` and `doctor` say when restarts or failovers have left no majority.
#pragma once

#include <cstddef>
#include <format>
#include <string>

#include <quorumlock/options.h>

#include "lib/base/spelling.h"

namespace quorumlock::detail {

inline constexpr const char* kRestartSection =
    "(see \"When somebody else restarts your servers\" in the manual)";

/// Strict has none, because it ends no quarantine early.
inline std::string ways_out_of_quarantine(RestartGuard guard) {
    if (guard == RestartGuard::strict) return {};
    return std::format(
        "; if no data was lost, run quorumlock nodes --end-quarantine, or accept the risk of two "
        "holders: set {} (--restart-guard) to off",
        spelled("restart_guard"));
}

/// For the error of a call, which a program may log many times a second.
inline std::string brief_restart_advice(std::size_t nodes, RestartGuard guard) {
    const std::string text = ways_out_of_quarantine(guard);
    return nodes > 1 ? std::format("{} {}", text, kRestartSection) : text;
}

/// For a report, to be appended to the text about the quarantine.
inline std::string restart_advice_text(std::size_t nodes, RestartGuard guard) {
    std::string text;
    if (nodes > 1) {
        text = std::format(
            "; to prevent outages during updates, {}let each server's quarantine end before the "
            "next restart or failover {}",
            nodes < 3 ? "use three servers, and " : "", kRestartSection);
    }
    return text + ways_out_of_quarantine(guard);
}

}  // namespace quorumlock::detail
