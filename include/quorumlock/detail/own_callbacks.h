// For the C interface, whose callbacks contain no code of its users.
#pragma once

#include <memory>

#include <quorumlock/lock_service.h>

namespace quorumlock::env {
class Runner;
}

namespace quorumlock::detail {

/// Lets a thread that waits run the service's callbacks. Returns the runner to wait with.
std::weak_ptr<env::Runner> run_callbacks_in_callers(const LockService& service) noexcept;

}  // namespace quorumlock::detail
