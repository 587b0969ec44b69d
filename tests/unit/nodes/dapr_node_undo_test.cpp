// What a Dapr node undoes, in which order and how often. The sidecar's replies may be false.
#include "tests/unit/nodes/dapr_node_fixture.h"

namespace quorumlock::nodes {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

constexpr auto kTimeout =
    R"({"errorCode":"ERR_UNLOCK","message":"failed to release lock: i/o timeout"})";

TEST_F(DaprNodeTest, an_undo_of_a_granted_lock_is_one_unlock) {
    open();
    acquire('a', 1);
    answer("lock", 200, kGranted);
    take_seen();
    undo('a');
    EXPECT_THAT(take_seen(), ElementsAre(unlock('a')));
    EXPECT_EQ(node->pending_undos(), 1U);
    answer_status(0);
    EXPECT_EQ(node->pending_undos(), 0U);
    env.advance(s(60));
    EXPECT_THAT(take_seen(), IsEmpty());
}

// Rule D4: the sidecar's Redis client has repeated a SET whose first reply was lost.
TEST_F(DaprNodeTest, a_refusal_is_undone_like_an_unknown_but_only_until_it_is_answered) {
    open();
    acquire('a', 1, s(10));
    take_seen();
    answer("lock", 200, kRefused);
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::refused, -1}));
    EXPECT_THAT(take_seen(), ElementsAre(unlock('a')));
    EXPECT_EQ(node->pending_undos(), 1U);
    answer_status(2);
    EXPECT_EQ(node->pending_undos(), 0U);
    env.advance(ms(999));
    EXPECT_THAT(take_seen(), IsEmpty());
    env.advance(ms(1));
    EXPECT_THAT(take_seen(), ElementsAre(unlock('a')));
    answer_status(1);
    env.advance(ms(8999));
    EXPECT_THAT(take_seen(), IsEmpty());
    env.advance(ms(1));
    EXPECT_THAT(take_seen(), ElementsAre(unlock('a')));
    answer_status(1);
    env.advance(s(600));
    EXPECT_THAT(take_seen(), IsEmpty());
}

TEST_F(DaprNodeTest, an_unknown_is_undone_at_once_after_1_s_and_after_its_ttl) {
    open();
    acquire('a', 1, ms(9500));
    answer("lock", 500, kTimeout);
    take_seen();
    undo('a', ms(9500));
    EXPECT_THAT(take_seen(), ElementsAre(unlock('a')));
    answer("unlock", 500, kTimeout);
    // Nothing is known about the store, so it is asked until it replies, however long that takes.
    for (int i = 0; i < 100; ++i) {
        env.advance(s(10));
        EXPECT_EQ(open_requests("unlock"), 1U);
        EXPECT_EQ(node->pending_undos(), 1U);
        answer("unlock", 500, kTimeout);
    }
    env.advance(s(10));
    take_seen();
    answer_status(1);
    EXPECT_EQ(node->pending_undos(), 1U) << "what is queued there may still come";
    env.advance(s(1));
    EXPECT_THAT(take_seen(), ElementsAre(unlock('a')));
    answer_status(0);
    env.advance(s(9));
    EXPECT_THAT(take_seen(), ElementsAre(unlock('a')));
    answer_status(1);
    EXPECT_EQ(node->pending_undos(), 0U);
}

TEST_F(DaprNodeTest, an_acquire_given_up_as_unresponsive_is_dropped_and_undone_as_unknown) {
    open();
    const Ticket ticket = acquire('a', 1);
    give_up(ticket, true);
    EXPECT_EQ(open_requests("lock"), 0U);
    EXPECT_FALSE(node->ready());
    take_seen();
    undo('a');
    env.advance(ms(100));
    EXPECT_THAT(take_seen(),
                ElementsAre("GET /v1.0/healthz/outbound", "GET /v1.0/metadata", unlock('a')));
    answer_status(0);
    EXPECT_TRUE(node->ready());
    EXPECT_EQ(node->pending_undos(), 1U);
    EXPECT_THAT(take_heard(), IsEmpty());
}

// The result of the acquire decides what has to be undone, and it is under way.
TEST_F(DaprNodeTest, the_undo_of_an_acquire_under_way_waits_for_its_answer) {
    open();
    for (const char* said : {kGranted, kRefused}) {
        const Ticket ticket = acquire('a', 1);
        undo('a');
        give_up(ticket, false);
        EXPECT_EQ(node->pending_undos(), 1U);
        EXPECT_EQ(open_requests("unlock"), 0U);
        answer("lock", 200, said);
        EXPECT_EQ(open_requests("unlock"), 1U);
        answer_status(0);
        EXPECT_EQ(node->pending_undos(), 0U);
        EXPECT_THAT(take_heard(), IsEmpty());
    }
    const Ticket ticket = acquire('b', 1);
    undo('b');
    give_up(ticket, false);
    answer("lock", 400, R"({"errorCode":"ERR_LOCK_STORE_NOT_FOUND","message":"no"})");
    EXPECT_EQ(node->pending_undos(), 0U);
    EXPECT_EQ(open_requests("unlock"), 0U);
}

// Rule D4: two requests use two connections, so the later one could overtake the earlier one.
TEST_F(DaprNodeTest, an_acquire_waits_for_the_undo_of_the_same_resource) {
    open();
    undo('a');
    acquire('b', 1);
    ask(Step::acquire, 'c', 2, s(10), "other");
    EXPECT_EQ(open_requests("lock"), 1U) << "only the other resource's";
    EXPECT_EQ(asked("lock").body.find("\"r\""), std::string::npos);
    answer("lock", 200, kGranted);
    take_seen();
    answer_status(0);
    EXPECT_THAT(take_seen(), ElementsAre(lock('b', 10)));
    answer("lock", 200, kGranted);
    EXPECT_THAT(take_heard(),
                ElementsAre(Heard{2, NodeVote::granted}, Heard{1, NodeVote::granted}));
}

// If a quorum has granted the lock, it may be released before the slowest node has replied.
TEST_F(DaprNodeTest, a_release_goes_out_after_its_own_acquire) {
    open();
    give_up(acquire('a', 1), false);
    ask(Step::release, 'a', 2);
    EXPECT_EQ(open_requests("unlock"), 0U);
    EXPECT_EQ(node->pending_undos(), 1U);
    answer("lock", 200, kGranted);
    answer_status(0);
    EXPECT_THAT(take_heard(), ElementsAre(Heard{2, NodeVote::granted}));
    give_up(acquire('b', 3), false);
    ask(Step::release, 'b', 4);
    answer("lock", 400, R"({"errorCode":"ERR_LOCK_STORE_NOT_FOUND","message":"no"})");
    EXPECT_THAT(take_heard(), ElementsAre(Heard{4, NodeVote::absent}));
    EXPECT_EQ(node->pending_undos(), 0U);
}

TEST_F(DaprNodeTest, of_two_releases_after_an_acquire_both_are_answered) {
    open();
    acquire('a', 1);
    ask(Step::release, 'a', 2);
    ask(Step::release, 'a', 3);
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{2, NodeVote::unknown, 0, CauseClass::busy}));
    answer("lock", 200, R"({"success":true})");
    answer_status(0);
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{1, NodeVote::granted}, Heard{3, NodeVote::granted}));
}

TEST_F(DaprNodeTest, an_acquire_waits_for_one_under_way_that_will_be_undone) {
    open();
    const Ticket first = acquire('a', 1);
    undo('a');
    give_up(first, false);
    acquire('b', 2);
    EXPECT_EQ(open_requests("lock"), 1U);
    take_seen();
    answer("lock", 200, kGranted);
    EXPECT_THAT(take_seen(), ElementsAre(unlock('a')));
    answer_status(0);
    EXPECT_THAT(take_seen(), ElementsAre(lock('b', 10)));
}

TEST_F(DaprNodeTest, an_acquire_given_up_while_it_waits_for_an_undo_was_never_sent) {
    open();
    undo('a');
    const Ticket ticket = acquire('b', 1);
    give_up(ticket, true);
    undo('b');
    answer_status(0);
    EXPECT_EQ(times("lock"), 0U);
    EXPECT_EQ(node->pending_undos(), 0U);
    EXPECT_TRUE(node->ready());
}

TEST_F(DaprNodeTest, an_acquire_undone_while_it_waits_for_an_undo_is_answered) {
    open();
    give_up(acquire('a', 1), false);
    undo('a');
    acquire('b', 2);  // after the undo of a
    undo('b');
    answer("lock", 200, kGranted);
    answer_status(0);
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{2, NodeVote::failed, 0, CauseClass::busy}));
    EXPECT_EQ(times("lock"), 1U);
}

TEST_F(DaprNodeTest, undos_survive_the_sidecar_and_go_out_when_it_is_back) {
    open();
    acquire('a', 1);
    answer("lock", 200, kGranted);
    sidecar_is_gone = true;
    undo('a');
    EXPECT_FALSE(node->ready());
    EXPECT_EQ(node->pending_undos(), 1U);
    env.advance(s(5));
    EXPECT_EQ(node->pending_undos(), 1U);
    sidecar_is_gone = false;
    take_seen();
    env.advance(s(5));
    ASSERT_TRUE(node->ready());
    EXPECT_EQ(take_seen().back(), unlock('a'));
    answer_status(0);
    EXPECT_EQ(node->pending_undos(), 0U);
}

TEST_F(DaprNodeTest, an_undo_ends_with_its_lease) {
    open();
    acquire('a', 1);
    answer("lock", 200, kGranted);
    sidecar_is_gone = true;
    undo('a', s(10));
    // The lease of 10 s, plus a sixteenth and a second for the server's clock.
    env.advance(ms(11'624));
    EXPECT_EQ(node->pending_undos(), 1U);
    env.advance(ms(1));
    EXPECT_EQ(node->pending_undos(), 0U);
}

TEST_F(DaprNodeTest, a_release_while_the_sidecar_is_away_fails_and_is_done_later) {
    open();
    acquire('a', 1);
    answer("lock", 200, kGranted);
    take_heard();
    sidecar_is_gone = true;
    acquire('z', 2);
    take_heard();
    ask(Step::release, 'a', 3);
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{3, NodeVote::failed, 0, CauseClass::unreachable}));
    EXPECT_EQ(node->pending_undos(), 1U);
    sidecar_is_gone = false;
    env.advance(s(5));
    EXPECT_EQ(open_requests("unlock"), 1U);
    answer_status(0);
    EXPECT_EQ(node->pending_undos(), 0U);
    EXPECT_THAT(take_heard(), IsEmpty());
}

TEST_F(DaprNodeTest, a_release_that_fails_is_answered_and_still_pending) {
    open();
    acquire('a', 1);
    answer("lock", 200, kGranted);
    take_heard();
    ask(Step::release, 'a', 2);
    answer("unlock", 500, kTimeout);
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{2, NodeVote::unknown, 0, CauseClass::unreachable}));
    EXPECT_EQ(node->pending_undos(), 1U);
    env.advance(s(1));
    answer_status(0);
    EXPECT_EQ(node->pending_undos(), 0U);
}

// While the store is unresponsive, only one undo at a time is sent. The others follow when it
// replies.
TEST_F(DaprNodeTest, one_undo_finds_out_for_all_whether_the_store_is_back) {
    open();
    for (char who = 'a'; who < 'e'; ++who) {
        acquire(who, 1);
        answer("lock", 200, kGranted);
    }
    for (char who = 'a'; who < 'e'; ++who) undo(who);
    EXPECT_EQ(open_requests("unlock"), 4U);
    for (int i = 0; i < 4; ++i) answer("unlock", 500, kTimeout);
    env.advance(s(1));
    EXPECT_EQ(open_requests("unlock"), 1U);
    answer_status(0);
    env.advance(s(1));
    EXPECT_EQ(open_requests("unlock"), 3U);
    for (int i = 0; i < 3; ++i) answer_status(0);
    EXPECT_EQ(node->pending_undos(), 0U);
}

TEST_F(DaprNodeTest, a_key_that_is_not_a_lock_is_not_undone_for_ever) {
    open();
    acquire('a', 1, s(2));
    answer("lock", 200, kRefused);
    constexpr auto kWrongType =
        R"({"errorCode":"ERR_UNLOCK","message":"failed to release lock: WRONGTYPE Operation"})";
    for (int i = 0; i < 3; ++i) {
        answer("unlock", 500, kWrongType);
        EXPECT_TRUE(node->ready()) << "the store answers";
        env.advance(s(1));
    }
    EXPECT_EQ(open_requests("unlock"), 0U);
    EXPECT_EQ(times("unlock"), 3U);
}

TEST_F(DaprNodeTest, refusals_without_end_do_not_pile_up) {
    open();
    for (int i = 0; i < 100; ++i) {
        acquire('a', 1, s(60));
        answer("lock", 200, kRefused);
        while (open_requests("unlock") > 0) answer_status(2);
    }
    EXPECT_EQ(times("unlock"), 40U) << "ten times max_backlog";
    EXPECT_EQ(node->pending_undos(), 0U);
}

TEST_F(DaprNodeTest, the_reply_to_an_acquire_that_was_given_up_is_measured) {
    open();
    give_up(acquire('a', 1), false);
    env.advance(s(1));
    answer("lock", 200, R"({"success":true})");
    EXPECT_EQ(late_trips, std::vector<Nanos>{s(1)});
}

}  // namespace
}  // namespace quorumlock::nodes
