#include "lib/protocol/split.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

namespace quorumlock::protocol {

namespace {

/// A settlement lasts four time limits at most, within these bounds. Distant servers get
/// kRoundsToSettle round trips.
constexpr Nanos kShortestSettlement = std::chrono::milliseconds(100);
constexpr Nanos kLongestSettlement = std::chrono::seconds(2);
constexpr int kRoundsToSettle = 16;
/// A key that may be a holder's is believed when it has stayed this long, and four round trips.
constexpr Nanos kHolderStays = std::chrono::milliseconds(25);
/// The pauses are multiples of a step that starts at one round trip and doubles.
constexpr Nanos kShortestStep = std::chrono::microseconds(200);
constexpr int kMaxSteps = 3;

}  // namespace

NodeSet Tally::refused_for(Party party) const {
    NodeSet found;
    votes.no.each([&](int node) {
        if (parties[static_cast<std::size_t>(node)] == party) found.add(node);
    });
    return found;
}

bool Tally::only_unnamed() const {
    return votes.yes.empty() && refused_for(kUnnamedParty) == votes.no;
}

Party Tally::leader() const {
    Party found = kUnnamedParty;
    votes.no.each([&](int node) {
        const Party party = parties[static_cast<std::size_t>(node)];
        if (party == kUnnamedParty) return;
        if (found == kUnnamedParty || refused_for(party).size() > refused_for(found).size())
            found = party;
    });
    return found;
}

Standing Tally::standing() const {
    // A reader must yield to a waiting writer, so retrying would not help (rule C3).
    if (!refused_for(kWaitingWriterParty).empty()) return Standing::held;
    // We have won no vote. If this is a split, the clients that have votes will resolve it.
    if (votes.open.empty() && only_unnamed()) return Standing::held;
    const int most = leader() == kUnnamedParty ? 0 : refused_for(leader()).size();
    if (most >= quorum(nodes)) return Standing::held;
    const NodeSet hidden = refused_for(kUnnamedParty) | mute() | votes.open;
    return most + hidden.size() >= quorum(nodes) ? Standing::unsure : Standing::split;
}

/// A client that competes takes a fresh token for each attempt. So keys that stay are those of a
/// holder, or of a client that is gone.
void Settlement::note_stuck(const Tally& tally, Instant now) {
    stuck_.each([&](int node) {
        const auto i = static_cast<std::size_t>(node);
        if (!tally.votes.no.has(node) || tally.parties[i] != parties_[i]) stuck_.remove(node);
    });
    const int others = tally.nodes - (stuck_ | tally.mute()).size();
    if (!stuck_.empty() && others < quorum(tally.nodes)) return;
    stuck_ = tally.votes.no;
    stuck_since_ = now;
    parties_ = tally.parties;
}

std::optional<Nanos> Settlement::next(const Tally& tally, const Pace& pace, Instant now) {
    const Standing standing = tally.standing();
    // The holder of one key may be a competitor that has won only a part of the set, and will give
    // it back. So it counts as a holder only if the same token refuses us twice (rule V4).
    const bool may_yield = pace.of_set && std::exchange(holder_, tally.leader()) != tally.leader();
    if (standing == Standing::held && !may_yield) return std::nullopt;
    if (rounds_ == 0) began_ = now;
    note_stuck(tally, now);

    // A try must not retry forever. It gives up when the keys that refuse it stop changing, because
    // a live competitor would change its token, or after an overall limit (rule V3).
    const Nanos trip = std::max(std::min(pace.round_trip, pace.time_limit), kShortestStep);
    const Nanos longest = std::clamp(4 * pace.time_limit, kShortestSettlement,
                                     std::max(kLongestSettlement, kRoundsToSettle * trip));
    const Nanos stuck_limit = standing == Standing::unsure
                                  ? std::min(std::max(kHolderStays, 4 * trip), longest / 4)
                                  : longest / 4;
    if (now - stuck_since_ >= stuck_limit || now - began_ >= longest) return std::nullopt;

    // The client that has won the first node retries at once, and the others pause, so that they
    // don't collide again (rule V2).
    const int earlier = rounds_++;
    if (earlier == 0 && pace.ahead == 0) return Nanos{0};
    // The step starts at this attempt's own time. The slowest node, such as one that has just
    // resumed, may have had no part in the split.
    const Nanos first_step = std::clamp(pace.took, kShortestStep, trip);
    const Nanos step =
        std::min(first_step * (1 << std::min(earlier, 10)), std::max(trip, stuck_limit / 8));
    const Nanos jitter(
        static_cast<Nanos::rep>(pace.random % static_cast<std::uint64_t>(step.count() / 2)));
    return std::min(pace.ahead, kMaxSteps) * step + step / 4 + jitter;
}

}  // namespace quorumlock::protocol
