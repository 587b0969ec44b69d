// A release while others are in the queue: the next waiter asks in the same write. Rule W5.
#include <gtest/gtest.h>

#include <optional>
#include <stop_token>

#include "tests/support/waiters.h"

namespace quorumlock::testing {
namespace {

using Mode = ScriptedNode::Mode;

/// A lock of this service, and several waiters.
class service_handoff : public ::testing::Test {
  protected:
    void begin(int behind, bool fences = false) {
        waiters.emplace(3, ServiceOptions{}, fences);
        waiters->open(true);
        waiters->wait();
        lock.emplace(waiters->all[0].get().value());
        waiters->all.clear();
        waiters->wait_many(behind);
        waiters->forget_log();
    }
    Result<void> release() { return waiters->world.after(Nanos{0}, lock->release()); }
    /// Releases the lock. Returns how many nodes are asked for the next waiter before any has
    /// answered. Then they answer.
    std::size_t nodes_asked_after_release() {
        for (auto* one : waiters->world.nodes) one->next = {Mode::normal, Mode::hang};
        waiters->forget_log();
        EXPECT_TRUE(release());
        waiters->world.env.advance(1ms);
        const std::size_t asked = waiters->asked();
        for (auto* one : waiters->world.nodes) one->wake();
        waiters->world.env.run();
        return asked;
    }
    /// The next waiter has got the lock, and holds it now.
    void take() {
        ASSERT_TRUE(waiters->all.front().done());
        auto taken = waiters->all.front().get();
        ASSERT_TRUE(taken) << taken.error().message();
        lock.emplace(std::move(taken).value());
        waiters->all.pop_front();
    }
    /// The number of keys with this token.
    int keys_of(const std::string& token) const {
        int count = 0;
        for (const auto* node : waiters->world.nodes) {
            const auto key = node->keys.find("r");
            if (key != node->keys.end() && key->second.token == token) ++count;
        }
        return count;
    }
    void set_all(Mode mode) { waiters->world.set_all(mode); }
    ScriptedNode& node(std::size_t i) { return *waiters->world.nodes[i]; }

    std::optional<Waiters> waiters;
    std::optional<Lock> lock;
};

TEST_F(service_handoff, is_a_release_and_an_acquire_in_one_turn_of_the_loop) {
    begin(1, true);
    const std::string token(lock->token());
    const std::int64_t fence = lock->fence();
    EXPECT_TRUE(release());
    take();
    EXPECT_NE(lock->token(), token);
    EXPECT_GT(lock->fence(), fence);
    EXPECT_EQ(lock->votes(), 3);
    EXPECT_EQ(lock->remaining(), 10s - 102ms) << "no time has passed";
    for (const auto* one : waiters->world.nodes) {
        EXPECT_EQ(one->log, (std::vector<std::string>{"release", "acquire"}));
    }
}

TEST_F(service_handoff, follows_the_order_of_the_queue) {
    begin(3);
    for (int i = 0; i < 3; ++i) {
        EXPECT_TRUE(release());
        waiters->world.env.advance(15ms);
        EXPECT_EQ(waiters->done(), "0");
        take();
    }
}

TEST_F(service_handoff, leaves_a_gap_after_100_ms) {
    begin(20);
    for (int turn = 0; turn < 2; ++turn) {
        int in_a_row = 0;
        for (; in_a_row < 9 && nodes_asked_after_release() == 3; ++in_a_row) {
            take();
            waiters->world.env.advance(19ms);
        }
        ASSERT_EQ(in_a_row, 5);
        waiters->world.env.advance(15ms);
        for (auto* one : waiters->world.nodes) one->wake();
        waiters->world.env.run();
        take();
    }
}

TEST_F(service_handoff, a_caller_that_returns_at_once_leaves_gaps_too) {
    begin(0);
    int gaps = 0;
    for (int turn = 0; turn < 200; ++turn) {
        waiters->world.env.advance(50ms);
        ASSERT_TRUE(release());
        set_all(Mode::hang);
        waiters->forget_log();
        waiters->wait();
        if (waiters->asked() == 0) {
            ++gaps;
            waiters->world.env.advance(4ms);
        }
        waiters->world.env.advance(1ms);
        for (auto* one : waiters->world.nodes) one->wake();
        waiters->world.env.run();
        take();
    }
    EXPECT_NEAR(gaps, 50, 30);
}

TEST_F(service_handoff, also_follows_a_lock_whose_handle_was_dropped) {
    begin(1);
    lock.reset();
    waiters->world.env.run();
    take();
    EXPECT_EQ(waiters->world.holding("r"), 3);
}

TEST_F(service_handoff, does_not_follow_a_detached_lock) {
    begin(1);
    lock->detach();
    lock.reset();
    waiters->world.env.advance(1s);
    EXPECT_EQ(waiters->done(), "");
    waiters->world.env.advance(9s + 1ms);
    EXPECT_EQ(waiters->done(), "0");
}

TEST_F(service_handoff, that_misses_the_quorum_leaves_no_key_and_the_waiter_waits_on) {
    begin(1);
    const std::string from(lock->token());
    node(0).next = node(1).next = {Mode::normal, Mode::fail};
    EXPECT_TRUE(release());
    EXPECT_EQ(waiters->world.holding("r"), 0);
    EXPECT_EQ(waiters->done(), "");
    waiters->world.env.advance(15ms);
    take();
    EXPECT_EQ(waiters->world.holding("r"), 3);
    EXPECT_EQ(keys_of(from), 0);
}

TEST_F(service_handoff, does_not_change_what_the_release_returns) {
    begin(1);
    for (std::size_t i : {0U, 1U}) node(i).forget("r");
    const auto released = release();
    ASSERT_FALSE(released);
    EXPECT_EQ(released.error().code(), Errc::not_held);
    take();
    EXPECT_EQ(lock->votes(), 3);
}

TEST_F(service_handoff, takes_nothing_from_another_holder) {
    begin(1);
    waiters->hold_elsewhere();
    const auto released = release();
    ASSERT_FALSE(released);
    EXPECT_EQ(released.error().code(), Errc::not_held);
    EXPECT_EQ(waiters->done(), "");
    EXPECT_EQ(keys_of("foreign"), 3);
}

TEST_F(service_handoff, to_a_waiter_that_is_cancelled_leaves_no_key) {
    for (const Mode mode : {Mode::apply_and_hang, Mode::hang}) {
        begin(0);
        std::stop_source stop;
        waiters->wait(10min, stop.get_token());
        set_all(mode);
        auto operation = lock->release();
        waiters->world.env.run();
        set_all(Mode::normal);
        stop.request_stop();
        waiters->world.env.run();
        EXPECT_EQ(waiters->done(), "0");
        EXPECT_EQ(waiters->all[0].get().error().code(), Errc::cancelled);
        waiters->world.env.advance(1s);
        EXPECT_TRUE(operation.done());
        lock.reset();
        waiters->world.env.run();
        waiters->all.clear();
    }
}

TEST_F(service_handoff, to_a_waiter_that_is_cancelled_lets_the_next_one_ask) {
    begin(0);
    std::stop_source stop;
    waiters->wait(10min, stop.get_token());
    waiters->wait();
    for (int i = 0; i < 3; ++i) {
        node(static_cast<std::size_t>(i)).next = {Mode::normal, Mode::apply_and_hang};
    }
    EXPECT_TRUE(release());
    stop.request_stop();
    waiters->world.env.advance(15ms);
    EXPECT_EQ(waiters->done(), "0 1");
    EXPECT_TRUE(waiters->all[1].get());
}

TEST_F(service_handoff, under_way_when_the_service_closes_leaves_nothing) {
    begin(2);
    for (int i = 0; i < 3; ++i) {
        node(static_cast<std::size_t>(i)).next = {Mode::normal, Mode::apply_and_hang};
    }
    EXPECT_TRUE(release());
    auto closing = waiters->world.locks->close();
    waiters->world.env.advance(1s);
    ASSERT_TRUE(closing.done());
    EXPECT_EQ(waiters->done(), "0 1");
    for (auto& one : waiters->all) EXPECT_EQ(one.get().error().code(), Errc::closed);
    EXPECT_EQ(waiters->world.holding("r"), 0);
}

// ---- with a node that is down: no undos may accumulate ----

TEST_F(service_handoff, beside_a_dead_node_undoes_nothing_there) {
    begin(0);
    EXPECT_TRUE(release());
    node(2).mode = Mode::fail;
    waiters->hold_elsewhere(100ms);
    waiters->wait_many(8);
    waiters->world.env.advance(101ms);
    waiters->forget_log();
    for (int i = 0; i < 8; ++i) {
        take();
        EXPECT_TRUE(release());
        waiters->world.env.advance(15ms);
    }
    EXPECT_EQ(node(2).count("undo"), 0U);
    EXPECT_EQ(node(2).count("release"), 0U);
}

}  // namespace
}  // namespace quorumlock::testing
