// The services of this process that are closed, but still look after the locks of running work.
// The exit of the process ends them. Rule R6.
#pragma once

#include <memory>

#include "lib/service/closing.h"

namespace quorumlock::detail {

class ServiceState;

void add_lingering(const std::shared_ptr<ServiceState>& service);
/// Closes each of them in this way, and waits for the servers.
void end_lingering(const Closing& how) noexcept;

}  // namespace quorumlock::detail
