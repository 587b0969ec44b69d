// The limits by which `bench` judges a run. Those of `bench compare` are in compare.h.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

namespace quorumlock::cli {

/// Schedulers delay any process by less than this now and then.
inline constexpr std::int64_t kWorthSaying = 5'000'000;
/// On a busy machine, one process waits for a core for less than this now and then.
inline constexpr std::int64_t kByChance = 40'000'000;
/// A stall or a pause of this length is reported, however noisy the rest of the run is.
inline constexpr std::int64_t kLongStall = 100'000'000;
/// A server that owes a reply for this long counts as unavailable, whatever the timeouts are.
inline constexpr std::int64_t kLongSilence = 500'000'000;
/// A time is much longer than another from this factor.
inline constexpr std::int64_t kTimesTheOthers = 4;
/// A run that loses this part of its rate or of its time says so.
inline constexpr double kShareWorthSaying = 0.05;
/// Without --max-p99, a ramp ends at this multiple of its first p99.
inline constexpr std::uint64_t kTimesTheFirst = 10;

inline bool much_more(std::int64_t own, std::int64_t others, std::int64_t at_least) noexcept {
    return own >= others + at_least && own >= others * kTimesTheOthers;
}

/// The lower median, or 0 if there are no values.
inline std::int64_t median_of(std::vector<std::int64_t> all) {
    if (all.empty()) return 0;
    const auto middle = all.begin() + static_cast<std::ptrdiff_t>((all.size() - 1) / 2);
    std::nth_element(all.begin(), middle, all.end());
    return *middle;
}

}  // namespace quorumlock::cli
