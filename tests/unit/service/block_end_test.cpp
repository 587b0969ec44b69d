// The end of a hold: the verdict of a block, and a release that is delayed.
#include <gtest/gtest.h>

#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

struct BlockEndTest : ::testing::Test {
    BlockEndTest() {
        world.open();
        lock = world.try_acquire("r", 10s).value();
    }
    std::string outcome(Operation<void> operation, Nanos time = Nanos{0}) {
        const Result<void> result = world.after(time, std::move(operation));
        return result ? "ok" : errc_name(result.error().code());
    }
    ServiceWorld world{3};
    Lock lock;
};

TEST_F(BlockEndTest, an_outage_at_the_release_is_not_a_loss) {
    world.set_all(ScriptedNode::Mode::fail);
    EXPECT_EQ(outcome(detail::end_block(lock)), "ok");
}

TEST_F(BlockEndTest, the_servers_may_know_of_a_loss_first) {
    world.scripted.forget("r");
    EXPECT_EQ(outcome(detail::end_block(lock)), "lost");
}

TEST_F(BlockEndTest, an_expired_lock_is_lost_although_its_release_succeeds) {
    world.env.skip(lock.remaining());
    EXPECT_EQ(outcome(detail::end_block(lock)), "lost");
}

using DelayedRelease = BlockEndTest;

TEST_F(DelayedRelease, shortens_the_lock_and_survives_the_service) {
    auto keeping = lock.release_after(2s);
    EXPECT_FALSE(lock.held());
    EXPECT_EQ(outcome(std::move(keeping)), "ok");
    lock = Lock();
    world.locks.reset();
    world.env.advance(2s - 1ms);
    EXPECT_EQ(world.holding("r"), 3);
    world.env.advance(1ms);
    EXPECT_EQ(world.holding("r"), 0);
}

TEST_F(DelayedRelease, lengthens_the_lock_and_lets_a_waiter_in_afterwards) {
    auto waiting = world.locks->acquire("r", {.ttl = 1min, .wait = 1h});
    EXPECT_EQ(outcome(lock.release_after(1min)), "ok");
    world.env.advance(1min - 1ms);
    EXPECT_FALSE(waiting.done());
    EXPECT_TRUE(world.after(1s, std::move(waiting)).has_value());
}

TEST_F(DelayedRelease, removes_the_holders_token_from_a_node_that_has_missed_it) {
    world.nodes[0]->next = {ScriptedNode::Mode::fail};
    EXPECT_EQ(outcome(lock.release_after(2s)), "ok");
    EXPECT_FALSE(world.nodes[0]->holds("r"));
    EXPECT_EQ(world.holding("r"), 2);
}

TEST_F(DelayedRelease, releases_nothing_without_a_quorum) {
    world.nodes[0]->mode = world.nodes[1]->mode = ScriptedNode::Mode::fail;
    EXPECT_EQ(outcome(lock.release_after(2s)), "no_quorum");
    lock = Lock();
    world.locks.reset();
    world.env.advance(1s);
    EXPECT_EQ(world.holding("r"), 3);
}

TEST_F(DelayedRelease, leaves_nothing_of_a_lock_that_was_gone) {
    world.nodes[1]->forget("r");
    world.nodes[2]->forget("r");
    EXPECT_EQ(outcome(lock.release_after(1h)), "not_held");
    EXPECT_EQ(world.holding("r"), 0);
}

TEST_F(DelayedRelease, releases_nothing_without_a_token) {
    world.env.random_fails = true;
    EXPECT_EQ(outcome(lock.release_after(2s)), "no_quorum");
    lock = Lock();
    world.env.advance(2s - 1ms);
    EXPECT_EQ(world.holding("r"), 3);
    world.env.advance(101ms);
    EXPECT_EQ(world.holding("r"), 0);
}

TEST_F(DelayedRelease, is_repeated_for_the_rest_of_the_delay_after_an_outage) {
    world.set_all(ScriptedNode::Mode::fail);
    EXPECT_EQ(outcome(lock.release_after(20s)), "no_quorum");
    lock = Lock();
    world.env.advance(600ms);
    world.set_all(ScriptedNode::Mode::normal);
    world.env.advance(19400ms - 1ms);
    EXPECT_EQ(world.holding("r"), 3);
    world.env.advance(1ms);
    EXPECT_EQ(world.holding("r"), 0);
}

TEST_F(DelayedRelease, becomes_a_release_if_the_outage_outlasts_the_delay) {
    world.nodes[0]->mode = ScriptedNode::Mode::fail;
    world.nodes[1]->mode = ScriptedNode::Mode::hang;
    EXPECT_EQ(outcome(lock.release_after(2s), 1s), "no_quorum");
    world.env.advance(900ms);
    EXPECT_EQ(world.holding("r"), 3);
    world.env.advance(200ms);
    EXPECT_EQ(world.holding("r"), 0);
}

TEST_F(DelayedRelease, closing_waits_for_the_end_of_a_short_outage) {
    world.set_all(ScriptedNode::Mode::fail);
    EXPECT_EQ(outcome(lock.release_after(2s)), "no_quorum");
    auto closing = world.locks->close();
    world.env.advance(600ms);
    world.set_all(ScriptedNode::Mode::normal);
    EXPECT_EQ(outcome(std::move(closing), 200ms), "ok");
    EXPECT_EQ(world.holding("r"), 3);
    world.env.advance(1200ms);
    EXPECT_EQ(world.holding("r"), 0);
}

TEST_F(DelayedRelease, closing_says_that_the_lock_stays_after_a_longer_outage) {
    world.set_all(ScriptedNode::Mode::fail);
    EXPECT_EQ(outcome(lock.release_after(5s)), "no_quorum");
    EXPECT_EQ(outcome(world.locks->close(), 2s), "timed_out");
}

TEST_F(DelayedRelease, is_finished_by_a_close_that_interrupts_its_round) {
    for (ScriptedNode* node : world.nodes) node->next = {ScriptedNode::Mode::hang};
    auto keeping = lock.release_after(2s);
    EXPECT_EQ(outcome(world.locks->close(), 200ms), "ok");
    EXPECT_EQ(world.holding("r"), 3);
    world.env.advance(2s);
    EXPECT_EQ(world.holding("r"), 0);
}

TEST_F(DelayedRelease, is_done_by_a_close_that_comes_before_its_round) {
    detail::Core::keep_for(lock, 2s);  // What release_after() does first.
    EXPECT_EQ(outcome(world.locks->close_now(), 200ms), "ok");
    EXPECT_EQ(world.holding("r"), 3);
    world.env.advance(2s);
    EXPECT_EQ(world.holding("r"), 0);
}

}  // namespace
}  // namespace quorumlock::testing
