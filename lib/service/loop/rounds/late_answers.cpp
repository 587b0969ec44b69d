#include "lib/service/loop/rounds/late_answers.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "lib/service/loop/context.h"

namespace quorumlock::detail {

namespace {

/// Each late vote searches the list. Further locks get their missing votes by rule H4 instead.
constexpr std::size_t kMaxLocksWithOpenVotes = 1024;

}  // namespace

void LateAnswers::on_answer(int node, nodes::Step step, const Token& token, NodeVote vote) {
    if (step == nodes::Step::acquire) return on_vote(node, token, vote);
    if (step != nodes::Step::release) return;
    const auto found = releases_.find(token.hex);
    if (found == releases_.end()) return;
    if (const SharedVerdict verdict = found->second.lock()) count(*verdict, node, vote);
}

// ---- votes ----

void LateAnswers::expect_votes(Lease& lease, NodeSet nodes) {
    nodes = nodes & context_.settings().reporters;
    if (nodes.empty()) return;
    std::erase_if(votes_, std::mem_fn(&OpenVotes::is_obsolete));
    if (votes_.size() < kMaxLocksWithOpenVotes) votes_.push_back({&lease, lease.token(), nodes});
}

void LateAnswers::on_vote(int node, const Token& token, NodeVote vote) {
    std::erase_if(votes_, std::mem_fn(&OpenVotes::is_obsolete));
    const auto open = std::ranges::find(votes_, token, &OpenVotes::token);
    if (open == votes_.end() || !open->nodes.has(node)) return;
    open->nodes.remove(node);
    Lease& lease = *open->lease;
    const bool was_repaired = lease.holders().has(node) || lease.returned.unproven(node);
    if (!was_repaired && (vote == NodeVote::refused || vote == NodeVote::failed))
        lease.may_hold.remove(node);
}

// ---- releases ----

void LateAnswers::expect_releases(const Token& token, const SharedVerdict& verdict) {
    if (releases_.size() >= sweep_at_) {
        std::erase_if(releases_, [](const auto& each) { return each.second.expired(); });
        sweep_at_ = 2 * releases_.size();
    }
    releases_[token.hex] = verdict;
}

void LateAnswers::count(protocol::ReleaseVerdict& verdict, int node, NodeVote vote) const {
    const nodes::Node& its = context_.node(node);
    // status() allocates, so it comes last.
    const bool quarantined =
        vote == NodeVote::absent && !its.ready() && its.status().quarantined > Nanos{0};
    verdict.on_reply(node, vote, context_.env().now(), quarantined);
}

void LateAnswers::continue_in_background(SharedVerdict verdict, Instant end) {
    if (end <= context_.env().event_now()) return;
    if (!has_background_releases()) context_.front().on_background_release();
    background_.push_back({std::move(verdict), end});
}

bool LateAnswers::has_background_releases() {
    const auto is_over = [this](const BackgroundRelease& release) {
        // If the time ran out while the process was paused, the servers may be back (rule A13).
        return context_.env().event_now() >= std::max(release.end, outage_.recheck_end()) ||
               release.verdict->decide() != protocol::ReleaseDecision::unknown;
    };
    while (!background_.empty() && is_over(background_.front())) background_.pop_front();
    return !background_.empty();
}

}  // namespace quorumlock::detail
