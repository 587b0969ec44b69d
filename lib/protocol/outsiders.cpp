#include "lib/protocol/outsiders.h"

#include <algorithm>
#include <chrono>

#include "lib/protocol/pacing.h"

namespace quorumlock::protocol {

namespace {

constexpr Nanos kLongestGap = std::chrono::milliseconds(50);
/// Shorter holds leave the lock free most of the time, and shorter rounds make a gap cheap.
constexpr Nanos kBrief = std::chrono::milliseconds(1);
/// While no gap is used, a line leaves one in every kRare to kRarest grants. Between these bounds,
/// it leaves one in every kRoundsBetweenGaps round times.
constexpr int kRare = 16, kRarest = 128, kRoundsBetweenGaps = 200;
/// A client of version 0.5.2 that calls again at once takes this many grants in a row.
constexpr int kGreedyRun = 8;
/// They cannot be counted, and a race is never quite even. So a waiter yields only this many
/// grants, or more in a long line.
constexpr int kMostYielded = 5;

}  // namespace

/// Counting gives steadier shares than chance. The first draw spreads the services over the turns.
bool Courtesy::draw(const Outsiders& known, std::int64_t rarity, std::uint64_t random) noexcept {
    const std::int64_t one_in = std::max(std::int64_t{ahead_ + 1} * batch_, rarity);
    bell_frees_ = known.bell_frees;
    return yields_.emplace(known.rarity == 0 ? static_cast<std::int64_t>(random >> 32) % one_in == 0
                                             : known.skipped + 1 >= one_in);
}

bool Courtesy::has_lost_enough() const noexcept {
    return lost_ >= std::max(kMostYielded, 2 * ahead_ - 3) * batch_;
}

bool Courtesy::on_return(const Outsiders& known, const Moment& at) noexcept {
    const bool has_head_start = at.now - known.released < HandOffs::kRoundsOfGap * at.round;
    return has_head_start && known.released - known.granted >= kBrief &&
           draw(known, known.rarity > 0 ? known.rarity : kGreedyRun, at.random);
}

void Courtesy::on_woken(const Outsiders& known, int ahead, const Moment& at) noexcept {
    if (at.round == Nanos{0}) return;
    if (!yields_) {
        ahead_ = std::min(ahead, kRarest);
        if (known.present()) batch_ = std::clamp(at.waiters, 1, 2 * kGreedyRun);
        const Nanos each = std::max((at.now - known.granted) / (ahead_ + 1), at.round);
        const auto affordable = std::max<std::int64_t>(kRoundsBetweenGaps * at.round / each, kRare);
        draw(known,
             known.rarity == 0 ? at.round / (2 * kBrief)
                               : std::min<std::int64_t>(known.rarity, affordable),
             at.random);
    }
    if (yields_ != true || has_lost_enough() || has_paused()) return;
    // A woken client of version 0.5.2 pauses for half to all of a round time.
    Nanos pause = at.round * static_cast<int>(50 + at.random % 50) / 100;
    // After a run of theirs, a race shows whether they are many, or one has called again at once.
    leaves_gap_ = lost_ == 0 && !known.greedy;
    if (lost_ == 0) pause = leaves_gap_ ? HandOffs::kRoundsOfGap * at.round : at.round / 2;
    if (batch_ > 1) pause *= 2;  // Their processes with several waiters pause longer.
    until_ = at.now + std::min(pause, kLongestGap);
}

/// A renewal wakes it too, but leaves the holder the same. If it had not seen the holder of this
/// key before, that ends the gap, but not the races.
void Courtesy::on_refused(Party before, Party holder, bool woken, bool notified) noexcept {
    const bool is_new =
        holder == kUnnamedParty || (before == kUnnamedParty ? lost_ == 0 : before != holder);
    if (yields_.has_value() && woken && is_new) {
        if (!notified && !has_paused()) bell_frees_ = false;
        if ((notified || bell_frees_) && !has_lost_enough()) ++lost_;
    }
    until_ = Instant::min();
}

void Courtesy::on_won(bool by_bell, Outsiders& known) const noexcept {
    if (!yields_) return;
    known.bell_frees = by_bell || bell_frees_;
    known.skipped = *yields_ ? 0 : known.skipped + 1;
    if (lost_ > 0) known.skipped = std::min(known.skipped, 0);  // They needed no gap.
    if (lost_ > 1) known.rarity = 1;
    if (!*yields_) return;
    if (lost_ == 0 && known.greedy) {
        // It has won the race, so they are few. The line makes up for their runs.
        known.skipped = -kGreedyRun * std::clamp(2 * ahead_ - 3, 0, 5) * batch_;
    } else {
        known.rarity = lost_ > 0 ? 1 : std::clamp(3 * known.rarity, 3, kRarest);
    }
    known.greedy = has_lost_enough();
}

}  // namespace quorumlock::protocol
