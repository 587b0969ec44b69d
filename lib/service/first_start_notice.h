// The warning of a service that waives the quarantine for a first start. Rule G3.
#pragma once

#include <format>
#include <string>

#include "lib/base/spelling.h"

namespace quorumlock::detail {

inline std::string first_start_notice() {
    return std::format(
        "all servers that replied have just started, and grant locks at once. If they "
        "restarted and lost their data, earlier locks may still be in use. To wait for these "
        "to expire, set {} (--restart-guard) to strict",
        spelled("restart_guard"));
}

}  // namespace quorumlock::detail
