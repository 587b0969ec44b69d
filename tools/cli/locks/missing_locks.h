// For `nodes --wait-ready`: finds the servers that lack a lock which a majority has. A restart of
// another server could end that lock.
#pragma once

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/error.h>

#include "tools/cli/common/context.h"

namespace quorumlock::cli {

class MissingLocks {
  public:
    /// Returns the servers to wait for, or nullopt if they cannot be searched. Call it again after
    /// a pause: a lock that is just being acquired or released is reported only by the first call.
    std::optional<std::vector<NodeReport>> look(const Settings& settings);

  private:
    using Gap = std::pair<std::size_t, std::string>;  ///< A node, and a lock's token and name.
    std::optional<std::set<Gap>> before_;
};

}  // namespace quorumlock::cli
