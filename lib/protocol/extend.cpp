#include "lib/protocol/extend.h"

#include <algorithm>

#include "lib/base/check.h"

namespace quorumlock::protocol {

void ExtendRound::begin(int nodes, Instant t0, const Terms& terms, Instant current_end) {
    votes_ = Votes::begin(nodes);
    const bool bare = current_end == Instant::max();
    const Instant asked_end = protocol::validity_end(t0, terms);  // Rule T3.
    current_end_ = current_end;
    new_end_ = bare ? asked_end : std::max(current_end, asked_end);  // Rule E2.
    validity_end_ = bare ? t0 : current_end;
    nodes_ = static_cast<std::int8_t>(nodes);
    decision_ = ExtendDecision::open;
}

ExtendDecision ExtendRound::on_vote(int node, NodeVote vote, Instant now) {
    QL_CHECK(node >= 0 && node < nodes_);
    votes_.move(node, vote);
    return decide(now);
}

ExtendDecision ExtendRound::on_time_limit(Instant now) {
    votes_.close();
    return decide(now);
}

ExtendDecision ExtendRound::decide(Instant now) {
    if (decision_ != ExtendDecision::open) return decision_;
    const int needed = quorum(nodes_);
    const int open = votes_.open.size();
    if (votes_.no.size() >= needed) {
        decision_ = ExtendDecision::lost;  // Rules E4 and L2.
    } else if (now >= current_end_) {
        // Rules E1 and E4: a lock that ended before a quorum answered is not revived.
        decision_ = ExtendDecision::too_late;
    } else if (votes_.yes.size() >= needed) {
        const bool in_time = now < new_end_;
        if (in_time) validity_end_ = new_end_;
        decision_ = in_time ? ExtendDecision::extended : ExtendDecision::too_late;
    } else if (votes_.yes.size() + open < needed && votes_.no.size() + open < needed) {
        decision_ = ExtendDecision::no_quorum;  // Rules E3 and Q2: neither yes nor no can win.
    }
    return decision_;
}

}  // namespace quorumlock::protocol
