// The longest searches, which --gtest_filter='-Full*' skips.
// Together they need three minutes on one core and less than 1 GiB.
#include <gtest/gtest.h>

#include "tests/model/fence_world.h"
#include "tests/model/lease_world.h"
#include "tests/model/walk.h"

namespace quorumlock::model {
namespace {

TEST(FullFences, three_attempts) { expect_holds<FenceWorld>(FenceRules{.attempts = 3}, 3137536); }

TEST(FullFences, three_attempts_from_counters_that_stand_apart) {
    expect_holds<FenceWorld>(FenceRules{.attempts = 3, .counters = {1, 2, 2}}, 9066009);
}

TEST(FullFences, F2_three_attempts_raise_grants_that_are_not_in_yet) {
    expect_holds<FenceWorld>(FenceRules{.attempts = 3, .raise_asks_all = true}, 2973211);
}

TEST(FullFences, F2_three_attempts_two_of_one_token) {
    expect_holds<FenceWorld>(FenceRules{.attempts = 3, .token_reused = true}, 812211);
}

TEST(FullFences, F2_requests_are_delivered_twice) {
    expect_holds<FenceWorld>(FenceRules{.delivers_twice = true}, 12237156);
}

/// A lost counter starts right above its last value. With two attempts it may start anywhere.
TEST(FullFences, F3_three_attempts_and_nodes_lose_their_data) {
    FenceRules rules{.attempts = 3, .loses_data = true, .starts_jump = false};
    expect_holds<FenceWorld>(rules, 10513985);
}

TEST(FullFences, F4_three_attempts_leave_stragglers_behind) {
    expect_holds<FenceWorld>(FenceRules{.attempts = 3, .stragglers = false}, 1889205);
}

TEST(FullFences, H1_three_attempts_repair_at_will) {
    expect_holds<FenceWorld>(FenceRules{.attempts = 3, .repairs = true}, 11983398);
}

TEST(FullFences, H1_three_attempts_repair_and_raise_counters_that_are_there) {
    FenceRules rules{.attempts = 3, .repairs = true, .repair = FenceRules::Repair::raises_it};
    expect_holds<FenceWorld>(rules, 15809965);
}

TEST(FullFences, F7_attempts_propose_and_nodes_lose_their_data) {
    expect_holds<FenceWorld>(FenceRules{.proposals = {2, 3}, .loses_data = true}, 1035539);
}

TEST(FullFences, F9_refused_attempts_start_counters_that_were_lost) {
    expect_holds<FenceWorld>(
        FenceRules{.proposals = {0, 3}, .loses_counters = true, .starts_without_lock = true},
        17337130);
}

TEST(FullLeases, three_attempts_extend_and_all_nodes_restart) {
    expect_holds<LeaseWorld>(LeaseRules{.attempts = 3, .extensions = 4, .restarts = 3}, 6099676);
}

}  // namespace
}  // namespace quorumlock::model
