// Checks that the ledger of the contention tests finds the violations that it looks for.
#include "tests/support/grant_ledger.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include "tests/support/temp_dir.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

class GrantLedgerTest : public ::testing::Test {
  protected:
    static Instant at(int second) { return Instant(std::chrono::seconds(second)); }
    /// A grant that was requested and completed at these seconds.
    static Grant grant(std::uint64_t fence, int asked, int granted) {
        return {.resource = "r", .fence = fence, .asked = at(asked), .granted = at(granted)};
    }
    /// Adds a grant that was held from `granted` until `until`; 0: not known to have been held.
    void add(std::uint64_t fence, int asked, int granted, int until = 0) {
        (void)ledger_.write(grant(fence, asked, granted));
        if (until != 0) ledger_.was_held(grant(fence, asked, granted), at(until));
    }

    const TempDir dir_;
    GrantLedger ledger_{dir_.file("ledger")};
};

}  // namespace

TEST_F(GrantLedgerTest, is_made_by_several_at_once) {
    for (int round = 0; round < 20; ++round) {
        const std::string file = dir_.file("shared" + std::to_string(round));
        std::vector<std::thread> writers;
        for (std::uint64_t fence = 1; fence <= 6; ++fence) {
            writers.emplace_back([=] { (void)GrantLedger(file).write(grant(fence, 1, 2)); });
        }
        for (std::thread& writer : writers) writer.join();
        EXPECT_EQ(GrantLedger(file).grants(), 6);
    }
}

TEST_F(GrantLedgerTest, takes_holders_one_after_the_other_and_refuses_a_stale_write) {
    EXPECT_TRUE(ledger_.write(grant(5, 1, 2)));
    ledger_.was_held(grant(5, 1, 2), at(3));
    add(7, 1, 4, 5);                              // requested early, granted late
    EXPECT_FALSE(ledger_.write(grant(6, 2, 3)));  // its process was stopped meanwhile
    const Verdict v = ledger_.verdict();
    EXPECT_EQ(v.grants, 3);
    EXPECT_EQ(v.held, 2);
    EXPECT_EQ(v.refused, 1);
    EXPECT_EQ(v.violations + v.unordered + v.disordered + v.overlapping, 0) << v.first_violation;
}

TEST_F(GrantLedgerTest, finds_a_fence_that_was_given_twice) {
    add(5, 1, 2);
    add(5, 3, 4);
    EXPECT_EQ(ledger_.verdict().violations, 1);
    EXPECT_EQ(ledger_.verdict().first_violation, "fence 5 of r was given twice");
}

TEST_F(GrantLedgerTest, finds_a_fence_below_one_that_was_complete_before) {
    add(7, 1, 2);
    add(5, 3, 4);
    const Verdict v = ledger_.verdict();
    EXPECT_EQ(v.unordered, 1);
    EXPECT_EQ(v.disordered, 0) << "neither is known to have held";
}

TEST_F(GrantLedgerTest, finds_a_fence_below_that_of_a_former_holder) {
    add(7, 1, 3, 4);
    add(5, 2, 5, 6);
    const Verdict v = ledger_.verdict();
    EXPECT_EQ(v.unordered, 0) << "asked for at the same time";
    EXPECT_EQ(v.disordered, 1);
    EXPECT_EQ(v.overlapping, 0);
}

TEST_F(GrantLedgerTest, finds_two_that_held_at_once) {
    add(5, 1, 2, 5);
    add(6, 1, 4, 6);
    EXPECT_EQ(ledger_.verdict().overlapping, 1);
}

TEST_F(GrantLedgerTest, counts_those_that_hold_at_once_whatever_their_resources) {
    EXPECT_EQ(ledger_.most_at_once(), 0);
    for (const char* place : {"a", "b", "c"}) {
        Grant grant{.resource = place, .fence = 1, .asked = at(1), .granted = at(2)};
        (void)ledger_.write(grant);
        ledger_.was_held(grant, at(*place == 'a' ? 3 : 5));
    }
    add(5, 1, 3, 4);  // when the first had ended
    EXPECT_EQ(ledger_.most_at_once(), 3);
}

TEST_F(GrantLedgerTest, reports_when_grants_came_and_when_none_did) {
    add(5, 1, 2);
    add(6, 3, 4);
    add(7, 5, 9);
    EXPECT_EQ(ledger_.grants_between(at(2), at(9)), 2);
    EXPECT_EQ(ledger_.longest_pause(at(1), at(10)), 5s);
    EXPECT_EQ(ledger_.longest_pause(at(3), at(4)), 1s) << "that none came at all is a pause too";
    EXPECT_EQ(ledger_.longest_pause(at(2), at(30)), 21s);
    EXPECT_EQ(ledger_.first_asked_from(at(2)), at(4));
    EXPECT_EQ(ledger_.first_asked_from(at(6)), std::nullopt);
}

}  // namespace quorumlock::testing
