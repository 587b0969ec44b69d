// Measures how long each server takes to answer. Answers that come after a majority has decided
// count too. The service's observer does not get those, and they show a server that stalls now and
// then. It also follows the state of each node.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include <quorumlock/node.h>

#include "lib/env/env.h"
#include "tools/cli/bench/probe.h"
#include "tools/cli/bench/server_log.h"

namespace quorumlock::cli {

/// Must outlive the service whose nodes it watches.
class ServerWatch {
  public:
    /// For detail::open_watched(): returns the same node, with its answers timed.
    std::unique_ptr<nodes::Node> watch(std::unique_ptr<nodes::Node> node, env::Env& env);

    /// Counts the questions that are asked from now on. `now` is on bench_now()'s clock. Times are
    /// relative to the first start. Any thread.
    void start(std::int64_t now) noexcept {
        if (counted.from == kNeverYet) counted.from = now;
        counted.until = kNeverYet;
    }
    /// Questions that are asked from now on do not count.
    void stop(std::int64_t now) noexcept { counted.until = now; }

    /// Call it once, after the service has ended.
    void move_to(BenchRecord& record);

    /// What the nodes reported before this time belongs to the service's start.
    std::int64_t warmup_began = kNeverYet;
    /// One for each node, in order.
    std::vector<std::unique_ptr<ServerRecord>> records;
    /// The nodes that have not finished their first attempt to connect, or are on probation.
    std::atomic<int> connecting{0};
    CountedTime counted;
    PauseLog pauses;

  private:
    class TimedNode;

    Probe::Group probes_;
};

}  // namespace quorumlock::cli
