// How long to wait before the next attempt to reach a server.
#pragma once

#include <algorithm>
#include <cstdint>

#include <quorumlock/time.h>

namespace quorumlock {

/// Pauses that double up to a limit. Each is varied at random by up to a quarter.
class Backoff {
  public:
    Backoff(Nanos first, Nanos most) : first_(first), most_(most), next_(first) {}

    /// The next pause. `random`: 64 uniform bits.
    Nanos take(std::uint64_t random) noexcept {
        const Nanos pause = next_;
        next_ = std::min(2 * next_, most_);
        return pause * 3 / 4 +
               Nanos(static_cast<std::int64_t>((random >> 11) %
                                               static_cast<std::uint64_t>(pause.count() / 2 + 1)));
    }
    void reset() noexcept { next_ = first_; }

  private:
    Nanos first_, most_, next_;
};

}  // namespace quorumlock
