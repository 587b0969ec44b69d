// Prints the service's warnings about its servers, for the subcommands that take a lock.
#pragma once

#include <memory>

#include "tools/cli/common/context.h"

namespace quorumlock::cli {

/// The warnings are held back until the lock is granted, so an error stays the only output.
class Warnings {
  public:
    /// Call it before the service is opened with `settings`. `context` must outlive the service.
    Warnings(const Context& context, Settings& settings, bool quiet);

    /// Also prints the loss and the return of each server. Call it before the service is opened.
    void add_server_states(Settings& settings);
    /// Prints the warnings so far, and later ones as they come.
    void show();

  private:
    struct State;
    std::shared_ptr<State> state_;  ///< Shared with the service's callback thread.
};

}  // namespace quorumlock::cli
