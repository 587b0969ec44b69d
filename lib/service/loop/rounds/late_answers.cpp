#include "lib/service/loop/rounds/late_answers.h"

#include <algorithm>
#include <functional>

#include "lib/service/loop/context.h"
#include "lib/service/loop/servers/servers.h"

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
    const bool was_repaired = lease.holders().has(node);
    if (!was_repaired) lease.keys.on_late_answer(node, vote);
}

// ---- releases ----

void LateAnswers::expect_releases(const Token& token, const SharedVerdict& verdict) {
    if (releases_.size() >= sweep_at_) {
        std::erase_if(releases_, [](const auto& each) { return each.second.expired(); });
        sweep_at_ = 2 * releases_.size();
    }
    releases_[token.hex] = verdict;
}

bool LateAnswers::is_missing_in_quarantine(int node, NodeVote vote) const {
    const nodes::Node& its = context_.node(node);
    // status() allocates, so it comes last.
    return vote == NodeVote::absent && !its.ready() && its.status().quarantined > Nanos{0};
}

bool LateAnswers::is_lost_unclaimed(int node, NodeVote vote) const {
    const protocol::Quarantines& quarantines = context_.servers().quarantines();
    return quarantines.trusts_holders() && is_missing_in_quarantine(node, vote) &&
           quarantines.grants_since_loss(context_.env().event_now()) ==
               nodes::ServerLoss::Grants::none;
}

protocol::ReleaseReply LateAnswers::reply_of(int node, NodeVote vote, bool precedes_restore) const {
    // The lock was held until now, although its key is gone (rule G7).
    if (precedes_restore && is_lost_unclaimed(node, vote)) vote = NodeVote::granted;
    return {vote, context_.env().now(), is_missing_in_quarantine(node, vote)};
}

void LateAnswers::count(protocol::ReleaseVerdict& verdict, int node, NodeVote vote) const {
    // A node sends its undos before anything else on a new connection.
    const protocol::ReleaseReply reply = reply_of(node, vote, /*precedes_restore=*/true);
    verdict.on_reply(node, reply.vote, reply.at, reply.quarantined);
}

}  // namespace quorumlock::detail
