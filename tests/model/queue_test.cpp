// The waiting machine in every order of events. Rules S3, S4, U2, U3, U5 and W1.
//
// - No deadlock, and no idling: when nothing is under way, no waiter has a slot, and none that is
//   called has enough free slots.
// - No starvation: nobody takes what a waiter needs that was in the line before. Every attempt
//   has a new number, so callers that hinder each other forever would have endless states.
#include <string>
#include <unordered_set>
#include <vector>

#include <gtest/gtest.h>

#include "tests/model/queue_world.h"

namespace quorumlock::model {
namespace {

struct Explored {
    std::string failure;
    std::size_t states = 0;
};

Explored explore(const QueueRules& rules) {
    const auto hash = [](const QueueWorld& world) { return world.hash(); };
    std::unordered_set<QueueWorld, decltype(hash)> seen;
    std::vector<const QueueWorld*> open{&*seen.emplace(rules).first};
    for (std::size_t next = 0; next < open.size(); ++next) {
        if (const std::string why = open[next]->violation(); !why.empty())
            return {why, seen.size()};
        if (seen.size() > 1'000'000) return {"it never ends", seen.size()};
        for (QueueWorld& world : open[next]->successors()) {
            const auto [at, fresh] = seen.insert(std::move(world));
            if (fresh) open.push_back(&*at);
        }
    }
    return {"", seen.size()};
}

void expect_served(const std::vector<Wish>& wishes, std::size_t states) {
    const Explored found = explore({wishes});
    EXPECT_EQ(found.failure, "");
    EXPECT_EQ(found.states, states);
}

TEST(Queue, three_wait_for_a_lock) { expect_served({{}, {}, {}}, 18426); }
TEST(Queue, three_wait_for_two_slots) { expect_served({{1, 2}, {1, 2}, {1, 2}}, 14354); }
TEST(Queue, two_want_all_slots) { expect_served({{2, 2}, {2, 2}}, 1559); }
TEST(FullQueue, a_small_waiter_follows_a_large_one) {
    expect_served({{1, 2}, {2, 2}, {1, 2}}, 725731);
}
TEST(Queue, a_try_meets_a_large_waiter) { expect_served({{1, 2}, {2, 2}, {1, 2, false}}, 253189); }
TEST(Queue, a_raised_limit_is_used_while_others_wait_under_the_old_one) {
    expect_served({{1, 1, true, true}, {1, 1}, {1, 2}}, 9329);
}

TEST(Queue, W5_waiters_that_leave_gaps_are_served) {
    const Nanos round = std::chrono::milliseconds(1);
    EXPECT_EQ(explore({.wishes = {{}, {}, {1, 1, false}}, .round = round}).failure, "");
    EXPECT_EQ(explore({.wishes = {{1, 2}, {2, 2}}, .round = round}).failure, "");
}

TEST(Queue, W1_without_notifications_a_waiter_idles) {
    EXPECT_EQ(explore({.wishes = {{2, 2}, {1, 2}}, .notifies = false}).failure,
              "a waiter idles beside free slots");
}

TEST(Queue, U3_without_bells_a_waiter_idles) {
    EXPECT_EQ(explore({.wishes = {{}, {}, {}}, .rings = false}).failure,
              "a waiter idles beside free slots");
}

TEST(Queue, S4_a_waiter_that_ignores_those_ahead_starves_a_large_one) {
    EXPECT_EQ(
        explore({.wishes = {{1, 2, true, true}, {2, 2}, {1, 2}}, .counts_ahead = false}).failure,
        "a later caller takes what a waiter needs");
}

}  // namespace
}  // namespace quorumlock::model
