// For `nodes --wait-ready`: finds the servers that lack a lock which a majority has, and long keys
// that no majority has. A restart of another server could end such a lock, or leave a second key.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/error.h>

#include "tools/cli/common/context.h"
#include "tools/cli/servers/found_locks.h"

namespace quorumlock::cli {

class MissingLocks {
  public:
    /// Notes which keys are locks, before their fencing counters expire. Only the first call acts.
    void look_early(const Settings& settings);
    /// Returns the servers to wait for, or nullopt if they cannot be searched. Call it again after
    /// a pause: a lock that is just being acquired or released is reported only by the first call.
    std::optional<std::vector<NodeReport>> look(const Settings& settings);
    /// Returns how often each server was searched since the last call. Each search connects anew.
    int take_searches() noexcept { return std::exchange(searches_, 0); }

  private:
    using Gap = std::pair<std::size_t, std::string>;  ///< A node, and a lock's token and name.

    void note_locks(const nodes::FoundLocks& found);
    bool is_leftover(const std::string& name, const nodes::FoundLock& lock, std::size_t node,
                     Instant long_after);

    int searches_ = 0;
    bool looked_early_ = false;
    std::optional<std::set<Gap>> before_;
    std::set<std::string> known_locks_;  ///< Another program's key may look like a lock.
    std::map<Gap, Instant> first_ends_;  ///< Of keys without a majority.
};

}  // namespace quorumlock::cli
