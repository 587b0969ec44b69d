// The result of each kind of release, in every order of the replies. Rules R2, R8 and R12.
#include "lib/protocol/release_judge.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>
#include <string_view>
#include <vector>

namespace quorumlock::protocol {
namespace {

/// One letter for each node: D deletes the key, A lacks it, T has another token, F fails, U loses
/// its reply, S is silent, and n never had the key. A repeated round follows after a space.
ReleaseDecision judge_in_order(ReleaseKind kind, std::string_view rounds,
                               const std::vector<int>& order) {
    constexpr std::string_view kLetters = "DATFU";
    const std::vector votes{NodeVote::granted, NodeVote::absent, NodeVote::refused,
                            NodeVote::failed, NodeVote::unknown};
    const auto letter = [&](int node) { return rounds[static_cast<std::size_t>(node)]; };
    const int nodes = static_cast<int>(order.size());
    NodeSet asked;
    for (const int node : order) {
        if (letter(node) != 'n') asked.add(node);
    }
    ReleaseJudge judge;
    judge.begin(kind, nodes, /*holders=*/asked, asked, Instant::max());
    for (;; rounds.remove_prefix(order.size() + 1)) {
        const bool is_last = rounds.size() == order.size();
        for (const int node : order) {
            if (is_last && judge.decide() != ReleaseDecision::open) return judge.decide();
            const std::size_t vote = kLetters.find(letter(node));
            if (vote < votes.size()) judge.on_reply(node, {votes[vote]});
        }
        judge.on_time_limit();
        if (is_last) return judge.decide();
        judge.share_verdict();
        const ReleaseHistory history = judge.history();
        judge = {};
        judge.repeat(history, nodes, asked);
    }
}

void expect_judgement(ReleaseKind kind, ReleaseDecision expected,
                      const std::vector<std::string_view>& cases) {
    for (const std::string_view rounds : cases) {
        std::vector<int> order(std::min(rounds.find(' '), rounds.size()));
        std::iota(order.begin(), order.end(), 0);
        do {
            ASSERT_EQ(judge_in_order(kind, rounds, order), expected) << rounds;
        } while (std::next_permutation(order.begin(), order.end()));
    }
}

TEST(ReleaseJudge, a_majority_decides_each_kind) {
    for (const ReleaseKind kind : {ReleaseKind::valid_handle, ReleaseKind::invalid_handle,
                                   ReleaseKind::delayed, ReleaseKind::bare_token}) {
        expect_judgement(kind, ReleaseDecision::released, {"D", "DDS", "DDA", "DDn", "FFF DDF"});
        expect_judgement(kind, ReleaseDecision::not_held, {"A", "T", "DAT", "DAn", "AAS"});
        expect_judgement(kind, ReleaseDecision::unknown, {"F", "U", "S", "DFS", "DAF", "F F"});
    }
}

TEST(ReleaseJudge, only_a_valid_handle_counts_earlier_rounds_and_nodes_that_never_granted) {
    const std::vector<std::string_view> cases{"DFn", "DFF FDF"};
    expect_judgement(ReleaseKind::valid_handle, ReleaseDecision::released, cases);
    for (const ReleaseKind kind :
         {ReleaseKind::invalid_handle, ReleaseKind::delayed, ReleaseKind::bare_token})
        expect_judgement(kind, ReleaseDecision::unknown, cases);
}

TEST(ReleaseJudge, a_repeated_round_may_find_the_work_of_the_first) {
    expect_judgement(ReleaseKind::valid_handle, ReleaseDecision::released, {"U A", "U T"});
    expect_judgement(ReleaseKind::valid_handle, ReleaseDecision::not_held, {"F A", "F T"});
    expect_judgement(ReleaseKind::delayed, ReleaseDecision::released, {"F A", "F T"});
    expect_judgement(ReleaseKind::bare_token, ReleaseDecision::released, {"U A", "F A"});
    expect_judgement(ReleaseKind::bare_token, ReleaseDecision::not_held, {"U T", "F T"});
}

TEST(ReleaseJudge, a_bare_token_was_released_where_a_reply_has_shown_its_deletion) {
    expect_judgement(ReleaseKind::bare_token, ReleaseDecision::released, {"DFF TDF"});
    for (const NodeVote of_undo : {NodeVote::granted, NodeVote::absent, NodeVote::refused}) {
        const NodeSet node = NodeSet::only(0);
        ReleaseJudge judge;
        judge.begin(ReleaseKind::bare_token, 1, node, node, Instant{});
        judge.on_reply(0, {NodeVote::unknown});
        ASSERT_TRUE(judge.share_verdict());
        const ReleaseHistory history = judge.history();
        history.verdict->on_reply(0, of_undo, Instant{}, /*quarantined=*/false);
        judge.repeat(history, 1, node);
        judge.on_reply(0, {NodeVote::refused});
        EXPECT_EQ(judge.decide() == ReleaseDecision::released, of_undo == NodeVote::granted);
    }
}

TEST(ReleaseJudge, a_key_must_be_there_while_its_delay_lasts) {
    ReleaseJudge judge;
    judge.repeat({ReleaseKind::delayed}, 1, NodeSet::only(0));
    EXPECT_EQ(judge.on_reply(0, {NodeVote::absent}, /*delay_lasts=*/true), NodeVote::absent);
    EXPECT_EQ(judge.decide(), ReleaseDecision::not_held);
}

TEST(ReleaseJudge, a_free_lock_waits_only_for_a_node_that_can_show_a_loss) {
    ReleaseJudge judge;
    judge.begin(ReleaseKind::valid_handle, 3, NodeSet::first(2), NodeSet::first(2), Instant::max());
    EXPECT_FALSE(judge.awaits_only_a_loss());
    judge.on_reply(0, {NodeVote::granted});
    EXPECT_TRUE(judge.awaits_only_a_loss());
    EXPECT_EQ(judge.decide(/*hopeless=*/NodeSet::only(1)), ReleaseDecision::released);
}

TEST(ReleaseJudge, a_late_reply_counts_through_the_shared_verdict) {
    const NodeSet node = NodeSet::only(0);
    ReleaseJudge judge;
    judge.begin(ReleaseKind::valid_handle, 1, node, node, Instant::max());
    judge.on_reply(0, {NodeVote::failed});
    ASSERT_TRUE(judge.share_verdict());
    EXPECT_FALSE(judge.share_verdict());
    judge.history().verdict->on_reply(0, NodeVote::granted, {}, /*quarantined=*/false);
    EXPECT_EQ(judge.decide(), ReleaseDecision::released);
    EXPECT_EQ(judge.votes().yes, node);
    EXPECT_EQ(judge.round_votes().failed, node);
}

}  // namespace
}  // namespace quorumlock::protocol
