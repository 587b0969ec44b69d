// The range of each numeric option of a service. The service and the command's flags both use
// these. Types and defaults are those of ServiceOptions.
#pragma once

#include <array>
#include <chrono>
#include <cstddef>

#include <quorumlock/options.h>

namespace quorumlock::option_ranges {

inline constexpr std::size_t kMinBacklog = 16;
inline constexpr std::size_t kMaxBacklog = 1'000'000;
inline constexpr std::size_t kMaxClientName = 64;
inline constexpr int kMaxDriftPpm = 500'000;
inline constexpr Nanos kMaxPause = std::chrono::seconds(60);

using TimeField = Nanos ServiceOptions::*;

struct Time {
    const char* name;
    TimeField field;
    Nanos least;
    Nanos most;
    bool zero_is_automatic = false;
    // Other options that narrow the range. They come earlier in the table.
    TimeField not_below = nullptr;
    TimeField not_above = nullptr;
};

/// fence_retention has no row, because its range is computed from max_ttl.
inline constexpr std::array kTimes{
    Time{"max_ttl", &ServiceOptions::max_ttl, limits::kMinTtl, limits::kMaxMaxTtl},
    Time{"node_timeout", &ServiceOptions::node_timeout, limits::kMinNodeTimeout,
         limits::kMaxNodeTimeout, /*zero_is_automatic=*/true},
    Time{"connect_timeout", &ServiceOptions::connect_timeout, limits::kMinNodeTimeout,
         limits::kMaxNodeTimeout},
    Time{"min_validity", &ServiceOptions::min_validity, Nanos{0}, limits::kMaxMaxTtl,
         /*zero_is_automatic=*/false,
         /*not_below=*/nullptr, /*not_above=*/&ServiceOptions::max_ttl},
    Time{"retry_delay", &ServiceOptions::retry_delay, Nanos{0}, kMaxPause},
    Time{"retry_delay_max", &ServiceOptions::retry_delay_max, Nanos{0}, kMaxPause,
         /*zero_is_automatic=*/false,
         /*not_below=*/&ServiceOptions::retry_delay},
    Time{"drain_timeout", &ServiceOptions::drain_timeout, Nanos{0}, kMaxPause},
    Time{"outage_grace", &ServiceOptions::outage_grace, Nanos{0}, kMaxPause},
};

/// In a constant expression, a field without a row does not compile.
constexpr Time of(TimeField field) {
    std::size_t row = 0;
    while (kTimes.at(row).field != field) ++row;
    return kTimes[row];
}

}  // namespace quorumlock::option_ranges
