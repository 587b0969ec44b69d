// Across a network, names that other clients have used cost no second round trip. Rule F9.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {
namespace {

constexpr int kTimedAcquires = 400;

Plan plan_with_round_trip(std::uint64_t seed, int servers, Time trip) {
    Plan plan = Drill::draw_plan(seed, servers, 2);
    for (NodePlan& node : plan.nodes) {
        node.base = trip / 2;
        node.jitter = trip / 20;
    }
    for (ProcessPlan& process : plan.processes) process.longest_lag = 0;
    return plan;
}

/// Another process uses a fifth of the names first.
int acquires_with_a_second_trip(const Plan& plan, Time trip) {
    Drill drill(plan, false);
    for (const auto& service : drill.stage.services) service->open();
    drill.pass(2 * kSecond, 3 * kSecond);
    const auto time_to_acquire = [&](std::size_t process, const std::string& name) {
        const Time start = drill.now();
        Time took = 0;
        drill.stage.services[process]->locks().acquire(name).then([&](const Result<Lock>& lock) {
            EXPECT_TRUE(lock.has_value());
            took = drill.now() - start;
        });
        drill.pass(5 * trip, 6 * trip);
        return took;
    };
    int slow = 0;
    for (int i = 0; i < kTimedAcquires; ++i) {
        const std::string name = std::to_string(i);
        if (drill.luck.chance(1, 5)) time_to_acquire(1, name);
        const Time took = time_to_acquire(0, name);
        EXPECT_GE(took, trip);
        slow += took >= 2 * trip ? 1 : 0;
    }
    drill.finish();
    return slow;
}

TEST(RoundTrips, an_acquire_takes_one_at_p99_though_others_have_used_a_fifth_of_the_names) {
    std::uint64_t seed = 0;
    for (const int servers : {1, 3, 5}) {
        for (const Time trip : {kMilli, 20 * kMilli}) {
            const Plan plan = plan_with_round_trip(++seed, servers, trip);
            EXPECT_LT(acquires_with_a_second_trip(plan, trip), kTimedAcquires / 100)
                << servers << " servers, " << trip / kMilli << " ms";
        }
    }
}

}  // namespace
}  // namespace quorumlock::sim
