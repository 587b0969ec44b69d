// Each way to break a rule of fences is found, with a shortest trace. With the rule intact the same
// world passes, in fence_test.cpp or full_test.cpp. So it is the rule that makes the difference.
//
// The number of steps counts what a node does, what a client reads, and what a node loses.
// Beginning, deciding and sending belong to the step that causes them.
#include <ostream>
#include <string>

#include <gtest/gtest.h>

#include "tests/model/fence_world.h"
#include "tests/model/walk.h"

namespace quorumlock::model {
namespace {

using Raise = FenceRules::Raise;
using Bound = FenceRules::Bound;
using Start = FenceRules::Start;
using Repair = FenceRules::Repair;

struct Wrong {
    const char* name;
    std::size_t steps;
    FenceRules rules;
    const char* finding = "two attempts have the same fence";
};

constexpr const char* kNotLarger =
    "an attempt that began after another was completed has no larger fence";

void PrintTo(const Wrong& wrong, std::ostream* out) { *out << wrong.name; }

const Wrong kWrong[] = {
    {"F2_left_out", 10, {.raise = Raise::never}},
    {"F2_not_awaited", 10, {.raise = Raise::not_awaited}},
    {"F2_without_the_token", 14, {.raise_checks_token = false}},
    // Two RAISEs of one attempt overtake each other. With max() the fault needs one of the worlds
    // below.
    {"F2_sets_a_larger_counter", 21, {.attempts = 3, .raise_bound = Bound::none}},
    // The RAISE reaches a node whose grant is late. Others have counted there before that grant.
    {"F2_sets_an_uncounted_grant", 17, {.raise_bound = Bound::none, .raise_asks_all = true}},
    {"F2_sets_a_late_grant_that_is_not_counted",
     18,
     {.raise_bound = Bound::none, .raise_asks_late = true}},
    {"F2_takes_the_maximum_at_a_late_grant_that_is_not_counted",
     18,
     {.raise_bound = Bound::maximum, .raise_asks_late = true}},
    {"F2_takes_the_maximum_at_an_uncounted_grant",
     17,
     {.raise_bound = Bound::maximum, .raise_asks_all = true}},
    {"F2_sets_what_an_acquire_counted_twice",
     17,
     {.delivers_twice = true, .raise_bound = Bound::none}},
    {"F2_takes_the_maximum_where_an_acquire_counted_twice",
     17,
     {.delivers_twice = true, .raise_bound = Bound::maximum}},
    {"F2_sets_what_a_reused_token_counted",
     17,
     {.attempts = 3, .raise_bound = Bound::none, .token_reused = true}},
    {"F2_takes_the_maximum_where_a_reused_token_counted",
     17,
     {.attempts = 3, .raise_bound = Bound::maximum, .token_reused = true}},
    // It is not enough that the counter is at most m. It must exist.
    {"F2_starts_a_lost_counter",
     16,
     {.counters = {0, 1, 2},
      .loses_counters = true,
      .starts_jump = false,
      .raise_starts_counter = true}},
    {"F3_starts_at_one", 9, {.loses_data = true, .start = Start::at_one}},
    {"F3_starts_at_one_after_larger_ones",
     10,
     {.counters = {3, 3, 3}, .loses_data = true, .start = Start::at_one},
     kNotLarger},
    {"F3_starts_not_strictly_above", 9, {.loses_data = true, .start = Start::at_all_ever_held}},
    {"F4_counters_end_with_their_locks",
     9,
     {.counters_end_with_locks = true, .start = Start::at_one}},
    {"F7_takes_a_proposal_below_a_lost_counter",
     9,
     {.proposals = {2, 2}, .loses_data = true, .checks_proposals = false}},
    {"H1_sets_the_counter", 19, {.attempts = 3, .repairs = true, .repair = Repair::sets_it}},
    // Stragglers are off: they don't matter here, and that leaves a quarter of the states.
    {"H1_starts_a_lost_counter",
     19,
     {.attempts = 3,
      .loses_data = true,
      .starts_jump = false,
      .repairs = true,
      .stragglers = false,
      .repair = Repair::raises_or_starts_it}}};

class FenceMistake : public ::testing::TestWithParam<Wrong> {};

TEST_P(FenceMistake, is_found) {
    FenceWorld world(GetParam().rules);
    const Verdict verdict = walk(world);
    EXPECT_EQ(finding(verdict), GetParam().finding);
    EXPECT_EQ(verdict.trace, GetParam().steps);
}

INSTANTIATE_TEST_SUITE_P(F, FenceMistake, ::testing::ValuesIn(kWrong),
                         [](const auto& wrong) { return std::string(wrong.param.name); });

TEST(FenceMistakes, take_the_same_steps_where_nothing_is_forgotten) {
    for (const Wrong& wrong : kWrong) {
        FenceRules rules = wrong.rules;
        if (rules.attempts > 2) continue;
        rules.forgets = false;
        FenceWorld world(rules);
        EXPECT_EQ(exhaust(world).trace, wrong.steps) << wrong.name;
    }
}

/// Fences follow real time: an attempt that begins after another was completed gets a larger one.
/// Two attempts that overlap may be completed in either order.
TEST(Promise, is_not_the_order_of_completion) {
    FenceWorld world({.asks_order_of_completion = true});
    const Verdict verdict = walk(world);
    EXPECT_EQ(finding(verdict), "an attempt completed after another has a smaller fence");
    EXPECT_EQ(verdict.trace, 10U);
}

TEST(FenceTrace, has_one_line_a_step) {
    FenceWorld world({.raise = Raise::never});
    EXPECT_EQ(exhaust(world).failure,
              "two attempts have the same fence, after 10 steps:\n"
              "  node 1 grants ACQUIRE of A, counter none -> 1\n"
              "  A hears granted(1) of node 1\n"
              "  node 1 ends the lock of A\n"
              "  node 1 grants ACQUIRE of B, counter 1 -> 2\n"
              "  B hears granted(2) of node 1\n"
              "  node 2 grants ACQUIRE of B, counter none -> 1\n"
              "  B hears granted(1) of node 2: B has fence 2\n"
              "  node 2 ends the lock of B\n"
              "  node 2 grants ACQUIRE of A, counter 1 -> 2\n"
              "  A hears granted(2) of node 2: A has fence 2\n");
}

}  // namespace
}  // namespace quorumlock::model
