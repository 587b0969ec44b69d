// The ways to two holders that remain, as docs/guarantees.md#when-mutual-exclusion-can-fail lists
// them. A checker that excuses two holders names one, and counts it in the run's totals.
#pragma once

#include <string_view>

namespace quorumlock::sim::excuse {

/// The only server or all servers have no mark, and no former client arrives in the probation.
inline constexpr std::string_view kUnnoticed = "nobody remembers an empty server";
inline constexpr std::string_view kOtherLibrary = "a client ignores the mark";
inline constexpr std::string_view kLongLock = "a lock outlasts max_ttl";
inline constexpr std::string_view kHidden = "a server hides its restarts";
inline constexpr std::string_view kNoMark = "the mark is forbidden";
inline constexpr std::string_view kHiddenReplicas = "a promoted replica seems new";
inline constexpr std::string_view kNoGuard = "the restart guard is off";
inline constexpr std::string_view kDeleted = "a running server loses keys";
inline constexpr std::string_view kBroken = "a lock is broken";
inline constexpr std::string_view kFastClock = "a server's clock runs ahead";

}  // namespace quorumlock::sim::excuse
