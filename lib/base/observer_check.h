// Lets a service ask whether its observer reports warnings, without linking lib/telemetry into
// programs that use none of it.
#pragma once

#include <atomic>

namespace quorumlock {
class Observer;
}

namespace quorumlock::detail {

/// Null until the constructor of one of our observers sets it to takes_warnings().
extern std::atomic<bool (*)(const Observer&)> observer_check;

}  // namespace quorumlock::detail
