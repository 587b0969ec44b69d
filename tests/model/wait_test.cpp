// One node asked before the others, undos and restarts (rules A6, W4, G1) in every order of
// deliveries, losses and ends of timers, with three nodes, two or three attempts and perfect
// clocks. full_test.cpp has more. No two clients hold the lock at once, and no undo removes a lock
// that is held. No key is left behind: each belongs to an attempt that is not over, or has its undo
// under way.
//
// The tests expect exact numbers of states. If a number drops, the model no longer covers
// something.
#include <ostream>
#include <string>

#include <gtest/gtest.h>

#include "tests/model/wait_world.h"
#include "tests/model/walk.h"

namespace quorumlock::model {
namespace {

TEST(Waiting, all_nodes_are_asked_at_once) {
    expect_holds<WaitWorld>(WaitRules{.one_first = false}, 446);
}

TEST(Waiting, W4_one_node_is_asked_first) { expect_holds<WaitWorld>(WaitRules{}, 491); }

TEST(Waiting, G1_nodes_restart) {
    expect_holds<WaitWorld>(WaitRules{.restarts = 1}, 2460);
    expect_holds<WaitWorld>(WaitRules{.restarts = 2}, 6504);
}

TEST(Waiting, W4_three_attempts) {
    expect_holds<WaitWorld>(WaitRules{.attempts = 3}, 7834);
    expect_holds<WaitWorld>(WaitRules{.attempts = 3, .restarts = 1}, 35174);
}

struct Wrong {
    const char* name;
    const char* finding;
    std::size_t steps;
    WaitRules rules;
};

void PrintTo(const Wrong& wrong, std::ostream* out) { *out << wrong.name; }

constexpr const char* kTwoHold = "two hold";
constexpr const char* kLeft = "a key is left behind";

// The number of steps counts what a node does, each positive reply that a client reads, each
// attempt given up, each restart, and the end of each timer.
const Wrong kWrong[] = {
    {"A6_an_attempt_is_not_undone", kLeft, 2, {.one_first = false, .undoes = false}},
    {"A6_an_undo_overtakes_its_acquire",
     kLeft,
     4,
     {.one_first = false, .undo_follows_acquire = false}},
    {"W4_time_runs_from_the_grant_of_the_first", kTwoHold, 9, {.counts_from_the_first = false}},
    {"W4_the_first_is_not_undone", kLeft, 2, {.undoes_the_first = false}},
    {"G1_a_quarantined_node_grants", kTwoHold, 9, {.restarts = 1, .quarantines = false}}};

class WaitMistake : public ::testing::TestWithParam<Wrong> {};

TEST_P(WaitMistake, is_found) {
    WaitWorld world(GetParam().rules);
    const Verdict verdict = walk(world);
    EXPECT_EQ(finding(verdict), GetParam().finding);
    EXPECT_EQ(verdict.trace, GetParam().steps);
}

INSTANTIATE_TEST_SUITE_P(W, WaitMistake, ::testing::ValuesIn(kWrong),
                         [](const auto& wrong) { return std::string(wrong.param.name); });

TEST(WaitMistakes, take_the_same_steps_where_nothing_is_forgotten) {
    for (const Wrong& wrong : kWrong) {
        WaitRules rules = wrong.rules;
        rules.forgets = false;
        WaitWorld world(rules);
        EXPECT_EQ(exhaust(world).trace, wrong.steps) << wrong.name;
    }
}

TEST(WaitTrace, has_one_line_a_step) {
    WaitWorld world({.counts_from_the_first = false});
    EXPECT_EQ(exhaust(world).failure,
              "two hold, after 9 steps:\n"
              "  node 1, asked first, grants ACQUIRE of A\n"
              "  A hears granted of node 1: A asks all\n"
              "  node 2 grants ACQUIRE of A\n"
              "  A hears granted of node 2: A holds\n"
              "  node 3 grants ACQUIRE of B\n"
              "  B hears granted of node 3\n"
              "  the lease of A of node 1 ends\n"
              "  node 1 grants ACQUIRE of B\n"
              "  B hears granted of node 1: B holds\n");
}

}  // namespace
}  // namespace quorumlock::model
