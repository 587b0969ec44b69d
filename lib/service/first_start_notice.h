// The warning of a service that waives the quarantine for a first start. Rule G3.
#pragma once

#include <string_view>

namespace quorumlock::detail {

inline constexpr std::string_view kFirstStartNotice =
    "all servers that replied have just started, and grant locks at once. If they "
    "restarted and lost their data, earlier locks may still be in use. To wait for these "
    "to expire, set restart_guard (--restart-guard) to strict";

}  // namespace quorumlock::detail
