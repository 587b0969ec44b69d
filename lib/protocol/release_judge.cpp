#include "lib/protocol/release_judge.h"

#include <utility>

namespace quorumlock::protocol {

void ReleaseJudge::begin(ReleaseKind kind, int nodes, NodeSet holders, NodeSet asked,
                         Instant validity_end) {
    history_ = {kind};
    is_repeated_ = false;
    round_.begin(nodes, asked);
    if (keeps_replies())
        first_verdict_.begin(nodes, has_verdict() ? holders : NodeSet{}, asked, validity_end);
}

void ReleaseJudge::repeat(ReleaseHistory history, int nodes, NodeSet asked) {
    history_ = std::move(history);
    is_repeated_ = true;
    round_.begin(nodes, asked);
}

NodeVote ReleaseJudge::on_reply(int node, const ReleaseReply& reply, bool delay_lasts) {
    if (keeps_replies()) verdict().on_reply(node, reply.vote, reply.at, reply.quarantined);
    const bool was_released =
        is_repeated_ && !delay_lasts && shows_earlier_release(node, reply.vote);
    const NodeVote vote = was_released ? NodeVote::granted : reply.vote;
    (void)round_.on_vote(node, vote == NodeVote::absent ? NodeVote::refused : vote);
    return vote;
}

/// A node executes the first release before a repeated one, which then finds no key (rule R2).
bool ReleaseJudge::shows_earlier_release(int node, NodeVote vote) const {
    switch (kind()) {
        case ReleaseKind::valid_handle:  // The verdict knows where a release may have run.
            break;
        case ReleaseKind::invalid_handle:
        case ReleaseKind::delayed:
            return vote == NodeVote::absent || vote == NodeVote::refused;
        case ReleaseKind::bare_token:  // Only a deletion shows that a lock with another token was
                                       // ours.
            return vote == NodeVote::absent ||
                   (vote == NodeVote::refused && verdict().released().has(node));
    }
    return false;
}

ReleaseDecision ReleaseJudge::decide(NodeSet hopeless) const {
    return has_verdict() ? verdict().decide(round_.votes().open.minus(hopeless))
                         : round_.decision();
}

bool ReleaseJudge::awaits_only_a_loss() const {
    return has_verdict() && verdict().is_free() && decide() == ReleaseDecision::open;
}

Votes ReleaseJudge::votes() const {
    Votes all = round_.votes();
    if (!has_verdict()) return all;
    verdict().released().each([&](int node) { all.move(node, NodeVote::granted); });
    verdict().lacking().each([&](int node) { all.move(node, NodeVote::refused); });
    return all;
}

bool ReleaseJudge::share_verdict() {
    if (!keeps_replies() || history_.verdict) return false;
    history_.verdict = std::make_shared<ReleaseVerdict>(first_verdict_);
    return true;
}

}  // namespace quorumlock::protocol
