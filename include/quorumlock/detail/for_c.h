// Parts of recipes that the C interface needs, and that C++ programs reach in another way.
#pragma once

#include <stop_token>
#include <string_view>

#include <quorumlock/lock_service.h>

namespace quorumlock::detail {

/// Waits until this process leads, as an Election does.
Operation<Lock> campaign(const LockService& locks, std::string_view name, Nanos ttl,
                         const std::stop_token& stop);
/// The lock stays held until its TTL expires.
void stop_renewing(const Lock& lock) noexcept;
/// Returns false if RestartGuard::strict would refuse Lock::detach().
bool may_detach(const Lock& lock) noexcept;

}  // namespace quorumlock::detail
