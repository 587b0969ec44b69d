// The number that a service proposes to all of its servers for a fencing counter that starts. If
// they accept it, a new name needs no second round trip. Rule F7.
#pragma once

#include <cstdint>
#include <vector>

#include <quorumlock/time.h>

#include "lib/nodes/redis/server_clock.h"

namespace quorumlock::nodes {

class CounterStart {
  public:
    /// `clock` is considered until it is removed.
    void add(const ServerClock& clock) { clocks_.push_back(&clock); }
    void remove(const ServerClock& clock) { std::erase(clocks_, &clock); }

    /// Returns a number that no server's clock will have passed when the question arrives, or 0 if
    /// no clock is known. Each Ask::number gets one proposal, whichever node asks first.
    std::int64_t propose(std::uint64_t question, Instant now);

  private:
    std::vector<const ServerClock*> clocks_;
    std::uint64_t question_ = 0;
    std::int64_t proposal_ = 0;
};

}  // namespace quorumlock::nodes
