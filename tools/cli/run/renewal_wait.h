// How long `run` waits for a renewal before it stops its command.
#pragma once

#include <algorithm>

#include <quorumlock/time.h>

namespace quorumlock::cli {

class RenewalWait {
  public:
    explicit RenewalWait(Nanos kill_after) : kill_after_(kill_after) {}

    /// True if the command needs the rest of the lease to exit.
    bool is_over(Instant now, Instant lease_end) {
        if (now < short_from(lease_end)) {
            due_ = Instant::max();
            return false;
        }
        // If this program was paused until now, a renewal still gets a moment.
        const Nanos moment = std::min(kill_after_ / 4, (lease_end - now) / 2);
        due_ = std::min(due_, std::max(lease_end - kill_after_, now + moment));
        return now >= due_;
    }

    /// When to call is_over() again.
    Instant next_look(Instant lease_end) const {
        return due_ < Instant::max() ? due_ : short_from(lease_end);
    }

  private:
    /// When a renewal should have come, shortly before it is due.
    Instant short_from(Instant lease_end) const {
        return lease_end - kill_after_ - kill_after_ / 4;
    }

    Nanos kill_after_;
    Instant due_ = Instant::max();  ///< Set while the lease is short.
};

}  // namespace quorumlock::cli
