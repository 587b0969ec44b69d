// All locks that were found, with their holders, summed up over all servers.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include <quorumlock/lock_service.h>

#include "tools/cli/locks/holders.h"
#include "tools/cli/servers/found_locks.h"

namespace quorumlock::cli {

/// What the filter could not judge. The lock matches it in all other ways.
enum class Doubt : std::uint8_t { none, age, holder };

/// Those who wait for a lock.
struct LockWaiters {
    std::vector<LockWaiter> own;
    /// Those of the semaphore whose slot it is, or null. All its slots share them.
    std::shared_ptr<const std::vector<LockWaiter>> of_semaphore{};
    std::int64_t calls = 0;  ///< Of both.
};

struct HeldLock {
    std::string name;
    Inspection seen;  ///< Without its nodes.
    /// The holder's fencing number, or a larger one if the counters have gone on. Every later
    /// holder gets a number that is larger than this. 0: not known.
    std::uint64_t last_fence = 0;
    bool held = true;  ///< False: only a minority of the servers has it.
    bool shared = false;
    std::size_t readers = 0;  ///< 0 also if they could not be read.
    /// Those that the filter has left, and at least one. Readers that were not read count as one.
    std::vector<LockHolder> holders{};
    std::optional<LockWaiters> waiters{};  ///< nullopt: they could not be read.
    Doubt doubt = Doubt::none;
};

struct LockFilter {
    std::string holder{};   ///< Part of the holder's text. Empty: any.
    Nanos longer_than{-1};  ///< Held for longer than this. Below 0: any, even if not known.
    bool minorities = false;
};

/// Those that match the filter or may match it, sorted by name. `wall`: the wall clock, since 1970.
std::vector<HeldLock> held_locks(const nodes::FoundLocks& found, Instant now, Nanos wall,
                                 const LockFilter& filter);

/// An array of the first `most` locks.
nlohmann::ordered_json locks_json(const std::vector<HeldLock>& locks, std::size_t most);

}  // namespace quorumlock::cli
