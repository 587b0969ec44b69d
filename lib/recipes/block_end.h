// Decides whether a lock was held until its block of work ended. Rule R7. Every language, the jobs
// and the command use this verdict.
#pragma once

#include <quorumlock/lock.h>

namespace quorumlock::detail {

class BlockEnd {
  public:
    /// Make it when the work has ended, and before you release the lock.
    explicit BlockEnd(const Lock& lock) noexcept;

    /// The work itself has released, detached or moved the lock, so there is nothing to release.
    bool given_up() const noexcept { return given_up_; }
    /// `released` is the result of the release. Errors: `lost`, or `closed` if that was the cause.
    /// Their messages don't name the lock.
    Result<void> verdict(const Result<void>& released) const;

  private:
    bool given_up_;
    bool held_;
    bool lost_;
    bool met_evictions_;
};

/// Returns the error `lost` of that verdict. `nodes`: what the servers said at the release.
Error lost_in_block_error(std::vector<NodeReport> nodes = {});

}  // namespace quorumlock::detail
