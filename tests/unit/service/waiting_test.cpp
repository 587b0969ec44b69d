// Wait queues, notifications and the first node, in virtual time. Rules W1 to W4 and A9.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <set>
#include <stop_token>

#include "tests/support/waiters.h"

namespace quorumlock::testing {
namespace {

using Mode = ScriptedNode::Mode;

/// Pauses between 5 and 15 ms.
ServiceOptions steady() { return {.retry_delay = 10ms, .retry_delay_max = 10ms}; }

// ---- rule W3: the queue ----

TEST(service_waiting, only_the_first_waiter_asks) {
    Waiters waiters;
    waiters.open(true);
    waiters.hold_elsewhere();
    waiters.wait_many(5);
    EXPECT_EQ(waiters.asked(), 3U) << "the head, once";
    waiters.world.env.advance(9s);
    EXPECT_EQ(waiters.asked(), 3U);
}

TEST(service_waiting, queues_of_different_resources_do_not_wait_for_each_other) {
    Waiters waiters;
    waiters.open(true);
    waiters.hold_elsewhere();
    waiters.wait();
    auto other = waiters.world.locks->acquire("s", {.ttl = 10s, .wait = 1min});
    waiters.world.env.run();
    ASSERT_TRUE(other.done());
    EXPECT_TRUE(other.get());
    EXPECT_FALSE(waiters.all[0].done());
}

TEST(service_waiting, a_free_lock_goes_to_them_in_their_order) {
    Waiters waiters;
    waiters.open(true);
    waiters.hold_elsewhere();
    waiters.wait_many(4);
    waiters.world.scripted.forget("r");
    waiters.notify_any();
    EXPECT_EQ(waiters.done(), "0");
    std::string order = "0";
    for (int i = 1; i < 4; ++i) {
        auto lock = waiters.all[static_cast<std::size_t>(i - 1)].get();
        ASSERT_TRUE(lock);
        ASSERT_TRUE(waiters.world.after(1s, lock->release()));
        std::string left;
        for (std::size_t k = static_cast<std::size_t>(i); k < 4; ++k) {
            if (waiters.all[k].done()) left += " " + std::to_string(k);
        }
        EXPECT_EQ(left, " " + std::to_string(i));
    }
}

TEST(service_waiting, a_cancelled_waiter_leaves_at_once_and_nobody_is_asked) {
    Waiters waiters;
    waiters.open(true);
    waiters.hold_elsewhere();
    std::stop_source stop;
    waiters.wait();
    waiters.wait(10min, stop.get_token());
    waiters.wait();
    waiters.forget_log();
    stop.request_stop();
    waiters.world.env.run();
    EXPECT_EQ(waiters.done(), "1");
    EXPECT_EQ(waiters.all[1].get().error().code(), Errc::cancelled);
    EXPECT_EQ(waiters.asked(), 0U);
    EXPECT_EQ(waiters.asked("undo"), 0U);
}

TEST(service_waiting, a_waiter_that_times_out_in_the_queue_leaves_and_says_so) {
    Waiters waiters;
    waiters.open(true);
    waiters.wait();  // it gets the lock and keeps it
    waiters.wait();
    waiters.wait(100ms);
    waiters.world.env.advance(100ms);
    EXPECT_EQ(waiters.done(), "0 2");
    auto late = waiters.all[2].get();
    ASSERT_FALSE(late);
    EXPECT_EQ(late.error().code(), Errc::contended) << "what the first waiter got";
}

TEST(service_waiting, before_anybody_was_answered_a_time_that_is_over_is_timed_out) {
    Waiters waiters;
    waiters.open(true);
    waiters.world.set_all(Mode::hang);
    waiters.wait();
    waiters.wait(100ms);
    waiters.world.env.advance(100ms);
    EXPECT_EQ(waiters.done(), "1");
    EXPECT_EQ(waiters.all[1].get().error().code(), Errc::timed_out);
}

TEST(service_waiting, a_head_that_is_cancelled_while_it_asks_makes_room_at_once) {
    Waiters waiters;
    waiters.open(true);
    waiters.world.set_all(Mode::hang);
    std::stop_source stop;
    waiters.wait(10min, stop.get_token());
    waiters.wait();
    EXPECT_EQ(waiters.asked(), 3U);
    waiters.world.set_all(Mode::normal);
    stop.request_stop();
    waiters.world.env.run();
    EXPECT_EQ(waiters.done(), "0 1");
    EXPECT_EQ(waiters.all[0].get().error().code(), Errc::cancelled);
    auto lock = waiters.all[1].get();
    ASSERT_TRUE(lock);
    EXPECT_EQ(waiters.asked("undo"), 3U) << "of the cancelled one";
}

TEST(service_waiting, a_head_that_is_cancelled_between_its_rounds_leaves_what_it_knew) {
    Waiters waiters;
    waiters.open(true);
    waiters.hold_elsewhere(5s);
    std::stop_source stop;
    waiters.wait(10min, stop.get_token());
    waiters.wait();
    stop.request_stop();
    waiters.world.env.run();
    EXPECT_EQ(waiters.asked(), 3U) << "the next one need not ask: it is subscribed";
    waiters.world.env.advance(5001ms);
    EXPECT_EQ(waiters.done(), "0 1");
}

TEST(service_waiting, the_head_asks_all_a_last_time_before_its_deadline) {
    Waiters waiters;
    waiters.open(true);
    waiters.hold_elsewhere();
    waiters.wait(500ms);
    waiters.world.env.advance(489ms);
    EXPECT_EQ(waiters.asked(), 3U);
    waiters.world.env.advance(1ms);
    EXPECT_EQ(waiters.asked(), 6U);
    ASSERT_EQ(waiters.done(), "0");
    auto lock = waiters.all[0].get();
    ASSERT_FALSE(lock);
    EXPECT_EQ(lock.error().code(), Errc::contended);
    EXPECT_GT(lock.error().holder_remaining(), 0s);
}

TEST(service_waiting, the_last_time_can_succeed) {
    Waiters waiters;
    waiters.open(true);
    waiters.hold_elsewhere();
    waiters.wait(500ms);
    waiters.world.scripted.forget("r");  // and no node sends a notification
    waiters.world.env.advance(490ms);
    ASSERT_EQ(waiters.done(), "0");
    EXPECT_TRUE(waiters.all[0].get());
}

// ---- rule W1: wake-ups ----

TEST(service_waiting, nobody_is_watched_before_somebody_has_to_wait) {
    Waiters waiters;
    waiters.open(true);
    waiters.wait();
    EXPECT_EQ(waiters.done(), "0");
    EXPECT_FALSE(waiters.world.nodes[0]->watched);
    waiters.wait();
    for (const auto* node : waiters.world.nodes) EXPECT_TRUE(node->watched);
}

TEST(service_waiting, a_missing_quorum_opens_no_connections_for_notifications) {
    Waiters waiters;
    waiters.open(true);
    waiters.world.set_all(Mode::fail);
    waiters.wait();
    waiters.world.env.advance(1s);
    EXPECT_GT(waiters.asked(), 3U);
    for (const auto* node : waiters.world.nodes) EXPECT_FALSE(node->watched);
}

TEST(service_waiting, its_error_does_not_blame_a_quarantine_that_is_over) {
    for (const CauseClass kind : {CauseClass::quarantined, CauseClass::unreachable}) {
        Waiters waiters(1);
        waiters.open(true);
        ScriptedNode& node = *waiters.world.nodes[0];
        node.cause = {kind, "not now"};
        node.next = {Mode::fail};
        node.mode = Mode::hang;
        auto& waiter = waiters.wait(100ms);
        waiters.world.env.advance(100ms);
        ASSERT_TRUE(waiter.done());
        EXPECT_EQ(waiter.get().error().code(),
                  kind == CauseClass::quarantined ? Errc::timed_out : Errc::no_quorum);
    }
}

TEST(service_waiting, subscribed_it_asks_nothing_and_a_notification_wakes_it) {
    Waiters waiters;
    waiters.open(true);
    waiters.hold_elsewhere();
    waiters.wait();
    waiters.world.env.advance(9s);
    EXPECT_EQ(waiters.asked(), 3U);
    waiters.world.scripted.forget("r");
    for (auto* node : waiters.world.nodes) node->notify("r");
    waiters.world.env.run();
    EXPECT_EQ(waiters.done(), "0") << "no time has passed";
}

TEST(service_waiting, a_notification_of_another_resource_wakes_nobody) {
    Waiters waiters;
    waiters.open(true);
    waiters.hold_elsewhere();
    waiters.wait();
    for (auto* node : waiters.world.nodes) node->notify("s");
    waiters.world.env.run();
    EXPECT_EQ(waiters.asked(), 3U);
}

TEST(service_waiting, a_notification_of_any_wakes_every_queue) {
    Waiters waiters;
    waiters.open(true);
    waiters.hold_elsewhere();
    for (auto* node : waiters.world.nodes) node->keys["s"] = node->keys["r"];
    waiters.wait();
    auto other = waiters.world.locks->acquire("s", {.ttl = 10s, .wait = 1min});
    waiters.world.env.run();
    waiters.world.scripted.forget("r");
    waiters.world.scripted.forget("s");
    waiters.notify_any();
    EXPECT_EQ(waiters.done(), "0");
    ASSERT_TRUE(other.done());
    EXPECT_TRUE(other.get());
}

TEST(service_waiting, a_moved_slot_wakes_only_its_own_queues) {
    Waiters waiters(1);
    waiters.open(true);
    ScriptedNode& node = *waiters.world.nodes[0];
    waiters.hold_elsewhere();
    node.keys["s"] = node.keys["r"];
    waiters.wait();
    auto other = waiters.world.locks->acquire("s", {.ttl = 10s, .wait = 1min});
    waiters.world.env.run();
    node.keys.clear();
    node.notify_moved([](std::string_view key) { return key == "r"; });
    waiters.world.env.run();
    EXPECT_EQ(waiters.done(), "0");
    EXPECT_FALSE(other.done());
}

TEST(service_waiting, a_notification_of_any_wakes_many_queues_in_waves) {
    ServiceOptions options;
    options.max_backlog = 16;
    Waiters waiters(3, options);
    waiters.open(true);
    std::deque<Operation<Lock>> others;
    for (int i = 0; i < 20; ++i) {
        const std::string name = "s" + std::to_string(i);
        for (auto* node : waiters.world.nodes)
            node->keys[name] = {"x", waiters.world.env.now() + 1h};
        others.push_back(waiters.world.locks->acquire(name, {.ttl = 10s, .wait = 1min}));
        waiters.world.env.run();
    }
    waiters.forget_log();
    waiters.notify_any();
    EXPECT_EQ(waiters.asked(), 8U) << "the first node of each";
    waiters.world.env.advance(20ms);
    EXPECT_EQ(waiters.asked(), 16U);
    waiters.world.env.advance(20ms);
    EXPECT_EQ(waiters.asked(), 20U);
}

TEST(service_waiting, a_notification_that_is_lost_costs_the_rest_of_the_lease_and_no_more) {
    Waiters waiters;
    waiters.open(true);
    waiters.hold_elsewhere(300ms);
    waiters.wait();
    waiters.world.env.advance(300ms);
    EXPECT_EQ(waiters.asked(), 3U);
    waiters.world.env.advance(1ms);
    EXPECT_EQ(waiters.done(), "0");
}

TEST(service_waiting, a_lease_of_unknown_length_is_looked_at_after_10_s) {
    Waiters waiters;
    waiters.open(true);
    waiters.world.set_all(Mode::refuse);
    waiters.wait();
    waiters.world.env.advance(10s - 1ms);
    EXPECT_EQ(waiters.asked(), 3U);
    waiters.world.set_all(Mode::normal);
    waiters.world.env.advance(1ms);
    EXPECT_EQ(waiters.done(), "0");
}

TEST(service_waiting, subscribed_by_one_of_three_it_asks_again_and_again) {
    Waiters waiters(3, steady());
    waiters.open(true);
    waiters.world.nodes[1]->notifies = waiters.world.nodes[2]->notifies = false;
    waiters.hold_elsewhere();
    waiters.wait();
    waiters.world.env.advance(15ms);
    EXPECT_GT(waiters.asked(), 3U);
}

TEST(service_waiting, a_notification_while_it_asks_is_not_lost) {
    Waiters waiters;
    waiters.open(true);
    waiters.hold_elsewhere();
    auto* slow = waiters.world.nodes[2];
    waiters.world.nodes[1]->mode = slow->mode = Mode::hang;
    waiters.wait();
    waiters.world.nodes[0]->notify("r");  // its refusal still counts, but is out of date
    waiters.world.scripted.forget("r");
    waiters.world.nodes[1]->mode = Mode::normal;
    slow->mode = Mode::normal;
    waiters.world.env.advance(500ms);  // the node timeout
    waiters.world.env.advance(20ms);
    EXPECT_EQ(waiters.done(), "0");
}

TEST(service_waiting, without_notifications_it_asks_at_random_intervals) {
    Waiters waiters(1, steady());
    waiters.open(false);
    waiters.hold_elsewhere();
    waiters.wait();
    waiters.world.env.advance(1s);
    EXPECT_GT(waiters.asked(), 1000U / 15);
    EXPECT_LT(waiters.asked(), 1000U / 5);
}

TEST(service_waiting, an_expired_lock_of_this_service_wakes_its_queue) {
    Waiters waiters;
    waiters.open(true);
    auto lock = waiters.world.try_acquire("r", 1s);
    ASSERT_TRUE(lock);
    waiters.wait();
    waiters.world.env.advance(1100ms);
    EXPECT_FALSE(lock->held());
    EXPECT_EQ(waiters.done(), "0");
}

// ---- rule W4: one node first ----

/// Starts a waiter that all nodes have refused and will notify. Returns the node that is asked
/// first.
std::size_t wait_after_first(Waiters& waiters) {
    waiters.open(true);
    waiters.hold_elsewhere();
    waiters.wait();
    const std::size_t first = waiters.find_first();
    // The waiter no longer believes the refusal, and has asked all nodes.
    waiters.world.env.advance(100ms);
    waiters.forget_log();
    return first;
}

TEST(service_waiting, different_resources_have_different_first_nodes) {
    std::set<std::size_t> firsts;
    for (const char* const name : {"a", "b", "c", "d", "e", "f", "g", "h"}) {
        Waiters waiters(3, steady());
        waiters.open(true);
        for (auto* node : waiters.world.nodes)
            node->keys[name] = {"x", waiters.world.env.now() + 1h};
        auto waiting = waiters.world.locks->acquire(name, {.ttl = 10s, .wait = 1min});
        waiters.world.env.run();
        firsts.insert(waiters.find_first());
    }
    EXPECT_GE(firsts.size(), 2U);
    EXPECT_EQ(firsts.count(3), 0U);
}

TEST(service_waiting, when_the_first_node_has_granted_the_others_are_asked) {
    Waiters waiters;
    const std::size_t first = wait_after_first(waiters);
    ASSERT_LT(first, 3U);
    waiters.world.scripted.forget("r");
    waiters.world.set_all(Mode::hang);
    waiters.notify_any();
    ASSERT_EQ(waiters.asked(), 1U);
    waiters.world.env.advance(100ms);
    waiters.world.nodes[first]->wake();  // granted after 100 ms
    waiters.world.env.run();
    EXPECT_EQ(waiters.asked(), 3U);
    waiters.world.env.advance(100ms);
    for (auto* node : waiters.world.nodes) node->wake();
    waiters.world.env.run();
    ASSERT_EQ(waiters.done(), "0");
    auto lock = waiters.all[0].get();
    ASSERT_TRUE(lock);
    EXPECT_EQ(lock->remaining(), 10s - 102ms - 200ms) << "it counts from the first node";
}

TEST(service_waiting, an_unresponsive_first_node_yields_to_the_next) {
    Waiters waiters;
    const std::size_t first = wait_after_first(waiters);
    ASSERT_LT(first, 3U);
    waiters.world.scripted.forget("r");
    waiters.world.nodes[first]->mode = Mode::hang;
    waiters.notify_any();
    EXPECT_EQ(waiters.done(), "");
    waiters.world.env.advance(500ms);  // the node timeout
    EXPECT_EQ(waiters.done(), "0");
    EXPECT_EQ(waiters.world.nodes[first]->count("undo"), 1U);
}

TEST(service_waiting, an_unresponsive_first_node_yields_sooner_where_rounds_are_short) {
    Waiters waiters;
    const std::size_t first = wait_after_first(waiters);
    ASSERT_LT(first, 3U);
    waiters.world.set_all(Mode::hang);
    auto other = waiters.world.locks->acquire("s", {.ttl = 10s, .wait = 1min});
    waiters.world.env.advance(6ms);
    for (auto* node : waiters.world.nodes) node->wake();
    waiters.world.env.run();
    ASSERT_TRUE(other.done());
    waiters.world.set_all(Mode::normal);
    waiters.world.scripted.forget("r");
    waiters.world.nodes[first]->mode = Mode::hang;
    waiters.notify_any();
    waiters.world.env.advance(119ms);
    EXPECT_EQ(waiters.done(), "") << "20 rounds";
    waiters.world.env.advance(1ms);
    EXPECT_EQ(waiters.done(), "0");
}

TEST(service_waiting, a_node_that_is_not_ready_is_never_first) {
    Waiters waiters;
    const std::size_t first = wait_after_first(waiters);
    ASSERT_LT(first, 3U);
    waiters.world.nodes[first]->change(false, true);
    waiters.world.nodes[first]->mode = Mode::fail;
    waiters.world.scripted.forget("r");
    waiters.notify_any();
    EXPECT_EQ(waiters.done(), "0") << "no time has passed";
}

TEST(service_waiting, a_first_node_that_fails_yields_to_the_next_at_once) {
    Waiters waiters;
    const std::size_t first = wait_after_first(waiters);
    ASSERT_LT(first, 3U);
    waiters.world.nodes[first]->mode = Mode::fail;
    waiters.world.scripted.forget("r");
    waiters.notify_any();
    waiters.world.env.advance(0ms);
    EXPECT_EQ(waiters.done(), "0");
    EXPECT_EQ(waiters.asked(), 4U) << "the failing one alone, the next one, and the other two";
}

TEST(service_waiting, a_leftover_key_delays_the_first_waiter_by_100_ms_at_most) {
    Waiters waiters;
    const std::size_t first = wait_after_first(waiters);
    ASSERT_LT(first, 3U);
    waiters.world.scripted.forget("r");
    waiters.world.nodes[first]->keys["r"] = {"dead", waiters.world.env.now() + 1h};
    waiters.notify_any();  // the dead client was faster at the first node
    EXPECT_EQ(waiters.done(), "");
    waiters.world.env.advance(100ms);
    EXPECT_EQ(waiters.done(), "0");
}

TEST(service_waiting, a_leftover_key_does_not_delay_a_waiter_that_knows_of_it) {
    Waiters waiters;
    const std::size_t first = wait_after_first(waiters);
    ASSERT_LT(first, 3U);
    for (std::size_t i = 0; i < 3; ++i) {
        if (i == first) continue;
        waiters.world.nodes[i]->forget("r");
        waiters.world.nodes[i]->notify("r");
    }
    waiters.world.env.run();
    EXPECT_EQ(waiters.done(), "0") << "no time has passed";
    EXPECT_EQ(waiters.world.nodes[first]->count("acquire"), 1U) << "with the last";
}

TEST(service_waiting, a_single_node_is_asked_by_the_same_rule) {
    Waiters waiters(1);
    waiters.open(true);
    waiters.hold_elsewhere();
    waiters.wait();
    waiters.world.scripted.forget("r");
    waiters.world.nodes[0]->notify("r");
    waiters.world.env.run();
    EXPECT_EQ(waiters.done(), "0");
}

// ---- closing ----

TEST(service_waiting, closing_ends_the_whole_queue_and_leaves_nothing) {
    Waiters waiters;
    waiters.open(true);
    waiters.hold_elsewhere();
    waiters.wait_many(4);
    auto closing = waiters.world.locks->close();
    EXPECT_TRUE(waiters.world.after(Nanos{0}, std::move(closing)));
    EXPECT_EQ(waiters.done(), "0 1 2 3");
    for (auto& one : waiters.all) EXPECT_EQ(one.get().error().code(), Errc::closed);
    waiters.world.scripted.forget("r");
    waiters.world.env.advance(20s);
    EXPECT_EQ(waiters.world.holding("r"), 0);
}

// ---- rule W6: many queues ----

struct Asked final : Observer {
    void on_node_answer(const NodeAnswerEvent& event) override {
        resources.emplace(event.resource);
    }
    std::set<std::string> resources;
};

struct ManyQueues : ServiceWorld {
    explicit ManyQueues(Mode mode, std::shared_ptr<Observer> observer = nullptr)
        : ServiceWorld(3, {.observer = std::move(observer)}) {
        open();
        set_all(mode);
        for (int i = 0; i < 1000; ++i) {
            all.push_back(locks->acquire("r" + std::to_string(i),
                                         {.ttl = 10s, .wait = std::chrono::hours(1)}));
        }
        env.run();
    }
    bool all_done() const {
        return std::all_of(all.begin(), all.end(), [](const auto& one) { return one.done(); });
    }
    std::vector<Operation<Lock>> all;
};

TEST(service_waiting, of_many_queues_only_some_ask_at_a_time) {
    ManyQueues world(Mode::hang);
    EXPECT_EQ(world.scripted[0].count("acquire"), 256U);
    for (int i = 0; i < 3; ++i) world.scripted[i].wake();
    world.env.advance(100ms);
    EXPECT_TRUE(world.all_done());
}

TEST(service_waiting, many_queues_ask_less_while_no_node_answers_and_all_get_their_lock_later) {
    ManyQueues world(Mode::fail);
    world.env.advance(1s);
    const std::size_t before = world.scripted[0].count("acquire");
    world.env.advance(10s);
    EXPECT_LT(world.scripted[0].count("acquire") - before, 5'000U);
    world.set_all(Mode::normal);
    world.env.advance(1s);
    EXPECT_TRUE(world.all_done());
}

TEST(service_waiting, many_queues_take_turns_while_no_node_answers) {
    const auto asked = std::make_shared<Asked>();
    ManyQueues world(Mode::fail, asked);
    world.env.advance(10s);
    asked->resources.clear();
    world.env.advance(30s);
    EXPECT_EQ(asked->resources.size(), 1000U);
}

}  // namespace
}  // namespace quorumlock::testing
