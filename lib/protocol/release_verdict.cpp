#include "lib/protocol/release_verdict.h"

namespace quorumlock::protocol {

void ReleaseVerdict::begin(int nodes, NodeSet holders, NodeSet asked, Instant validity_end) {
    *this = {};
    nodes_ = nodes;
    holders_ = holders;
    validity_end_ = validity_end;
    never_granted_ = NodeSet::first(nodes).minus(asked);
}

void ReleaseVerdict::on_reply(int node, NodeVote vote, Instant now, bool quarantined) {
    if (vote == NodeVote::failed || (released_ | lacking()).has(node)) return;
    if (vote == NodeVote::unknown) return may_have_run_.add(node);
    // A missing key shows no loss if we may have deleted it, or if it may have expired by now.
    const bool is_excused = may_have_run_.has(node) || now >= validity_end_;
    if (vote == NodeVote::granted || (is_excused && holders_.has(node))) return released_.add(node);
    if (!holders_.has(node)) return never_granted_.add(node);
    (quarantined ? restarted_ : lost_).add(node);
}

/// Another client can form a majority from a server that has lost our key and those that never had
/// it. So these count against the release as soon as one key is lost.
bool ReleaseVerdict::shows_loss(NodeSet also_lacking) const {
    const bool is_vote_free = !(lost_ | (also_lacking & holders_)).empty();
    const NodeSet against = is_vote_free ? lacking() | also_lacking : restarted_;
    return against.size() > nodes_ - quorum(nodes_);
}

ReleaseDecision ReleaseVerdict::decide(NodeSet open) const {
    open = open.minus(released_ | lacking());
    if (shows_loss({})) return ReleaseDecision::not_held;
    if (shows_loss(open)) return ReleaseDecision::open;
    if (is_free()) return ReleaseDecision::released;
    const bool may_become_free = (released_ | never_granted_ | open).size() >= quorum(nodes_);
    return may_become_free ? ReleaseDecision::open : ReleaseDecision::unknown;
}

}  // namespace quorumlock::protocol
