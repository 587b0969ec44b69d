#include "tests/sim/checkers/votes.h"

#include <algorithm>
#include <string>

namespace quorumlock::sim {

void Votes::key_comes(Attempt& attempt, int node, Link& link, bool by_acquire) {
    Vote& vote = attempt.votes.at(node);
    const bool is_alone = ledger_.plan().trusts_holders();
    if (!is_alone) vote.standing.votes_from = cover_.quarantine_end(node);
    if (vote.state == Vote::State::none || by_acquire) return;
    if (is_alone && !has_granted_to_another(attempt, node)) return;
    vote.standing.unproven_since = link.process().clock().at(world_.now());
}

bool Votes::has_granted_to_another(const Attempt& attempt, int node) {
    const Time since = std::max(remembers_since_.at(node), attempt.votes.at(node).gone_at);
    return std::ranges::any_of(ledger_.attempts(), [&](const Attempt& other) {
        return other.resource == attempt.resource && other.process >= 0 &&
               other.belief != nullptr && other.first_read > since;
    });
}

void Votes::extend_read(Attempt& attempt, int node, Link& link, std::int64_t written,
                        std::int64_t promise) {
    if (!ledger_.there(attempt, node)) return;
    Standing& its = attempt.votes.at(node).standing;
    const Time from = std::min(its.votes_from, cover_.quarantine_end(node));
    const bool too_early = from > 0 && link.process().clock().when(written) < from;
    if (!too_early) its.found = world_.now();
    if (too_early || its.unproven_since || promise == 0) return;
    its.voted = std::max(its.voted, written);
    its.promise = std::max(its.promise, promise);
    for (Vote& other : attempt.votes) {
        auto& since = other.standing.unproven_since;
        if (since && count(attempt, &Standing::voted, *since) >= ledger_.plan().quorum())
            since.reset();
    }
}

void Votes::validity_grew(const Attempt& attempt, std::int64_t end) {
    demand(attempt, count(attempt, &Standing::promise, end));
}

void Votes::extended(const Attempt& attempt, std::int64_t called) {
    demand(attempt, count(attempt, &Standing::voted, called));
}

void Votes::extended_by_token(const Attempt& attempt, Time called) {
    demand(attempt, count(attempt, &Standing::found, called));
}

int Votes::count(const Attempt& attempt, std::int64_t Standing::*time, std::int64_t least) const {
    return static_cast<int>(std::ranges::count_if(
        attempt.votes, [&](const Vote& vote) { return vote.standing.*time >= least; }));
}

void Votes::demand(const Attempt& attempt, int votes) {
    if (votes >= ledger_.plan().quorum()) return;
    verdict_.report("votes", "token " + attempt.name() + " was extended, but only " +
                                 std::to_string(votes) + " of its keys could vote");
}

}  // namespace quorumlock::sim
