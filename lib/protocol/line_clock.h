// The clock for tickets, the timestamps that order a line. It is the median of the servers' clocks,
// so the order does not depend on the clients' clocks. No I/O. Rule U1.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

#include <quorumlock/options.h>
#include <quorumlock/time.h>

#include "lib/base/node_set.h"
#include "lib/protocol/quorum.h"

namespace quorumlock::protocol {

/// Counts in microseconds since 1970.
class LineClock {
  public:
    explicit LineClock(int nodes) : nodes_(nodes) {}

    /// This machine's wall clock stands for a server's, as far as no reply proves it wrong.
    void set_own(Nanos wall, Instant now) noexcept { own_ = wall.count() / 1000 - in_us(now); }

    /// The node's clock showed `shown` at some instant between `asked` and `now`.
    void correct(int node, std::int64_t shown, Instant asked, Instant now) noexcept {
        std::int64_t& base = bases_[static_cast<std::size_t>(node)];
        base = std::clamp(known_.has(node) ? base : own_, shown - in_us(now), shown - in_us(asked));
        known_.add(node);
    }
    /// Drops the clock of a failed node. A client that starts now would not know it either, and
    /// both must compute comparable tickets.
    void forget(int node) noexcept { known_.remove(node); }
    bool knows(int node) const noexcept { return known_.has(node); }

    /// An unknown clock counts as the latest. So a client that has heard only a quorum never gets
    /// an earlier ticket than one that has heard all.
    std::int64_t ticket(Instant call) const noexcept {
        std::array<std::int64_t, limits::kMaxNodes> sorted{own_};
        auto end = sorted.begin();
        known_.each([&](int node) { *end++ = bases_[static_cast<std::size_t>(node)]; });
        const auto median = sorted.begin() + std::clamp(known_.size(), 1, quorum(nodes_)) - 1;
        std::nth_element(sorted.begin(), median, end);
        return std::max<std::int64_t>(*median + in_us(call), 1);
    }

  private:
    static std::int64_t in_us(Instant at) noexcept { return at.time_since_epoch().count() / 1000; }

    int nodes_;
    std::int64_t own_ = 0;
    NodeSet known_;
    std::array<std::int64_t, limits::kMaxNodes> bases_{};
};

}  // namespace quorumlock::protocol
