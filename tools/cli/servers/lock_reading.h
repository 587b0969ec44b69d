// Reads one lock or semaphore from all nodes, with its readers, its waiters and their notes. It
// asks for all that may exist at once, so three batches are usually enough:
//
// 1. the login, the lock's key, which sets exist, and which slots are taken;
// 2. the members of those sets, the keys of those slots, and the holder's note;
// 3. the notes of the members and of the slots' holders.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "lib/env/env.h"
#include "tools/cli/servers/found_locks.h"

namespace quorumlock::nodes {

struct WantedLock {
    std::string name;
    bool as_lock = true;
    int slots = 0;  ///< How many the semaphore of this name may have. 0: it is not read.
};

class LockReading;

/// Leaves out whatever it cannot read.
class LockReadings {
  public:
    /// The references must outlive this. It reads nothing unless all nodes are Redis servers.
    LockReadings(const std::vector<std::string>& uris, const WantedLock& wanted,
                 const LockSearchOptions& options, FoundLocks& found, env::Env& env);
    ~LockReadings();

    /// The number of nodes that it reads.
    std::size_t size() const noexcept { return readings_.size(); }
    bool done(std::size_t node) const;

  private:
    std::vector<std::unique_ptr<LockReading>> readings_;
};

}  // namespace quorumlock::nodes
