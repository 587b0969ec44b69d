// Leases (rules H1, H2, G1, G3 and G5) in every order of deliveries, losses, restarts and ends of
// timers, with three nodes and perfect clocks. No two clients hold the lock at once, and a lost
// lock is never held again.
//
// The tests expect exact numbers of states. If a number drops, the model no longer covers
// something.
#include <ostream>
#include <string>

#include <gtest/gtest.h>

#include "tests/model/lease_world.h"
#include "tests/model/walk.h"

namespace quorumlock::model {
namespace {

using Quarantine = LeaseRules::Quarantine;
using FirstStart = LeaseRules::FirstStart;
using PutBack = LeaseRules::PutBack;
using Repair = LeaseRules::Repair;

TEST(Leases, without_restarts) {
    expect_holds<LeaseWorld>(LeaseRules{.extensions = 3, .restarts = 0}, 35399);
    expect_holds<LeaseWorld>(LeaseRules{.extensions = 3, .restarts = 0, .repair = Repair::never},
                             22855);
}

TEST(Leases, G1_a_quarantined_node_costs_no_exclusion) {
    expect_holds<LeaseWorld>(LeaseRules{}, 15133);
    expect_holds<LeaseWorld>(LeaseRules{.extensions = 3, .restarts = 2}, 239440);
}

/// The quarantine works however many nodes are in it.
TEST(Leases, G1_all_nodes_restart) {
    expect_holds<LeaseWorld>(LeaseRules{.extensions = 3, .restarts = 3}, 356990);
}

/// The disk has the latest data, or older data.
TEST(Leases, G1_a_lock_goes_on_where_its_key_came_back) {
    expect_holds<LeaseWorld>(LeaseRules{.restarts = 2, .saves = 2}, 1716258);
}

TEST(Leases, E8_keys_may_outlast_the_quarantine) {
    expect_holds<LeaseWorld>(LeaseRules{.restarts = 3, .long_ttl = true}, 23137);
    expect_holds<LeaseWorld>(
        LeaseRules{
            .restarts = 2, .saves = 1, .put_back = PutBack::as_an_obstacle, .long_ttl = true},
        225349);
}

TEST(Leases, G1_three_attempts) {
    expect_holds<LeaseWorld>(LeaseRules{.attempts = 3, .extensions = 2, .restarts = 2}, 87034);
}

TEST(Leases, G3_one_old_node_rules_out_a_first_start) {
    expect_holds<LeaseWorld>(LeaseRules{.restarts = 2, .first_start = FirstStart::all_are_young},
                             34298);
}

TEST(Leases, G5_keys_that_were_put_back_cost_no_exclusion) {
    expect_holds<LeaseWorld>(LeaseRules{.restarts = 2, .put_back = PutBack::as_an_obstacle},
                             196348);
    expect_holds<LeaseWorld>(LeaseRules{.saves = 1, .put_back = PutBack::as_an_obstacle}, 298878);
}

TEST(Leases, G5_all_nodes_restart_and_are_taken_for_a_first_start) {
    expect_holds<LeaseWorld>(LeaseRules{.extensions = 1,
                                        .restarts = 3,
                                        .first_start = FirstStart::all_are_young,
                                        .put_back = PutBack::as_an_obstacle},
                             100297);
}

/// With the full quarantine it does not matter when a repair is sent. The rule is stricter because
/// of nodes that hide their start time, which cannot be quarantined.
TEST(Leases, H1_repairs_may_come_early_under_the_whole_quarantine) {
    expect_holds<LeaseWorld>(LeaseRules{.repair = Repair::at_once}, 20052);
    expect_holds<LeaseWorld>(LeaseRules{.repair = Repair::in_the_extension}, 9985);
}

struct Wrong {
    const char* name;
    const char* finding;
    std::size_t steps;
    LeaseRules rules;
};

void PrintTo(const Wrong& wrong, std::ostream* out) { *out << wrong.name; }

class LeaseMistake : public ::testing::TestWithParam<Wrong> {};

TEST_P(LeaseMistake, is_found) {
    LeaseWorld world(GetParam().rules);
    const Verdict verdict = walk(world);
    EXPECT_EQ(finding(verdict), GetParam().finding);
    EXPECT_EQ(verdict.trace, GetParam().steps);
}

constexpr const char* kTwoHold = "two hold";
constexpr const char* kRevived = "a lock that was lost is revived";

// The number of steps counts what a node does, each positive reply that a client reads, each
// restart, and the end of each timer. The client knows the reply "absent" in the step that gives
// it.
INSTANTIATE_TEST_SUITE_P(
    G, LeaseMistake,
    ::testing::Values(
        Wrong{"E8_left_out", kTwoHold, 10, {.long_ttl = true, .trusts_the_whole_ttl = true}},
        Wrong{"G1_left_out", kTwoHold, 9, {.quarantine = Quarantine::none}},
        Wrong{"G1_repairs_that_count_at_once",
              kTwoHold,
              14,
              {.quarantine = Quarantine::no_acquire, .repair = Repair::in_the_extension}},
        Wrong{"G1_repairs_that_count_in_the_next_round",
              kTwoHold,
              16,
              {.quarantine = Quarantine::no_acquire, .repair = Repair::at_once}},
        Wrong{"G1_repairs_after_a_majority_of_plain_extensions",
              kTwoHold,
              20,
              {.quarantine = Quarantine::no_acquire}},
        Wrong{"G3_a_quorum_is_enough",
              kTwoHold,
              11,
              {.restarts = 2, .first_start = FirstStart::a_quorum_is_young}},
        Wrong{
            "G5_left_out", kTwoHold, 12, {.restarts = 3, .first_start = FirstStart::all_are_young}},
        Wrong{"G5_keys_that_count_as_votes", kTwoHold, 15, {.put_back = PutBack::as_a_vote}},
        Wrong{"H2_an_extension_after_the_validity",
              kRevived,
              9,
              {.restarts = 0, .repair = Repair::never, .extends_after_the_validity = true}}),
    [](const auto& wrong) { return std::string(wrong.param.name); });

}  // namespace
}  // namespace quorumlock::model
