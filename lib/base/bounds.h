// Bounds that several layers share. A server may send any number, and none may cause an overflow.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include <quorumlock/time.h>

namespace quorumlock {

/// The largest fencing number. Rule F1.
inline constexpr std::int64_t kMaxFence = (std::int64_t{1} << 53) - 1;

/// Small enough to add to a date, and to subtract the sum from another date, without an overflow.
inline constexpr std::chrono::hours kLongestTime{24 * 365 * 100};

/// Converts a time from outside, in whole Units such as milliseconds. Limits it to -kLongestTime ..
/// kLongestTime.
template <class Unit>
constexpr Nanos clamped(std::int64_t count) noexcept {
    constexpr std::int64_t kMost = std::chrono::duration_cast<Unit>(kLongestTime).count();
    return Unit(std::clamp(count, -kMost, kMost));
}

/// How much longer a quarantine lasts after a promotion. A primary that is cut off from its
/// replicas grants locks for min-replicas-max-lag (10 s) more. The server rounds that up by 2 s.
/// The rest allows for clock differences.
inline constexpr Nanos kCutOffPrimaryGrants = std::chrono::seconds(15);

}  // namespace quorumlock
