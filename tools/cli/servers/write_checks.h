// For `nodes`: finds out whether servers would accept a lock, without writing anything. It opens
// one connection to each server, in a thread of its own.
#pragma once

#include <atomic>
#include <cstddef>
#include <future>
#include <vector>

#include <quorumlock/cause.h>

#include "tools/cli/common/context.h"

namespace quorumlock::cli {

class WriteChecks {
  public:
    /// Starts to check the nodes that are `wanted`. `fence`: also the commands for fencing tokens.
    WriteChecks(Settings settings, bool fence, const std::vector<bool>& wanted);
    ~WriteChecks();

    void cancel(std::size_t node) noexcept { wanted_[node] = false; }
    /// Returns for each node why it would refuse a lock, or why that is unknown. The kind is `none`
    /// if there is no reason, and `rejected` if the reason is this user's permissions. Without a
    /// `limit`, each step may take connect_timeout. Call it once.
    std::vector<Cause> wait(Nanos limit = Nanos::max());

  private:
    class Loop;

    const Settings settings_;
    const bool fence_;
    std::vector<std::atomic<bool>> wanted_;
    std::atomic<Nanos> limit_{Nanos::max()};
    std::future<std::vector<Cause>> causes_;
};

}  // namespace quorumlock::cli
