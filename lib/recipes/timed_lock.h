// How long a timed mutex waits, in all languages.
#pragma once

#include <algorithm>
#include <chrono>

#include <quorumlock/options.h>
#include <quorumlock/time.h>

namespace quorumlock::detail {

/// An acquire starts its last try this long before its deadline, and gives up if that is refused.
inline constexpr Nanos kTimedLockMargin = std::chrono::milliseconds(10);

/// Returns the `wait` whose last try starts when `time` is over, because a standard mutex must not
/// give up earlier. Sleeping for the rest would miss a release, and take real time in VirtualTime.
constexpr Nanos timed_lock_wait(Nanos time) noexcept {
    if (time <= Nanos{0}) return time;
    return std::min(time, limits::kMaxWait - kTimedLockMargin) + kTimedLockMargin;
}

}  // namespace quorumlock::detail
