// Searches all servers for locks at the same time.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <quorumlock/cause.h>
#include <quorumlock/result.h>

#include "lib/env/env.h"
#include "tools/cli/servers/found_locks.h"

namespace quorumlock::cli {

class LockSearches {
  public:
    struct Server {
        std::string label;
        Cause cause;            ///< Why it does not answer; none if it does.
        bool searched = false;  ///< All of its keys were searched at least once.
    };

    /// `on_idle` is called whenever no search has anything left to do. `found` must outlive this.
    LockSearches(nodes::LockSearchOptions options, nodes::FoundLocks& found,
                 std::function<void()> on_idle);
    ~LockSearches();

    /// `env` must outlive this. Errors: invalid_argument, unsupported, duplicate_node.
    Result<void> start(const std::vector<std::string>& uris, env::Env& env);
    /// Reads the keys of the known locks again, and looks for new locks.
    void refresh();
    std::vector<Server> servers() const;

  private:
    struct State;
    std::unique_ptr<State> state_;
};

}  // namespace quorumlock::cli
