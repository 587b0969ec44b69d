#include "lib/protocol/pacing.h"

namespace quorumlock::protocol {

namespace {

/// How long the first node may take before the others are asked: this time, or this many round
/// times if that is longer (rule W4).
constexpr Nanos kFirstNodeTimeout = std::chrono::milliseconds(100);
constexpr int kRoundsOfFirst = 20;
/// A gap lasts this many round times, which is enough for a woken client that asks one node first
/// (rule W4).
constexpr int kRoundsOfGap = 4;
/// Also the shortest time from one gap to the next.
constexpr Nanos kLongestGap = std::chrono::milliseconds(100);

/// Gaps take at most 4 % of the time.
Nanos gap_period(Nanos round) { return std::max(25 * Gaps::length(round), kLongestGap); }

}  // namespace

void Retry::begin(Nanos first, Nanos most) {
    most_ = std::max(most, Nanos::zero());
    pause_ = std::clamp(first, Nanos::zero(), most_);
}

void Retry::no_quorum() {
    constexpr Nanos kMinPause = std::chrono::milliseconds(1);
    most_ = std::max(most_, kMinPause);
    pause_ = std::max(pause_, kMinPause);
}

Nanos Retry::next(std::uint64_t random, std::optional<Nanos> holder_remaining) {
    const auto pause = static_cast<std::uint64_t>(pause_.count());
    Nanos wait(static_cast<Nanos::rep>(pause / 2 + random % (pause + 1)));
    pause_ = pause_ > most_ / 2 ? most_ : pause_ * 2;
    // Compare before adding: another program's key may have any expiry, and the sum could overflow.
    if (holder_remaining && *holder_remaining >= Nanos::zero() && *holder_remaining < wait) {
        wait = std::min(wait, *holder_remaining + std::chrono::milliseconds(1));
    }
    return wait;
}

/// The limit is short: a round that asks all nodes does not wait for a frozen one either.
Nanos RoundTime::limit_first(Nanos time_limit, Nanos least) const noexcept {
    if (usual_ == Nanos{0}) return time_limit;
    return std::min(time_limit, std::max({kFirstNodeTimeout, kRoundsOfFirst * usual_, least}));
}

/// The time rises slowly, so that one slow round changes little.
void RoundTime::on_round(Nanos took) noexcept {
    const bool faster = usual_ == Nanos{0} || took < usual_;
    usual_ = faster ? took : usual_ + (took - usual_) / 8;
}

Nanos Gaps::length(Nanos round) noexcept { return std::min(kRoundsOfGap * round, kLongestGap); }

/// However long the holds are, most hand-overs have no gap.
bool Gaps::draw(Nanos turn, Nanos round, std::uint64_t random) noexcept {
    const Nanos period = gap_period(round);
    const auto lot = static_cast<Nanos::rep>(random % static_cast<std::uint64_t>(period.count()));
    return Nanos(lot) < std::min(turn, period / 4);
}

bool Gaps::on_hand_off(Instant now, Nanos round) noexcept {
    if (due_ == Instant::max()) due_ = now + gap_period(round);
    if (now < due_) return false;
    due_ = Instant::max();
    return true;
}

}  // namespace quorumlock::protocol
