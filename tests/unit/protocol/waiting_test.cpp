#include "lib/protocol/waiting.h"

#include <gtest/gtest.h>

#include <initializer_list>

namespace quorumlock::protocol {
namespace {

using namespace std::chrono_literals;

constexpr int kAll = -1;

NodeSet nodes(std::initializer_list<int> all) {
    NodeSet set;
    for (const int node : all) set.add(node);
    return set;
}

/// Three nodes. Times are relative to the start of the test.
class waiting : public ::testing::Test {
  protected:
    waiting() { plan.begin(3, 20ms, 80ms); }

    static Instant at(Nanos time) { return Instant(1000s + time); }
    Nanos due() const { return plan.when() - at(0ms); }

    /// All nodes were asked, and all of them refused.
    void refuse(Nanos time, NodeSet subscribed, std::optional<Nanos> remaining = std::nullopt) {
        plan.on_asked(kAll);
        plan.on_failed({.refused = true, .subscribed = subscribed, .remaining = remaining},
                       at(time), 0);
    }
    void refuse_first(int node, Nanos time) {
        plan.on_asked(node);
        plan.on_failed({.refused = true, .subscribed = NodeSet::only(node)}, at(time), 0);
    }
    void push(std::initializer_list<int> from, Nanos time, std::uint64_t random = 0) {
        plan.on_notified(nodes(from), at(time), random);
    }

    Waiting plan;
};

TEST_F(waiting, begins_by_asking_all_nodes_at_once) {
    EXPECT_LE(plan.when(), at(0ms));
    EXPECT_TRUE(plan.candidates().empty());
    EXPECT_FALSE(plan.asking());
}

TEST_F(waiting, asks_nothing_while_it_asks) {
    plan.on_asked(kAll);
    EXPECT_TRUE(plan.asking());
    EXPECT_EQ(plan.when(), Instant::max());
    push({0, 1}, 1ms);
    EXPECT_EQ(plan.when(), Instant::max());
}

// Rule W1: whichever quorum the holder has, one of the subscribed nodes has its key.
TEST_F(waiting, subscribed_by_enough_nodes_it_waits_for_the_end_of_the_lease) {
    refuse(0ms, nodes({0, 1}), 300ms);
    EXPECT_EQ(due(), 301ms);
    EXPECT_TRUE(plan.candidates().empty()) << "then all are asked";
}

TEST_F(waiting, subscribed_by_too_few_nodes_it_asks_again_after_a_pause) {
    refuse(0ms, nodes({0}), 300ms);
    EXPECT_EQ(due(), 10ms);
    refuse(10ms, {}, 3ms);
    EXPECT_EQ(due(), 14ms) << "the lease ends before a longer pause";
}

TEST_F(waiting, a_lease_whose_end_is_unknown_or_far_off_is_checked_every_10_s) {
    for (const std::optional<Nanos> left : {std::optional<Nanos>(), {1h}, {Nanos::max()}}) {
        refuse(0ms, nodes({0, 1, 2}), left);
        EXPECT_EQ(due(), 10s);
    }
    refuse(0ms, nodes({0, 1, 2}), -5ms);
    EXPECT_EQ(due(), 1ms);
}

TEST_F(waiting, without_a_quorum_of_answers_it_backs_off_and_ignores_notifications) {
    plan.begin(3, 0ms, 80ms);
    plan.on_asked(kAll);
    plan.on_failed({.no_quorum = true, .subscribed = nodes({0})}, at(0ms), 0);
    EXPECT_EQ(due(), 500us) << "never at once";
    push({0, 1, 2}, 100us);
    EXPECT_EQ(due(), 500us) << "it may be the undo of another waiter";
    EXPECT_TRUE(plan.candidates().empty());
}

// ---- notifications ----

TEST_F(waiting, wakes_when_a_quorum_may_be_free) {
    refuse(0ms, nodes({0, 1, 2}));
    push({0}, 50ms);
    EXPECT_EQ(due(), 100ms) << "one free node is not enough, so it asks again later";
    EXPECT_TRUE(plan.candidates().empty());
    push({2}, 51ms);
    EXPECT_EQ(due(), 51ms);
    EXPECT_EQ(plan.candidates(), nodes({0, 2})) << "node 1 still has a key";
    push({1}, 52ms);
    EXPECT_EQ(due(), 51ms);
    EXPECT_EQ(plan.candidates(), nodes({0, 1, 2}));
}

TEST_F(waiting, a_node_that_granted_the_lock_needs_no_notification) {
    plan.on_asked(kAll);
    plan.on_failed({.refused = true, .subscribed = nodes({0, 1}), .granted = nodes({2})}, at(0ms),
                   0);
    push({0}, 50ms);
    EXPECT_EQ(due(), 50ms);
    EXPECT_EQ(plan.candidates(), nodes({0, 2}));
}

TEST_F(waiting, a_notification_during_an_attempt_counts_once) {
    plan.on_asked(kAll);
    push({0, 1}, 1ms);
    plan.on_failed({.refused = true, .subscribed = nodes({0, 1, 2})}, at(2ms), 0);
    EXPECT_EQ(due(), 2ms);
    refuse(10ms, nodes({0, 1, 2}));
    EXPECT_EQ(due(), 10ms + 10s);
}

// The notification overtook the refusal that subscribed the waiter. There will be no other.
TEST_F(waiting, a_node_that_sent_its_notification_during_the_attempt_is_not_relied_on) {
    plan.on_asked(kAll);
    push({0}, 1ms);
    plan.on_failed({.refused = true, .subscribed = nodes({0, 1})}, at(2ms), 0);
    EXPECT_EQ(due(), 2ms + 10ms) << "retry_delay";
}

// ---- rule W4: the first node ----

TEST_F(waiting, after_the_first_node_refused_only_its_notification_wakes) {
    refuse(0ms, nodes({0, 1, 2}));
    push({0, 1, 2}, 50ms);
    refuse_first(1, 55ms);
    EXPECT_EQ(due(), 105ms) << "then all are asked: its key may be a leftover";
    EXPECT_TRUE(plan.candidates().empty());
    push({0, 2}, 56ms);
    EXPECT_EQ(due(), 105ms);
    push({1}, 57ms);
    EXPECT_EQ(due(), 57ms);
    EXPECT_EQ(plan.candidates(), nodes({0, 1, 2}));
}

TEST_F(waiting, a_leftover_key_costs_its_node_the_first_place) {
    refuse(0ms, nodes({0, 1, 2}));
    push({0, 2}, 50ms);  // the lock was released; node 1 has the key of a dead client
    EXPECT_EQ(plan.candidates(), nodes({0, 2}));
    refuse_first(0, 55ms);
    push({0}, 56ms);
    EXPECT_EQ(plan.candidates(), nodes({0, 2})) << "still";
    push({1}, 57ms);
    EXPECT_EQ(plan.candidates(), nodes({0, 1, 2}));
}

TEST_F(waiting, a_first_node_that_cannot_vote_yields_to_the_next_at_once) {
    refuse(0ms, nodes({0, 1, 2}));
    push({0, 1, 2}, 50ms);
    for (const int node : {1, 0, 2}) {
        EXPECT_TRUE(plan.candidates().has(node));
        plan.on_asked(node);
        plan.on_failed({}, at(55ms), 0);
        EXPECT_EQ(due(), 55ms);
        EXPECT_FALSE(plan.candidates().has(node));
    }
    EXPECT_TRUE(plan.candidates().empty()) << "all are asked";
}

// ---- while this process holds the lock ----

TEST_F(waiting, asks_nothing_while_this_process_holds_the_lock) {
    refuse(0ms, nodes({0, 1, 2}));
    plan.on_asked(1);
    plan.on_held_here();
    EXPECT_FALSE(plan.asking());
    push({0, 1, 2}, 2ms);
    EXPECT_EQ(plan.when(), Instant::max());
}

TEST_F(waiting, what_becomes_free_during_an_attempt_is_asked_for_again) {
    plan.on_asked(kAll);
    plan.on_free({}, at(1ms), 0);  // a lock that was acquired without waiting
    EXPECT_TRUE(plan.asking());
    plan.on_failed({.refused = true, .subscribed = nodes({0, 1, 2})}, at(2ms), 0);
    EXPECT_EQ(due(), 2ms);
}

TEST_F(waiting, after_its_own_release_it_asks_the_nodes_that_had_its_key_first) {
    plan.on_held_here();
    plan.on_free(NodeSet::only(1), at(2ms), 0);
    EXPECT_EQ(due(), 2ms);
    EXPECT_EQ(plan.candidates(), nodes({0, 2}));
}

TEST_F(waiting, when_the_first_waiter_leaves_the_next_one_asks_at_once) {
    plan.on_asked(kAll);
    plan.start_over(at(5ms));
    EXPECT_FALSE(plan.asking());
    EXPECT_EQ(due(), 5ms);
}

TEST_F(waiting, begins_anew_without_a_memory) {
    refuse(0ms, nodes({0, 1, 2}));
    plan.begin(3, 20ms, 80ms);
    EXPECT_LE(plan.when(), at(0ms));
}

}  // namespace
}  // namespace quorumlock::protocol
