#include "lib/base/observer_check.h"

namespace quorumlock::detail {

constinit std::atomic<bool (*)(const Observer&)> observer_check{nullptr};

}  // namespace quorumlock::detail
