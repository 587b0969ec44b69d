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
    /// Proposals take `clock` into account until it is removed.
    void add(const ServerClock& clock) { clocks_.push_back(&clock); }
    void remove(const ServerClock& clock) { std::erase(clocks_, &clock); }

    /// Returns a number that no server's clock should have passed when the request arrives, or 0 if
    /// no clock is known. `question` is Ask::number. All nodes of a round get the same proposal,
    /// whichever of them asks first.
    std::int64_t propose(std::uint64_t question, Instant now);

  private:
    std::vector<const ServerClock*> clocks_;
    std::uint64_t question_ = 0;
    std::int64_t proposal_ = 0;
};

}  // namespace quorumlock::nodes
