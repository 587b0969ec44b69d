// Servers that may just have been promoted. Rule G10.
#include <gtest/gtest.h>

#include "lib/protocol/acquire.h"
#include "lib/protocol/key_states.h"
#include "lib/protocol/quarantine.h"
#include "lib/protocol/split.h"
#include "tests/unit/protocol/sequences.h"

namespace quorumlock::protocol {
namespace {

using namespace std::chrono_literals;

AcquireRound round_with(int nodes, NodeSet doubted, Sequence sequence, bool fenced = false) {
    AcquireRound round;
    round.begin(nodes, kStart, {.ttl = 1s, .drift_ppm = 0, .min_validity = 0ns}, fenced);
    for (const Event& event : sequence) {
        if (doubted.has(event.node)) round.doubt(event.node);
        round.on_vote(event.node, event.to, kStart + 1ms, /*counter=*/7 + event.node);
    }
    return round;
}

TEST(Doubts, a_doubted_grant_counts_unless_an_undoubted_server_refuses) {
    for (int nodes = 2; nodes <= 5; ++nodes) {
        for (int count = 1; count <= nodes; ++count) {
            const NodeSet doubted = NodeSet::first(count);
            each_sequence(NodeSet::first(nodes), [&](Sequence sequence) {
                AcquireRound round = round_with(nodes, doubted, sequence);
                const Votes votes = round.votes();
                const bool sure = votes.yes.minus(doubted).size() >= quorum(nodes);
                const bool majority = votes.yes.size() >= quorum(nodes);
                const NodeSet objections = votes.no.minus(doubted);
                const bool wins = sure || (majority && objections.empty());
                ASSERT_EQ(round.decision() == AcquireDecision::acquired,
                          sure || (wins && votes.open.empty()))
                    << describe(sequence);

                AcquireRound hurried = round;
                ASSERT_EQ(hurried.on_cut_short(kStart + 2ms) == AcquireDecision::acquired,
                          round.decision() == AcquireDecision::acquired)
                    << describe(sequence);

                ASSERT_NE(round.on_time_limit(kStart + 50ms), AcquireDecision::open);
                ASSERT_EQ(round.decision() == AcquireDecision::acquired, wins)
                    << describe(sequence);
                ASSERT_EQ(round.vetoes(), majority && !sure ? objections : NodeSet{})
                    << describe(sequence);
            });
        }
    }
}

TEST(Doubts, a_refusal_counts_while_counters_are_raised) {
    const Event grants[] = {{0, NodeVote::granted}, {1, NodeVote::granted}};
    AcquireRound round = round_with(3, NodeSet::only(0), grants, /*fenced=*/true);
    ASSERT_EQ(round.to_raise(), NodeSet::only(0));
    round.on_raise_asked(0);
    AcquireRound raised = round;
    EXPECT_EQ(raised.on_raise(0, true, kStart + 2ms), AcquireDecision::open);
    for (AcquireRound* const each : {&round, &raised}) {
        EXPECT_EQ(each->on_vote(2, NodeVote::refused, kStart + 3ms), AcquireDecision::contended);
        EXPECT_EQ(each->vetoes(), NodeSet::only(2));
    }
}

TEST(Doubts, last_as_long_as_a_quarantine_and_are_none) {
    Quarantines quarantines(RestartGuard::automatic, 60s, 3);
    const Instant promoted = kStart - 10s;
    const nodes::ServerIdentity server{
        .run_id = "a", .started = kStart - 2h, .promoted_at = promoted};
    EXPECT_LE(quarantines.on_handshake(1, server, kStart).quarantined_until, kStart);
    EXPECT_EQ(quarantines.met_doubted(), NodeSet::only(1));
    EXPECT_TRUE(quarantines.doubts(promoted, promoted + 75s - 1ns));
    EXPECT_FALSE(quarantines.doubts(promoted, promoted + 75s));
    EXPECT_FALSE(quarantines.doubts(std::nullopt, kStart));

    // Rule G4: another server's record shows that longer locks were in use.
    const nodes::RecordEntry longer[] = {{"quarantine-ms 600000", promoted - 1s, kStart + 15min}};
    quarantines.record().merge(longer, kStart);
    EXPECT_TRUE(quarantines.doubts(promoted, promoted + 615s - 1ns));
    EXPECT_FALSE(quarantines.doubts(promoted, promoted + 615s));
}

// The rival that has the one key may be slow to undo it.
TEST(Doubts, a_vetoed_try_asks_again_for_one_time_limit) {
    Tally tally{3, Votes::begin(3)};
    tally.votes.move(0, NodeVote::granted);
    tally.votes.move(1, NodeVote::granted);
    tally.votes.move(2, NodeVote::refused);
    tally.parties[2] = 77;
    tally.vetoes = NodeSet::only(2);
    EXPECT_EQ(tally.standing(), Standing::unsure);
    Settlement settlement;
    const Settlement::Pace pace{.round_trip = 1ms, .time_limit = 500ms};
    EXPECT_TRUE(settlement.next(tally, pace, kStart));
    EXPECT_TRUE(settlement.next(tally, pace, kStart + 499ms));
    EXPECT_FALSE(settlement.next(tally, pace, kStart + 500ms));
}

TEST(Doubts, a_vetoed_waiter_sleeps_until_that_key_changes_or_for_100_ms) {
    KeyStates keys;
    keys.begin(3, 1);
    keys.on_asked(0, 1);
    const NodeSet granted = NodeSet::first(2), third = NodeSet::only(2);
    keys.on_refused(1, {.refused = true, .granted = granted, .taken = third, .vetoes = third},
                    kStart, 0);
    keys.on_notified(0, granted, kStart, 0);  // By its own undo.
    const KeyStates::Count count = keys.refresh(0, kStart);
    EXPECT_EQ(count.promising() + count.unwatched, 0);
    EXPECT_LE(count.due, kStart + 100ms);
    keys.on_notified(0, third, kStart, 0);
    EXPECT_EQ(keys[0].state, KeyStates::State::woken);
}

TEST(Doubts, a_vetoed_waiter_sleeps_although_its_first_node_was_still_raising_its_counter) {
    KeyStates keys;
    keys.begin(3, 1);
    const NodeSet first = NodeSet::only(0), second = NodeSet::only(1), third = NodeSet::only(2);
    keys.on_asked(0, 1, /*first=*/0);
    keys.on_refused(1, {.refused = true, .granted = second, .taken = third, .vetoes = third},
                    kStart, 0);
    keys.on_notified(0, first | second, kStart, 0);  // By its own undo.
    EXPECT_EQ(keys[0].state, KeyStates::State::taken);
    keys.on_notified(0, third, kStart, 0);
    EXPECT_EQ(keys[0].state, KeyStates::State::woken);
}

}  // namespace
}  // namespace quorumlock::protocol
