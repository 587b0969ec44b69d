// Decides when the service renews a held lock by itself. Rules E5, E6, E7.
#pragma once

#include <algorithm>
#include <cstdint>

#include <quorumlock/time.h>

namespace quorumlock::protocol {

class RenewalPlan {
  public:
    static constexpr Instant kNever = Instant::max();

    /// Returns true after begin(). Before that, nothing is renewed.
    bool on() const noexcept { return every_ >= Nanos::zero(); }
    /// `every`: the pause between renewals. If it is 0 or does not fit into the validity, the pause
    /// is a third of the validity. `max_hold`: renewals stop this long after `acquired_at`. 0: no
    /// limit.
    void begin(Nanos every, Nanos max_hold, Instant acquired_at);
    /// Renewals stop at `end` at the latest.
    void end_by(Instant end) noexcept { hold_end_ = std::min(hold_end_, end); }
    bool lasts_at(Instant time) const noexcept { return time < hold_end_; }
    /// Returns when to renew after an acquire or a successful renewal: up to a tenth earlier at
    /// random, aligned with other locks (rule E7), and at least 1 ms from now. kNever: max_hold
    /// ends before that, or the validity is over.
    Instant after_success(Instant now, Instant validity_end, std::uint64_t random) const;
    /// Returns when to try again after a failed round: after a quarter of what is left, or after
    /// `every` if that is less. Jitter, alignment and minimum are those of after_success(). kNever:
    /// the validity or max_hold ends first (rule E6).
    Instant after_failure(Instant now, Instant validity_end, std::uint64_t random,
                          Nanos longest = Nanos::max()) const;

  private:
    Instant bounded(Instant at, Instant validity_end) const;

    static constexpr Nanos kOff{-1};
    Nanos every_ = kOff;
    Instant hold_end_ = Instant::max();
};

}  // namespace quorumlock::protocol
