// The verdict on the release of a valid lock, in every order of the replies. Rule R12.
#include "lib/protocol/release_verdict.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>
#include <string_view>
#include <vector>

namespace quorumlock::protocol {
namespace {

/// One letter for each node. These have granted the lock: D deletes the key, L lacks it, R lacks it
/// after a restart, E lacks it after the validity, U lacks it after a lost reply, and F fails.
/// These have not: l lacks the key, f fails, and n is not asked.
ReleaseDecision verdict_in_order(std::string_view nodes, const std::vector<int>& order) {
    constexpr Instant kEnd{Nanos{1}};
    const auto letter = [&](int node) { return nodes[static_cast<std::size_t>(node)]; };
    NodeSet holders, open;
    for (const int node : order) {
        if (letter(node) < 'a') holders.add(node);
        if (letter(node) != 'n') open.add(node);
    }
    ReleaseVerdict verdict;
    verdict.begin(static_cast<int>(nodes.size()), holders, open, kEnd);
    for (const int node : order) {
        if (verdict.decide(open) != ReleaseDecision::open) break;
        const char its = letter(node);
        NodeVote vote = its == 'D' ? NodeVote::granted : NodeVote::absent;
        if (its == 'F' || its == 'f') vote = NodeVote::failed;
        if (its == 'U') verdict.on_reply(node, NodeVote::unknown, {}, /*quarantined=*/false);
        verdict.on_reply(node, vote, its == 'E' ? kEnd : Instant{}, its == 'R');
        open.remove(node);
    }
    return verdict.decide(open);
}

void expect_verdict(ReleaseDecision expected, const std::vector<std::string_view>& cases) {
    for (const std::string_view nodes : cases) {
        std::vector<int> order(nodes.size());
        std::iota(order.begin(), order.end(), 0);
        do {
            ASSERT_EQ(verdict_in_order(nodes, order), expected) << nodes;
        } while (std::next_permutation(order.begin(), order.end()));
    }
}

TEST(ReleaseVerdict, a_failed_minority_costs_nothing) {
    expect_verdict(ReleaseDecision::released,
                   {"DDF", "DDL", "DFn", "DFl", "DRn", "DDFn", "DFFnl", "DRRnn"});
}

TEST(ReleaseVerdict, a_key_that_we_may_have_deleted_or_that_has_expired_is_no_loss) {
    expect_verdict(ReleaseDecision::released, {"U", "E", "UEn", "EEF"});
}

TEST(ReleaseVerdict, reports_a_majority_that_another_client_could_have_had) {
    expect_verdict(ReleaseDecision::not_held,
                   {"L", "R", "DLL", "DLn", "FLl", "DRR", "DDLL", "DDLnn"});
}

TEST(ReleaseVerdict, is_unknown_if_a_silent_server_would_decide) {
    expect_verdict(ReleaseDecision::unknown, {"F", "DFF", "FFn", "DFf", "DLF"});
}

TEST(ReleaseVerdict, only_the_first_clear_reply_of_a_node_counts) {
    ReleaseVerdict verdict;
    verdict.begin(1, NodeSet::only(0), NodeSet::only(0), Instant::max());
    for (const NodeVote vote : {NodeVote::failed, NodeVote::granted, NodeVote::refused})
        verdict.on_reply(0, vote, {}, /*quarantined=*/false);
    EXPECT_EQ(verdict.decide(), ReleaseDecision::released);
}

}  // namespace
}  // namespace quorumlock::protocol
