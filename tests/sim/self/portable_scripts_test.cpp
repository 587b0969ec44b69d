// Our scripts declare their keys and return integers: rule N21. The simulated servers stop the
// program otherwise. sim_tests runs these tests under Lua 5.1, and lua54_tests under Lua 5.4.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <thread>

#include <quorumlock/lock_service.h>

#include "lib/nodes/redis/redis_scripts.h"
#include "tests/sim/plan/schedule_plan.h"
#include "tests/sim/redis/lua.h"
#include "tests/sim/redis/sha1.h"
#include "tests/sim/self/redis_fixture.h"
#include "tests/sim/simulation/crowd.h"
#include "tests/sim/simulation/drill.h"
#include "tests/sim/simulation/relay.h"
#include "tests/sim/simulation/schedule.h"
#include "tests/sim/simulation/simulation.h"
#include "tests/support/simulated_server.h"

namespace quorumlock::sim {
namespace {

using namespace std::chrono_literals;

class PortableScripts : public RedisFixture {
  protected:
    PortableScripts() { redis.state.checks_scripts = true; }

    /// No notifications, and no bells.
    static SimRedisState like_dragonfly() {
        SimRedisState state;
        state.checks_scripts = state.refuses_bells = state.no_tracking = true;
        return state;
    }
};

TEST_F(PortableScripts, the_checks_stop_a_bad_script) {
    ::testing::GTEST_FLAG(death_test_style) = "threadsafe";
    EXPECT_EQ(say({"EVAL", "return _VERSION", "0"}), "$7\r\n" QUORUMLOCK_LUA_VERSION "\r\n");
    EXPECT_DEATH(say({"EVAL", "return {1, 0.5}", "0"}), "returns a float");
    EXPECT_DEATH(say({"EVAL", "redis.pcall('DEL', 'a', 'b')", "1", "a"}), "undeclared key");
}

TEST_F(PortableScripts, they_work_under_faults) {
    const auto check = [](const Outcome& outcome, std::uint64_t seed) {
        EXPECT_FALSE(outcome.violation) << "seed " << seed;
    };
    for (std::uint64_t seed = 1; seed <= 160; ++seed) {
        if (is_drill(seed)) {
            check(run_drill(seed, false), seed);
        } else if (seed <= 40) {
            check(run_seed(seed), seed);
        }
        if (SchedulePlan::belongs_to(seed)) check(run_schedule(seed, false), seed);
        if (has_relay(seed)) check(run_relay(seed, false), seed);
        if (has_crowd(seed)) check(run_crowd(seed, false), seed);
    }
    // The next tests run the other scripts.
    for (const std::string_view script :
         {nodes::kAcquireScript, nodes::kRaiseScript, nodes::kExtendScript, nodes::kReleaseScript,
          nodes::kFindDeleteScript, nodes::kSwapScript, nodes::kAcquireSharedScript,
          nodes::kRaiseSharedScript, nodes::kSharedScript, nodes::kAnnounceScript,
          nodes::kLineScript, nodes::kMarkScript, nodes::kReadMarkScript, nodes::kPromotionScript,
          nodes::kRecordScript, nodes::kServerMarkScript, nodes::kProbationScript,
          nodes::kDigestScript}) {
        EXPECT_TRUE(LuaEngine::of_this_thread().has_run(sha1_hex(script))) << script.substr(0, 200);
    }
}

TEST_F(PortableScripts, a_counter_is_restored) {
    const std::string token(32, 'a');
    say({"SET", "r", token});
    EXPECT_EQ(
        say({"EVAL", nodes::kRestoreCounterScript, "2", "r", "c", token, "1000000001", "500"}),
        ":1\r\n");
    EXPECT_EQ(say({"PTTL", "c"}), ":500\r\n");
}

TEST_F(PortableScripts, each_kind_of_lock_works_without_bells_and_can_be_inspected) {
    const testing::SimulatedServer server({}, like_dragonfly());
    LockService one = LockService::open(server.uri()).value();
    LockService two = LockService::open(server.uri()).value();
    Lock writer = one.acquire("a", {.ttl = 1min, .wait = 1min}).get().value();
    auto waiting = two.acquire("a", {.ttl = 1min, .wait = 1min, .shared = true});
    while (one.inspect("a").get().value().waiting.value() == 0) std::this_thread::sleep_for(1ms);
    EXPECT_EQ(one.inspect("a").get().value().nodes[0].fence, writer.fence());
    EXPECT_TRUE(writer.downgrade().get());
    Lock reader = waiting.get().value();
    EXPECT_GT(reader.fence(), writer.fence());
    EXPECT_TRUE(reader.extend(2min).get());
    EXPECT_TRUE(writer.release().get());
    EXPECT_TRUE(reader.release().get());

    Lock slot = one.acquire_slot("s", 1, {.ttl = 1min, .wait = 1min}).get().value();
    auto next = two.acquire_slot("s", 1, {.ttl = 1min, .wait = 1min});
    while (one.inspect_slots("s", 1).get().value().waiting.value() == 0)
        std::this_thread::sleep_for(1ms);
    EXPECT_EQ(one.inspect_slots("s", 3).get().value().slots_in_use, 1);
    EXPECT_TRUE(slot.release().get());
    EXPECT_TRUE(next.get());
}

}  // namespace
}  // namespace quorumlock::sim
