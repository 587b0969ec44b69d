// Fences (rules F1 to F4, H1) in every order of deliveries, losses and ends of locks, with three
// nodes and two attempts. full_test.cpp has three attempts. No two attempts get the same fence, and
// an attempt that began after another was completed gets a larger one.
//
// The tests expect exact numbers of states. If a number drops, the model no longer covers
// something. fence_mistakes_test.cpp shows that the model finds mistakes.
#include <gtest/gtest.h>

#include "tests/model/fence_world.h"
#include "tests/model/walk.h"

namespace quorumlock::model {
namespace {

TEST(Fences, are_unique_and_grow) { expect_holds<FenceWorld>(FenceRules{}, 6812); }

TEST(Fences, grow_from_counters_that_stand_apart) {
    expect_holds<FenceWorld>(FenceRules{.counters = {0, 1, 3}}, 59016);
    expect_holds<FenceWorld>(FenceRules{.counters = {1, 2, 2}}, 21901);
}

/// Without perfect clocks they don't: see Promise.is_not_the_order_of_completion in
/// fence_mistakes_test.cpp.
TEST(Fences, follow_the_order_of_holding_where_clocks_are_perfect) {
    FenceRules rules{.repairs = true, .perfect_clocks = true, .asks_order_of_completion = true};
    expect_holds<FenceWorld>(rules, 1845);
    rules.attempts = 3;
    expect_holds<FenceWorld>(rules, 155049);
}

TEST(Fences, F2_a_raise_may_reach_a_grant_that_is_not_in_yet) {
    expect_holds<FenceWorld>(FenceRules{.raise_asks_all = true}, 6127);
    expect_holds<FenceWorld>(FenceRules{.raise_asks_late = true}, 11615);
}

TEST(Fences, F2_a_raise_may_be_done_for_an_earlier_attempt_of_the_same_token) {
    expect_holds<FenceWorld>(FenceRules{.token_reused = true}, 1195);
    expect_holds<FenceWorld>(FenceRules{.delivers_twice = true, .token_reused = true}, 394987);
}

TEST(Fences, F3_nodes_lose_their_data) {
    expect_holds<FenceWorld>(FenceRules{.loses_data = true}, 96513);
}

TEST(Fences, F3_counters_are_evicted_while_their_locks_live) {
    expect_holds<FenceWorld>(FenceRules{.loses_counters = true}, 229659);
}

/// Raising stragglers saves a round trip. Nothing depends on it.
TEST(Fences, F4_stragglers_may_stay_behind) {
    expect_holds<FenceWorld>(FenceRules{.stragglers = false}, 4475);
}

TEST(Fences, F4_counters_that_end_with_their_locks_start_above_what_they_held) {
    expect_holds<FenceWorld>(FenceRules{.counters_end_with_locks = true}, 29502);
}

/// Equal, growing and falling proposals, and a client without one. Each node may take or ignore
/// them.
TEST(Fences, F7_attempts_propose_any_number) {
    expect_holds<FenceWorld>(FenceRules{.proposals = {2, 2}}, 42734);
    expect_holds<FenceWorld>(FenceRules{.proposals = {2, 4}}, 107638);
    expect_holds<FenceWorld>(FenceRules{.proposals = {3, 2}}, 55323);
    expect_holds<FenceWorld>(FenceRules{.proposals = {2, 0}}, 21188);
    expect_holds<FenceWorld>(FenceRules{.proposals = {0, 2}}, 15778);
}

TEST(Fences, F9_refused_attempts_start_counters) {
    expect_holds<FenceWorld>(FenceRules{.proposals = {2, 2}, .starts_without_lock = true}, 151585);
    expect_holds<FenceWorld>(FenceRules{.proposals = {0, 2}, .starts_without_lock = true}, 86468);
}

/// If there is a counter, max(counter, m) does no harm, and no good.
TEST(Fences, H1_a_repair_may_raise_a_counter_that_is_there) {
    expect_holds<FenceWorld>(FenceRules{.repairs = true, .repair = FenceRules::Repair::raises_it},
                             16016);
}

TEST(Fences, H1_holders_repair_at_will) {
    expect_holds<FenceWorld>(FenceRules{.repairs = true}, 13572);
    expect_holds<FenceWorld>(FenceRules{.loses_data = true, .repairs = true}, 451636);
    expect_holds<FenceWorld>(
        FenceRules{.loses_data = true, .repairs = true, .raise_asks_all = true}, 444710);
}

}  // namespace
}  // namespace quorumlock::model
