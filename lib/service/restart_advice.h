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

/// For the error of a call, which a program may log many times a second.
inline std::string brief_restart_advice(std::size_t nodes, RestartGuard guard) {
    std::string text;
    if (guard != RestartGuard::strict)  // That ends no quarantine early.
        text = "; if no data was lost, run quorumlock nodes --end-quarantine";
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
    if (guard == RestartGuard::strict) return text;  // It ends no quarantine early.
    return std::format(
        "{}; if no data was lost, run quorumlock nodes --end-quarantine, or accept the risk of two "
        "holders: set {} (--restart-guard) to off",
        text, spelled("restart_guard"));
}

}  // namespace quorumlock::detail
