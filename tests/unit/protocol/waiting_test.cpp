#include "lib/protocol/waiting.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <random>
#include <vector>

namespace quorumlock::protocol {
namespace {

using namespace std::chrono_literals;

using Step = Waiting::Step;

NodeSet nodes(std::initializer_list<int> all) {
    NodeSet set;
    for (const int node : all) set.add(node);
    return set;
}

/// Three nodes, and one waiter that stands in no line. Times are relative to the start of the test.
class waiting : public ::testing::Test {
  protected:
    waiting() { begin(1); }

    void begin(int keys, int permits = 1, Nanos retry_delay = 20ms) {
        plan.begin({3, keys, retry_delay, 80ms});
        caller = {.since = at(0ms),
                  .deadline = Instant::max(),
                  .permits = permits,
                  .waits = true,
                  .in_order = true};
        plan.on_joined(caller);
    }
    static Instant at(Nanos time) { return Instant(1000s + time); }
    /// Passes over the steps that only check the place.
    Waiting::Action next(Nanos time) {
        for (;;) {
            const Waiting::Action action = plan.next({.now = at(time),
                                                      .random = random,
                                                      .first = &caller,
                                                      .next = caller.asks() ? nullptr : &caller,
                                                      .place = place,
                                                      .notifies = true,
                                                      .round = round});
            if (action.step != Step::check_place) return action;
        }
    }
    /// When it asks again, as seen at this time.
    Nanos due(Nanos time) {
        const Waiting::Action action = next(time);
        EXPECT_EQ(action.step, Step::sleep);
        return action.until - at(0ms);
    }
    /// Returns the nodes of which one is asked first.
    NodeSet ask(Nanos time) {
        const Waiting::Action action = next(time);
        EXPECT_EQ(action.step, Step::ask);
        return action.first_of;
    }
    void fail(Nanos time, const Refusal& why) { plan.on_refused(caller, why, at(time), 0); }
    /// All nodes are asked, and all of them refuse.
    void refuse(Nanos time, NodeSet subscribed, std::optional<Nanos> remaining = std::nullopt) {
        ask(time);
        fail(time, {.refused = true, .subscribed = subscribed, .remaining = remaining});
    }
    void refuse_first(int node, Nanos time) {
        plan.on_first_node(caller, node);
        fail(time, {.refused = true, .subscribed = NodeSet::only(node)});
    }
    void push(std::initializer_list<int> from, Nanos time, int key = 0) {
        plan.on_notified(key, nodes(from), at(time), 0);
    }
    /// Expects this step, and answers that these slots are taken.
    void show(Step step, std::initializer_list<int> slots, Nanos time = 0ms) {
        ASSERT_EQ(next(time).step, step);
        std::vector<NodeSet> taken(static_cast<std::size_t>(plan.keys().size()));
        for (const int slot : slots) taken[static_cast<std::size_t>(slot)] = all;
        plan.on_surveyed(
            {.answered = all, .subscribed = step == Step::watch ? all : NodeSet{}, .taken = taken},
            at(time), 0);
    }
    bool asks_for(int key) const {
        return caller.asks() && plan.keys()[key].attempt == caller.attempt;
    }

    const NodeSet all = NodeSet::first(3);
    Waiting plan;
    Caller caller;
    Place place;
    Nanos round{0};
    std::uint64_t random = 0;
};

TEST_F(waiting, begins_by_asking_all_nodes_at_once) { EXPECT_TRUE(ask(0ms).empty()); }

TEST_F(waiting, asks_nothing_while_it_asks) {
    ask(0ms);
    push({0, 1}, 1ms);
    EXPECT_EQ(next(1ms).until, Instant::max());
}

// Rule W1: whichever quorum the holder has, one of the subscribed nodes has its key.
TEST_F(waiting, subscribed_by_enough_nodes_it_waits_for_the_end_of_the_lease) {
    refuse(0ms, nodes({0, 1}), 300ms);
    EXPECT_EQ(due(0ms), 301ms);
    EXPECT_TRUE(ask(301ms).empty()) << "then all are asked";
}

TEST_F(waiting, subscribed_by_too_few_nodes_it_asks_again_after_a_pause) {
    refuse(0ms, nodes({0}), 300ms);
    EXPECT_EQ(due(0ms), 10ms);
    refuse(10ms, {}, 3ms);
    EXPECT_EQ(due(10ms), 14ms) << "the lease ends before a longer pause";
}

TEST_F(waiting, a_lease_whose_end_is_unknown_or_far_off_is_checked_every_10_s) {
    for (const std::optional<Nanos> left : {std::optional<Nanos>(), {1h}, {Nanos::max()}, {-5ms}}) {
        begin(1);
        refuse(0ms, all, left);
        EXPECT_EQ(due(0ms), left == -5ms ? 1ms : 10s);
    }
}

TEST_F(waiting, without_a_quorum_of_answers_it_backs_off_and_ignores_notifications) {
    begin(1, 1, 0ms);
    ask(0ms);
    fail(0ms, {.no_quorum = true, .subscribed = nodes({0})});
    EXPECT_EQ(next(0ms).step, Step::step_aside);
    EXPECT_EQ(due(0ms), 500us) << "never at once";
    push({0, 1, 2}, 100us);
    EXPECT_EQ(due(100us), 500us) << "it may be the undo of another waiter";
    EXPECT_TRUE(ask(500us).empty());
}

TEST_F(waiting, goes_through_the_states_that_the_protocol_draws) {
    using State = Waiting::State;
    const auto state = [&](Nanos time) {
        next(time);
        return plan.state();
    };
    begin(2, 2);
    place = {.entered = true, .ordered = true, .waits = true, .ahead = 1};
    EXPECT_EQ(state(0ms), State::follower);
    place.waits = false;
    plan.on_called();
    show(Step::survey, {0});
    EXPECT_EQ(plan.state(), State::surveying);
    show(Step::watch, {0});
    EXPECT_EQ(state(0ms), State::watching);
    push({0, 1, 2}, 1ms);
    round = 1ms;
    EXPECT_EQ(state(1ms), State::in_gap);
    EXPECT_EQ(state(5ms), State::asking);
    fail(6ms, {.no_quorum = true});
    EXPECT_EQ(plan.state(), State::stepping_aside);
    EXPECT_EQ(state(6ms), State::backing_off);
    caller.deadline = at(10ms);
    EXPECT_EQ(state(7ms), State::last_try);
}

// ---- notifications ----

TEST_F(waiting, wakes_when_a_quorum_may_be_free) {
    refuse(0ms, all);
    push({0}, 50ms);
    EXPECT_EQ(due(50ms), 100ms) << "one free node is not enough, so it asks again later";
    push({2}, 51ms);
    EXPECT_EQ(ask(51ms), nodes({0, 2})) << "node 1 still has a key";
}

TEST_F(waiting, a_node_that_granted_the_lock_needs_no_notification) {
    ask(0ms);
    fail(0ms, {.refused = true, .subscribed = nodes({0, 1}), .granted = nodes({2})});
    push({0}, 50ms);
    EXPECT_EQ(ask(50ms), nodes({0, 2}));
}

TEST_F(waiting, a_notification_during_an_attempt_counts_once) {
    ask(0ms);
    push({0, 1}, 1ms);
    fail(2ms, {.refused = true, .subscribed = all});
    ASSERT_EQ(next(2ms).step, Step::ask);
    fail(2ms, {.refused = true, .subscribed = all});
    EXPECT_EQ(due(2ms), 2ms + 10s);
}

// The notification overtook the refusal that subscribed the waiter. There will be no other.
TEST_F(waiting, a_node_that_sent_its_notification_during_the_attempt_is_not_relied_on) {
    ask(0ms);
    push({0}, 1ms);
    fail(2ms, {.refused = true, .subscribed = nodes({0, 1})});
    EXPECT_EQ(due(2ms), 2ms + 10ms) << "retry_delay";
}

// ---- rules W4 and W5: the first node, and gaps ----

TEST_F(waiting, after_the_first_node_refused_only_its_notification_wakes) {
    refuse(0ms, all);
    push({0, 1, 2}, 50ms);
    ask(50ms);
    refuse_first(1, 55ms);
    push({0, 2}, 56ms);
    EXPECT_EQ(due(56ms), 105ms) << "then all are asked: its key may be a leftover";
    push({1}, 57ms);
    EXPECT_EQ(ask(57ms), all);
}

TEST_F(waiting, a_leftover_key_costs_its_node_the_first_place) {
    refuse(0ms, all);
    push({0, 2}, 50ms);  // the lock was released; node 1 has the key of a dead client
    EXPECT_EQ(ask(50ms), nodes({0, 2}));
    refuse_first(0, 55ms);
    push({0}, 56ms);
    EXPECT_EQ(ask(56ms), nodes({0, 2})) << "still";
}

TEST_F(waiting, a_first_node_that_cannot_vote_yields_to_the_next_at_once) {
    refuse(0ms, all);
    push({0, 1, 2}, 50ms);
    NodeSet left = all;
    for (const int node : {1, 0, 2}) {
        EXPECT_EQ(ask(55ms), left);
        plan.on_first_node(caller, node);
        fail(55ms, {});
        left.remove(node);
    }
    EXPECT_TRUE(ask(55ms).empty()) << "all are asked";
}

TEST_F(waiting, a_called_waiter_leaves_one_gap_before_its_attempt) {
    round = 1ms;
    place = {.entered = true, .ordered = true};
    plan.on_called();
    EXPECT_EQ(due(1ms), 5ms);
    plan.on_called();  // The replies have confirmed the bells.
    EXPECT_EQ(due(2ms), 5ms);
    EXPECT_TRUE(ask(5ms).empty()) << "a frozen first node would make the gap longer";
}

TEST_F(waiting, the_chance_of_a_gap_is_that_of_one_turn_of_the_line) {
    round = 1ms;
    random = 10'000'000;  // 10 ms of a period of 100 ms
    place = {.entered = true, .ordered = true, .most_ahead = 9};
    plan.on_called();
    EXPECT_EQ(due(101ms), 105ms);
    begin(1);
    plan.on_called();
    ask(99ms);
}

TEST(gaps, take_4_percent_of_the_time_and_a_quarter_of_the_turns_at_most) {
    const auto in_1000 = [](Nanos turn, Nanos trip) {
        std::mt19937_64 source(1);
        int found = 0;
        for (int i = 0; i < 100'000; ++i) found += Gaps::draw(turn, trip, source()) ? 1 : 0;
        return found / 100;
    };
    EXPECT_NEAR(in_1000(10ms, 100us), 100, 5);
    EXPECT_NEAR(in_1000(40ms, 20ms), 20, 5);
    EXPECT_NEAR(in_1000(1h, 1ms), 250, 5);
    EXPECT_EQ(in_1000(0ms, 1ms), 0);
    EXPECT_EQ(Gaps::length(1s), 100ms);
}

TEST_F(waiting, a_short_wait_leaves_no_gap) {
    round = 10ms;
    caller.deadline = at(80ms);
    place = {.entered = true, .ordered = true};
    plan.on_called();
    EXPECT_TRUE(ask(1ms).empty());
}

TEST_F(waiting, in_the_line_only_the_attempt_after_a_split_asks_one_node_first) {
    place = {.entered = true, .ordered = true};
    ask(0ms);
    fail(0ms, {.refused = true, .subscribed = nodes({1, 2}), .granted = nodes({0})});
    push({1, 2}, 1ms);
    EXPECT_EQ(ask(1ms), all);
    refuse_first(0, 2ms);
    push({0}, 3ms);
    EXPECT_TRUE(ask(3ms).empty());
}

// ---- rule U7: a waiter that cannot reach a node ----

/// It is first in the line. Node 0 is mute, node 1 has a key, and node 2 is free.
class cut_off_waiter : public waiting {
  protected:
    cut_off_waiter() { place = {.entered = true, .ordered = true}; }

    void meet(Nanos time, NodeSet taken, bool by_readers = false) {
        ask(time);
        fail(time, {.refused = true,
                    .by_readers = by_readers,
                    .subscribed = nodes({1, 2}),
                    .granted = nodes({1, 2}).minus(taken),
                    .taken = taken,
                    .mute = nodes({0})});
    }
    void leave(Nanos time) {
        EXPECT_EQ(next(time).step, Step::leave);
        place = {.would_enter = true};
    }
};

TEST_F(cut_off_waiter, leaves_the_line_until_the_key_changes) {
    meet(0ms, nodes({1}));
    EXPECT_EQ(due(0ms), 50ms) << "it may have met an attempt or a release";
    meet(50ms, nodes({1}));
    leave(50ms);
    push({2}, 60ms);
    meet(200ms, nodes({1, 2}));
    EXPECT_EQ(next(200ms).step, Step::sleep) << "a holder beside that key changes nothing";
    push({1}, 300ms);
    meet(400ms, nodes({1, 2}));
    EXPECT_EQ(next(400ms).step, Step::enter);
}

TEST_F(cut_off_waiter, keeps_its_place_while_a_majority_has_a_key) {
    meet(0ms, nodes({1, 2}));
    meet(10s, nodes({1, 2}));
    EXPECT_EQ(due(10s), 20s);
}

TEST_F(cut_off_waiter, keeps_its_place_while_the_key_changes) {
    meet(0ms, nodes({1}));
    push({1}, 40ms);
    meet(50ms, nodes({1}));
    EXPECT_EQ(due(50ms), 100ms);
}

TEST_F(cut_off_waiter, lets_new_readers_in) {
    meet(0ms, nodes({1}), true);
    ASSERT_EQ(next(0ms).step, Step::announce);
    meet(50ms, nodes({1}), true);
    leave(50ms);
    EXPECT_EQ(next(50ms).step, Step::withdraw);
    push({1}, 51ms);  // The withdrawal causes this.
    meet(200ms, nodes({1}), true);
    EXPECT_EQ(next(200ms).step, Step::sleep);
}

TEST_F(cut_off_waiter, leaves_only_if_another_client_could_get_its_permits) {
    const auto survey = [&](Nanos time, NodeSet second) {
        ASSERT_EQ(next(time).step, Step::survey);
        const std::vector<NodeSet> taken{nodes({1}), second};
        plan.on_surveyed({nodes({1, 2}), nodes({0}), nodes({1, 2}), taken}, at(time), 0);
    };
    begin(2, 2);
    survey(0ms, {});
    EXPECT_EQ(due(0ms), 50ms);
    survey(50ms, {});
    leave(50ms);
    survey(1s, nodes({1, 2}));
    EXPECT_EQ(next(1s).step, Step::enter) << "now everybody would have to wait";
}

// ---- while this process holds the lock ----

TEST_F(waiting, asks_nothing_while_this_process_holds_the_lock) {
    ask(0ms);
    plan.on_won(caller, at(0ms));
    push({0, 1, 2}, 2ms);
    EXPECT_EQ(due(1s), 10s);
}

TEST_F(waiting, what_becomes_free_during_an_attempt_is_asked_for_again) {
    ask(0ms);
    plan.on_given_up(0, {}, true, false, 0ms, at(1ms));  // It was acquired without waiting.
    fail(2ms, {.refused = true, .subscribed = all});
    EXPECT_EQ(ask(2ms), all);
}

TEST_F(waiting, after_a_gap_it_asks_the_nodes_that_had_its_key_first) {
    ask(0ms);
    plan.on_won(caller, at(0ms));
    plan.on_given_up(0, NodeSet::only(1), false, true, 1ms, at(2ms));
    EXPECT_EQ(due(2ms), 6ms);
    EXPECT_EQ(ask(6ms), nodes({0, 2}));
}

TEST_F(waiting, when_the_first_waiter_leaves_the_next_one_asks_at_once) {
    ask(0ms);
    plan.on_abandoned(caller);
    EXPECT_TRUE(ask(5ms).empty());
}

// ---- slots ----

TEST_F(waiting, it_watches_only_taken_slots_and_asks_for_those_that_change) {
    begin(3, 2);
    show(Step::survey, {0, 2});
    ASSERT_EQ(next(0ms).step, Step::watch);
    EXPECT_TRUE(plan.keys()[0].surveyed && !plan.keys()[1].surveyed && plan.keys()[2].surveyed);
    const std::vector<NodeSet> taken{all, {}, all};
    plan.on_surveyed({.answered = all, .subscribed = all, .taken = taken, .remaining = 5s}, at(0ms),
                     0);
    EXPECT_EQ(due(0ms), 5001ms) << "it does not poll";
    push({0, 1}, 1s, 2);
    ask(1s);
    EXPECT_TRUE(asks_for(1) && asks_for(2));
}

TEST_F(waiting, a_follower_takes_only_what_those_ahead_leave_over) {
    for (const int ahead : {2, 3}) {
        begin(4);
        place = {
            .entered = true, .ordered = true, .waits = true, .covers_first = false, .ahead = ahead};
        show(Step::survey, {0});
        place.covers_first = true;
        EXPECT_EQ(next(0ms).step, ahead == 2 ? Step::ask : Step::sleep);
    }
}

TEST_F(waiting, it_leaves_the_slots_below_its_floor_alone) {
    begin(4);
    place = {.entered = true, .ordered = true, .floor = 2};
    show(Step::survey, {2});
    ask(0ms);
    EXPECT_TRUE(asks_for(3));
}

TEST_F(waiting, a_slot_that_a_bare_majority_has_is_asked_for_last_and_once) {
    const auto survey = [&](const std::vector<NodeSet>& taken) {
        ASSERT_EQ(next(0ms).step, Step::survey);
        plan.on_surveyed({.answered = nodes({0, 1}), .taken = taken}, at(0ms), 0);
    };
    place = {.entered = true, .ordered = true};
    begin(3, 2);
    survey({nodes({0}), {}, {}});
    ask(0ms);
    EXPECT_FALSE(asks_for(0));

    begin(2, 2);
    survey({nodes({0}), {}});
    ask(0ms);
    fail(0ms, {.refused = true, .subscribed = nodes({0, 2}), .granted = nodes({1})});
    survey({nodes({0}), {}});
    EXPECT_GT(due(0ms), 1s);
    push({0, 2}, 1ms);
    ask(1ms);
}

TEST_F(waiting, a_later_waiter_leaves_a_free_slot_alone_while_the_first_guesses) {
    begin(2);
    place = {.entered = true, .ordered = true};
    show(Step::survey, {1});
    ask(0ms);
    plan.on_won(caller, at(0ms));
    plan.on_called();
    ask(1ms);
    ASSERT_TRUE(asks_for(1));
    plan.on_given_up(0, {}, true, false, 0ms, at(1ms));
    Caller later{.deadline = Instant::max(), .waits = true, .in_order = true};
    EXPECT_EQ(plan.next({.now = at(1ms), .first = &caller, .next = &later, .place = place}).step,
              Step::sleep);
}

TEST_F(waiting, a_refused_set_pauses_only_briefly_in_the_line) {
    begin(2, 2);
    place.would_enter = true;
    show(Step::survey, {});
    ask(0ms);
    fail(0ms, {.no_quorum = true});
    ASSERT_EQ(next(0ms).step, Step::step_aside);
    show(Step::survey, {}, 1s);
    refuse(1s, all);
    ASSERT_EQ(next(1s).step, Step::enter);
    place = {.entered = true, .ordered = true};
    EXPECT_EQ(due(1s), 1010ms);
}

TEST_F(waiting, it_stands_in_the_line_while_it_depends_on_one_node) {
    plan.on_called();
    place.would_enter = true;
    EXPECT_EQ(ask(0ms), all);
    EXPECT_EQ(due(0ms), 5ms);
    ASSERT_EQ(next(5ms).step, Step::enter);
    place = {.entered = true, .ordered = true};
    ASSERT_EQ(next(5ms).step, Step::sleep);
}

TEST_F(waiting, a_slot_that_only_seems_free_is_not_asked_for_forever) {
    begin(2);
    place.entered = true;
    for (int turn = 0; turn < 4; ++turn) {
        show(Step::survey, {0});
        ask(0ms);
        fail(0ms, {.key = 1, .refused = true, .subscribed = all});
    }
    show(Step::watch, {0});
    EXPECT_GT(due(0ms), 100ms);
}

}  // namespace
}  // namespace quorumlock::protocol
