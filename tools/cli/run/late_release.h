// Removes the keys of a term that an outage has ended.
#pragma once

#include <string>
#include <thread>

#include <quorumlock/lock_service.h>

namespace quorumlock::cli {

/// The keys of a long lock outlast its loss, and nobody could lead until they expire. The returned
/// thread releases them as soon as the servers reply. `service` must outlive it.
std::jthread release_when_possible(LockService& service, std::string name, std::string token);

}  // namespace quorumlock::cli
