// Which clocks are good enough to start a fencing counter (rule F5).
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <vector>

#include <quorumlock/time.h>

namespace quorumlock::cli {

/// For each node, how far its clock is ahead of this machine's. nullopt: not known.
using ClockOffsets = std::vector<std::optional<Nanos>>;

inline bool clocks_agree(Nanos difference) {
    return std::chrono::abs(difference) <= std::chrono::seconds(10);
}

/// Whether clients accept this known clock even if it differs from their own. The same rule as
/// Servers::trusted_clocks().
inline bool is_trusted_clock(const ClockOffsets& clocks, std::size_t node) {
    const std::optional<Nanos> own = clocks[node];
    for (std::size_t i = 0; own && i < clocks.size(); ++i) {
        const std::optional<Nanos> other = clocks[i];
        if (i != node && other && clocks_agree(*own - *other)) return true;
    }
    return clocks.size() == 1;
}

}  // namespace quorumlock::cli
