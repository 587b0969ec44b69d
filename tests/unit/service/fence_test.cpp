// The fencing numbers that the service returns. Rules F1, F2 and F4.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <quorumlock/handover.h>

#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

using ::testing::ElementsAre;
using Mode = ScriptedNode::Mode;

class ServiceFence : public ::testing::Test {
  protected:
    /// Opens a service with nodes whose counters have these values.
    void open(std::initializer_list<std::int64_t> counters) {
        world.emplace(static_cast<int>(counters.size()), ServiceOptions{}, true);
        std::size_t i = 0;
        for (const std::int64_t counter : counters) world->nodes[i++]->counters["r"] = counter;
        world->open();
    }
    ScriptedNode& node(std::size_t i) { return *world->nodes[i]; }
    std::optional<ServiceWorld> world;
};

TEST_F(ServiceFence, is_won_in_one_round_trip_where_a_quorum_agrees) {
    open({6, 6, 6});
    auto lock = world->try_acquire("r");
    ASSERT_TRUE(lock);
    EXPECT_EQ(lock->fence(), 7u);
    for (const auto* n : world->nodes) EXPECT_THAT(n->log, ElementsAre("acquire"));
    ASSERT_TRUE(world->after(0s, lock->release()));
    EXPECT_EQ(world->try_acquire("r")->fence(), 8u);
}

TEST_F(ServiceFence, raises_to_the_largest_and_waits_for_it) {
    open({4, 9, 6});
    node(1).mode = node(2).mode = Mode::hang;
    auto pending = world->locks->try_acquire("r", {.ttl = 1s});
    world->env.run();
    node(0).mode = Mode::hang;  // after its grant
    node(1).wake();
    world->env.run();
    ASSERT_FALSE(pending.done()) << "a quorum has granted, but only one node has the number";
    node(0).wake();
    node(2).wake();
    world->env.run();
    auto lock = pending.get();
    ASSERT_TRUE(lock) << lock.error().message();
    EXPECT_EQ(lock->fence(), 10u);
    EXPECT_EQ(node(0).counters["r"], 10);
    EXPECT_EQ(node(2).counters["r"], 10);
    EXPECT_EQ(node(1).count("raise"), 0u);
}

TEST_F(ServiceFence, a_late_grant_is_raised_after_the_answer) {
    // Rule F4
    open({6, 6, 2});
    node(2).mode = Mode::hang;
    auto lock = world->try_acquire("r");
    ASSERT_TRUE(lock);
    EXPECT_EQ(lock->fence(), 7u);
    node(2).wake();
    world->env.run();
    EXPECT_EQ(node(2).counters["r"], 7);
    EXPECT_EQ(node(2).count("raise"), 1u);
    ASSERT_TRUE(world->after(0s, lock->release()));
    EXPECT_EQ(world->try_acquire("r")->fence(), 8u);
    EXPECT_EQ(node(2).count("raise"), 1u) << "one round trip again";
}

TEST_F(ServiceFence, a_renewed_lock_renews_its_counter_before_it_expires) {
    // Rule F8
    open({6, 6, 6});
    auto lock = world->after(0s, world->locks->try_acquire("r", {.ttl = 30s, .renew = true}));
    ASSERT_TRUE(lock);
    world->env.advance(25s);
    EXPECT_EQ(node(0).count("raise"), 0u);
    world->env.advance(30s);
    EXPECT_EQ(node(0).count("raise"), 1u) << "the counter may expire after a minute";
    world->env.advance(100s);
    EXPECT_EQ(node(0).count("raise"), 2u) << "and two minutes after a RAISE";
    EXPECT_EQ(node(0).counters["r"], 7);
}

TEST_F(ServiceFence, an_adopted_lock_writes_no_number_that_no_server_has) {
    open({6, 6, 6});
    auto lock = world->try_acquire("r", 30s);
    ASSERT_TRUE(lock);
    const std::string text = hand_over(*lock).value();
    for (int i = 0; i < 3; ++i) node(i).counters["r"] = 3;
    auto adopted = world->after(2s, adopt(*world->locks, text, {.renew = true}));
    ASSERT_TRUE(adopted) << adopted.error();
    world->env.advance(5min);
    EXPECT_TRUE(adopted->held());
    EXPECT_EQ(node(0).counters["r"], 3) << "a damaged text could name any number";
}

TEST_F(ServiceFence, an_adopted_lock_keeps_a_counter_that_a_server_has_confirmed) {
    open({6, 6, 6});
    Lock lock = world->try_acquire("r", 30s).value();
    node(0).counters["r"] = 3;
    lock = world->after(2s, adopt(*world->locks, hand_over(lock).value())).value();
    world->env.advance(1min);
    EXPECT_EQ(node(0).counters["r"], 7);
}

TEST_F(ServiceFence, an_unresponsive_raise_has_a_time_limit_of_its_own_and_is_undone) {
    open({4, 9, 6});
    node(2).mode = Mode::fail;
    node(0).mode = Mode::hang;
    auto pending = world->locks->try_acquire("r", {.ttl = 1s});  // node_timeout is 50 ms
    world->env.run();
    world->env.advance(40ms);
    node(0).wake();             // its grant is under way
    node(0).mode = Mode::hang;  // but the RAISE after it hangs
    world->env.run();
    EXPECT_EQ(node(0).count("raise"), 1u);
    world->env.advance(49ms);
    ASSERT_FALSE(pending.done());
    world->env.advance(1ms);
    ASSERT_TRUE(pending.done());
    const auto result = pending.get();
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code(), Errc::no_quorum);
    EXPECT_EQ(node(0).count("undo"), 1u);
    EXPECT_EQ(node(1).count("undo"), 1u);
}

TEST_F(ServiceFence, a_raise_that_fails_is_not_a_vote) {
    open({4, 9, 0});
    node(2).mode = Mode::fail;
    node(1).mode = Mode::hang;
    auto pending = world->locks->try_acquire("r", {.ttl = 1s});
    world->env.run();
    node(0).mode = Mode::fail;  // after its grant
    node(1).wake();
    world->env.run();
    ASSERT_TRUE(pending.done());
    const auto result = pending.get();
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code(), Errc::no_quorum);
    EXPECT_EQ(node(1).count("undo"), 1u);
}

TEST_F(ServiceFence, a_raise_that_is_asked_again_is_not_waited_for_without_end) {
    open({4, 9, 11});
    node(0).mode = node(2).mode = Mode::hang;
    auto pending = world->locks->try_acquire("r", {.ttl = 1s});
    world->env.run();
    node(0).wake();
    node(0).mode = Mode::hang;
    world->env.run();  // node 0 is asked to raise its counter to 10
    node(1).mode = Mode::fail;
    node(2).wake();
    world->env.run();  // node 1 is asked to raise it to 12, and fails
    node(0).wake();
    node(0).mode = Mode::hang;
    world->env.run();  // no node is open any more, so node 0 is asked again
    EXPECT_EQ(node(0).count("raise"), 2u);
    world->env.advance(50ms);
    ASSERT_TRUE(pending.done());
    EXPECT_EQ(pending.get().error().code(), Errc::no_quorum);
}

TEST_F(ServiceFence, a_key_that_is_lost_before_its_counter_is_raised_is_not_a_vote) {
    open({4, 9, 0});
    node(2).mode = Mode::fail;
    node(1).mode = Mode::hang;
    auto pending = world->locks->try_acquire("r", {.ttl = 1s});
    world->env.run();
    node(0).keys.clear();  // another client's FLUSHALL
    node(1).wake();
    world->env.run();
    const auto result = pending.get();
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code(), Errc::no_quorum);
    EXPECT_EQ(node(0).count("undo"), 1u);
    EXPECT_EQ(node(1).count("undo"), 1u);
    EXPECT_FALSE(node(1).holds("r"));
}

TEST_F(ServiceFence, is_left_out_when_it_is_not_wanted) {
    open({6, 6, 6});
    auto lock = world->after(0s, world->locks->try_acquire("r", {.ttl = 1s, .fence = false}));
    ASSERT_TRUE(lock);
    EXPECT_EQ(lock->fence(), 0u);
    EXPECT_EQ(node(0).counters["r"], 6);
}

TEST_F(ServiceFence, is_zero_where_a_node_keeps_no_counter) {
    world.emplace(3);
    world->open();
    auto lock = world->try_acquire("r");
    ASSERT_TRUE(lock);
    EXPECT_EQ(lock->fence(), 0u);
}

TEST_F(ServiceFence, nobody_may_lock_a_counter) {
    // Rule F6
    open({0});
    const auto result = world->try_acquire("quorumlock:fence:{r}");
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code(), Errc::invalid_argument);
    EXPECT_THAT(result.error().message(), ::testing::HasSubstr("quorumlock:fence:"));
}

// ---- repairing: rule H1 ----

class ServiceRepair : public ServiceFence {
  protected:
    void SetUp() override {
        open({5, 5, 5});
        auto result = world->try_acquire("r");
        ASSERT_TRUE(result);
        lock.emplace(std::move(*result));
    }
    Result<void> extend(Nanos ttl = 2s) { return world->after(0s, lock->extend(ttl)); }
    std::optional<Lock> lock;
};

TEST_F(ServiceRepair, an_extension_puts_a_lost_vote_back) {
    node(2).keys.clear();
    ASSERT_TRUE(extend());
    EXPECT_TRUE(node(2).holds("r"));
    EXPECT_EQ(node(2).keys["r"].token, lock->token());
    EXPECT_EQ(lock->votes(), 3);
    EXPECT_EQ(node(2).counters["r"], 6) << "the counter is not touched";
    node(0).keys.clear();
    ASSERT_TRUE(extend()) << "two of three are left";
    EXPECT_EQ(lock->votes(), 3);
    ASSERT_TRUE(world->after(0s, lock->release()));
    EXPECT_EQ(world->holding("r"), 0) << "what was repaired is released too";
}

TEST_F(ServiceRepair, what_is_put_back_lasts_as_long_as_the_validity) {
    node(2).keys.clear();
    ASSERT_TRUE(extend(100ms)) << "shorter than what is left";
    EXPECT_GE(node(2).keys["r"].until, lock->validity_end());
    EXPECT_LE(node(2).keys["r"].until, world->env.now() + 1s);
}

TEST_F(ServiceRepair, a_late_absence_is_repaired_too) {
    node(2).mode = Mode::hang;
    ASSERT_TRUE(extend());
    node(2).keys.clear();
    node(2).wake();
    world->env.run();
    EXPECT_EQ(node(2).count("heal"), 1u);
    EXPECT_EQ(lock->votes(), 3);
}

TEST_F(ServiceRepair, another_s_key_is_left_alone) {
    node(2).keys["r"] = {"another", world->env.now() + 1h};
    ASSERT_TRUE(extend());
    EXPECT_EQ(node(2).count("heal"), 0u);
    EXPECT_EQ(lock->votes(), 2);
}

TEST_F(ServiceRepair, a_repair_that_meets_the_locks_own_key_regains_the_vote) {
    world->env.advance(200ms);  // A new lock would find the key when it completes its votes.
    node(2).keys.clear();
    node(1).mode = Mode::hang;
    auto extending = lock->extend(30s);
    world->env.run();
    ASSERT_FALSE(node(2).holds("r"));
    node(2).keys["r"] = node(0).keys["r"];  // Another repair comes before the round is decided.
    node(1).wake();
    world->env.advance(1s);
    ASSERT_TRUE(extending.get());
    ASSERT_EQ(node(2).count("heal"), 1u);
    EXPECT_EQ(lock->votes(), 3);
    node(0).mode = Mode::fail;
    EXPECT_TRUE(extend());
}

TEST_F(ServiceRepair, a_repair_that_meets_a_strangers_key_costs_one_more_request) {
    ASSERT_TRUE(extend(30s));
    world->env.advance(1s);
    node(2).keys.clear();
    node(1).mode = Mode::hang;
    auto extending = lock->extend(30s);
    world->env.run();
    node(2).keys["r"] = {"another", world->env.now() + 1h};
    node(2).log.clear();
    node(1).wake();
    world->env.advance(8s);
    ASSERT_TRUE(extending.get());
    EXPECT_THAT(node(2).log, ElementsAre("heal", "extend"));
    EXPECT_EQ(lock->votes(), 2);
}

TEST_F(ServiceRepair, a_failed_extension_repairs_nothing) {
    node(1).mode = Mode::fail;
    node(2).keys.clear();
    EXPECT_FALSE(extend());
    world->env.advance(100ms);
    EXPECT_EQ(node(2).count("heal"), 0u);
    EXPECT_TRUE(lock->held()) << "nothing is thrown away";
}

TEST_F(ServiceRepair, a_lost_lock_is_never_repaired) {
    node(1).keys.clear();
    node(2).keys.clear();
    const auto result = extend();
    ASSERT_FALSE(result);
    EXPECT_EQ(result.error().code(), Errc::lost);
    world->env.run();
    EXPECT_EQ(node(1).count("heal") + node(2).count("heal"), 0u);
}

TEST_F(ServiceRepair, an_absence_heard_after_the_loss_is_not_repaired) {
    node(2).mode = Mode::hang;
    ASSERT_TRUE(extend(1s));
    world->env.advance(2s);
    EXPECT_FALSE(lock->held());
    node(2).keys.clear();
    node(2).wake();
    world->env.run();
    EXPECT_EQ(node(2).count("heal"), 0u);
}

TEST_F(ServiceRepair, a_repair_under_way_when_the_lock_is_released_is_undone_afterwards) {
    node(2).keys.clear();
    node(2).mode = Mode::hang;
    auto extending = lock->extend(2s);
    world->env.run();
    ASSERT_TRUE(extending.get());
    node(2).wake();
    node(2).mode = Mode::hang;
    world->env.run();
    ASSERT_TRUE(world->after(0s, lock->release()));
    EXPECT_EQ(node(2).count("release"), 1u);
    node(2).wake();
    world->env.run();
    EXPECT_EQ(world->holding("r"), 0);
}

TEST_F(ServiceRepair, renewal_repairs) {
    world->env.run();
    lock.reset();
    auto result = world->after(0s, world->locks->acquire("q", {.ttl = 1s, .renew = true}));
    ASSERT_TRUE(result);
    node(1).keys.erase("q");
    world->env.advance(400ms);
    EXPECT_TRUE(node(1).holds("q"));
    EXPECT_EQ(result->votes(), 3);
}

TEST_F(ServiceRepair, an_extension_by_bare_token_repairs_nothing) {
    node(2).keys.clear();
    ASSERT_TRUE(world->after(0s, world->locks->extend("r", lock->token(), 2s)));
    world->env.run();
    EXPECT_EQ(node(2).count("heal"), 0u);
}

}  // namespace
}  // namespace quorumlock::testing
