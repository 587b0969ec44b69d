// Lets the simulation record what a service tells its program. A real service has no witness.
#pragma once

#include <string_view>

namespace quorumlock::detail {

class Lease;
class OperationState;

class Witness {
  public:
    /// The loop has completed the operation.
    virtual void on_completed(const OperationState& operation) = 0;
    /// A recipe has set or converted the operation's result.
    virtual void on_converted(const OperationState& operation) = 0;
    virtual void on_held(const Lease& lease) = 0;
    /// The holder is told to stop, because the lock is lost or the service closes.
    virtual void on_stopped(const Lease& lease) = 0;
    /// Takes the place of stderr for the warnings of recipes.
    virtual void on_warning(std::string_view text) = 0;
    /// The service has closed its connections.
    virtual void on_ended() = 0;

  protected:
    ~Witness() = default;
};

}  // namespace quorumlock::detail
