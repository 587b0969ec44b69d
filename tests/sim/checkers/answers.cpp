#include "tests/sim/checkers/answers.h"

#include <algorithm>
#include <cstdint>
#include <string>

namespace quorumlock::sim {

namespace {

constexpr Time kLastTry = 10 * kMilli;

int count(const Error& error, NodeVote vote) {
    const auto& nodes = error.nodes();
    return static_cast<int>(std::count_if(nodes.begin(), nodes.end(),
                                          [vote](const NodeReport& n) { return n.vote == vote; }));
}

/// An error without node reports was not decided by the nodes.
bool is_of_nodes(const Error& error) {
    return error.code() != Errc::closed && error.code() != Errc::cancelled &&
           !error.nodes().empty();
}

bool is_split(const Error& error) {
    return error.message().find("nobody holds the lock") != std::string::npos;
}

}  // namespace

void Answers::acquire_failed(const SimProcess& process, const Error& error, std::int64_t deadline) {
    const Errc code = error.code();
    if (deadline == 0 || !is_of_nodes(error)) return;
    if (process.reading() < deadline - kLastTry) {
        verdict_.report("answers", process.name() + " waited, and got " + errc_name(code) + " " +
                                       text_of(deadline - process.reading()) +
                                       " before its deadline");
    }
    check_cause(process, error);
}

void Answers::check_cause(const SimProcess& process, const Error& error) {
    const Errc code = error.code();
    const bool blames_nodes = code == Errc::no_quorum || code == Errc::rejected_by_server;
    if (code != Errc::contended && !blames_nodes) return;
    const int spare = ledger_.nodes() - ledger_.plan().quorum();
    const int failed = count(error, NodeVote::failed);
    const int unknown = count(error, NodeVote::unknown);
    // An open node is also reported as unknown, so the counts are only bounds.
    const bool true_cause = blames_nodes ? failed + unknown > spare || is_split(error)
                                         : failed <= spare && count(error, NodeVote::refused) > 0;
    const bool lost = count(error, NodeVote::granted) < ledger_.plan().quorum();
    if (true_cause && lost) return;
    verdict_.report("answers", process.name() + " got an impossible error: " + error.to_string());
}

void Answers::try_failed(const SimProcess& process, const Error& error, int resource, Time began,
                         bool named) {
    constexpr Time kShortestSettlement = 20 * kMilli;  // 25 ms, by a clock that may be fast
    if (is_of_nodes(error)) check_cause(process, error);
    if (is_split(error) && process.time() - began < kShortestSettlement) {
        verdict_.report("splits", process.name() + " gave up at once: " + error.to_string());
    }
    if (error.code() != Errc::contended || !named) return;
    if (error.held_here()) return;
    for (const Attempt& attempt : ledger_.attempts()) {
        if (attempt.resource != resource) continue;
        int may_have = 0;
        for (std::size_t node = 0; node < error.nodes().size(); ++node) {
            const NodeReport& line = error.nodes()[node];
            const Vote& vote = attempt.votes[node];
            const bool mute = line.vote >= NodeVote::failed && line.kind != CauseClass::not_needed;
            const bool had_key = vote.there || vote.gone_at >= began;
            const bool refused = line.vote == NodeVote::refused && had_key;
            if (mute || refused) ++may_have;
        }
        if (may_have >= ledger_.plan().quorum()) return;
    }
    verdict_.report("splits",
                    process.name() + " was refused, but nobody had the lock: " + error.to_string());
}

void Answers::granted(SimProcess& process, const Lock& lock, Nanos min_validity) {
    const Attempt* const attempt = ledger_.find(lock.token());
    if (attempt == nullptr) return;
    const auto resource = static_cast<std::size_t>(attempt->resource);
    if (lock.resource() != ledger_.plan().resources[resource] ||
        lock.node_count() != ledger_.nodes() || lock.votes() < ledger_.plan().quorum() ||
        static_cast<int>(lock.nodes().size()) != lock.votes() ||
        (lock.remaining() == Nanos{0} && lock.held())) {
        verdict_.report("answers", "the lock of token " + attempt->name() + " contradicts itself");
    }
    std::vector<Time> set_at;
    for (const Vote& vote : attempt->votes) {
        if (vote.state != Vote::State::none) set_at.push_back(vote.set_at);
    }
    std::sort(set_at.begin(), set_at.end());
    const auto needed = static_cast<std::size_t>(ledger_.plan().quorum());
    if (set_at.size() < needed) return;  // Exclusion checks how many nodes back the lock.
    const std::int64_t decided = process.clock().at(set_at[needed - 1]);
    const std::int64_t end = lock.validity_end().time_since_epoch().count();
    if (end - decided > min_validity.count()) return;
    verdict_.report("answers", process.name() + " was granted token " + attempt->name() + " with " +
                                   text_of(end - decided) + " of validity left, not more than " +
                                   text_of(min_validity.count()));
}

void Answers::extended(const SimProcess& process, const Lock& lock, const Result<void>& result) {
    if (result || result.error().code() != Errc::lost || !lock.held()) return;
    verdict_.report("answers", process.name() + " still holds what extend() said is lost");
}

}  // namespace quorumlock::sim
