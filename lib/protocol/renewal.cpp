#include "lib/protocol/renewal.h"

#include <algorithm>
#include <bit>

namespace quorumlock::protocol {

namespace {

constexpr Nanos kLeastPause = std::chrono::milliseconds(1);
constexpr std::uint64_t kGridParts = 1024;
constexpr std::uint64_t kCoarsestGrid = std::uint64_t{1} << 23U;  // 8.4 ms: keeps bursts short
constexpr std::uint64_t kFinestGrid = std::uint64_t{1} << 16U;    // 66 us: what one renewal takes

Nanos jittered(Nanos pause, std::uint64_t random) {
    const auto span = static_cast<std::uint64_t>(pause.count() / 10);
    const Nanos earlier(static_cast<Nanos::rep>(random % (span + 1)));
    return std::max(pause - earlier, kLeastPause);
}

/// Rule E7: rounds the instant down to a grid, so that the renewals of many locks come due
/// together. The grid is a power of two, so locks with different pauses share most of its points.
Instant shared(Instant now, Nanos pause) {
    const Instant at = now + pause;
    const auto grid = std::min(
        std::bit_floor(static_cast<std::uint64_t>(pause.count()) / kGridParts), kCoarsestGrid);
    if (grid < kFinestGrid) return at;
    return Instant(Nanos(at.time_since_epoch().count() & ~static_cast<Nanos::rep>(grid - 1)));
}

}  // namespace

void RenewalPlan::begin(Nanos every, Nanos max_hold, Instant acquired_at) {
    every_ = every;
    const bool unbounded = max_hold <= Nanos::zero() || max_hold >= Instant::max() - acquired_at;
    hold_end_ = unbounded ? Instant::max() : acquired_at + max_hold;
}

Instant RenewalPlan::after_success(Instant now, Instant validity_end, std::uint64_t random) const {
    if (validity_end <= now) return kNever;
    // Rule E5. A renewal after the end of the validity would be too late.
    const Nanos left = validity_end - now;
    const bool fits = every_ > Nanos::zero() && every_ < left;
    return bounded(shared(now, jittered(fits ? every_ : left / 3, random)), validity_end);
}

Instant RenewalPlan::after_failure(Instant now, Instant validity_end, std::uint64_t random,
                                   Nanos longest) const {
    if (validity_end <= now) return kNever;
    Nanos pause = std::min((validity_end - now) / 4, longest);  // Rule E6.
    if (every_ > Nanos::zero()) pause = std::min(pause, every_);
    return bounded(shared(now, jittered(pause, random)), validity_end);
}

Instant RenewalPlan::bounded(Instant at, Instant validity_end) const {
    if (at >= validity_end) return kNever;  // Rule E6.
    if (!lasts_at(at)) return kNever;       // Rule E5.
    return at;
}

}  // namespace quorumlock::protocol
