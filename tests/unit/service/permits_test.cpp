// Several permits of a semaphore, and what its calls cost. Rules S3 and S4.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <vector>

#include <quorumlock/observer.h>

#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

/// Scripted nodes have neither a line nor a survey.
class PermitsInTime : public ::testing::Test {
  protected:
    struct Calls final : Observer {
        void on_acquire(const AcquireEvent& /*event*/) override { ++count; }
        int count = 0;
    };
    void take_elsewhere(const char* slot) {
        for (auto* node : world.nodes) node->keys[slot] = {"foreign", world.env.now() + 1h};
    }

    std::shared_ptr<Calls> calls = std::make_shared<Calls>();
    ServiceWorld world{3, {.observer = calls}};
    LockService& locks = world.open();
};

TEST_F(PermitsInTime, a_try_gets_all_or_none) {
    take_elsewhere("{r}:1");
    const auto refused = world.after(0s, locks.acquire_slots("r", 3, 3));
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message(), ::testing::StartsWith("r: fewer than 3 of the 3 slots"));
    const auto two = world.after(0s, locks.acquire_slots("r", 3, 2)).value();
    ASSERT_EQ(two.size(), 2U);
    EXPECT_EQ(two[0].slot(), 0);
    EXPECT_EQ(two[1].slot(), 2);
    EXPECT_EQ(calls->count, 2) << "the observer sees calls, not attempts";
}

TEST_F(PermitsInTime, a_waiter_holds_none_of_its_slots) {
    take_elsewhere("{r}:1");
    auto waiting = locks.acquire_slots("r", 3, 3, {.wait = 1min});
    for (int i = 0; i < 20; ++i) {
        world.env.advance(200ms);
        ASSERT_EQ(world.holding("{r}:0") + world.holding("{r}:2"), 0);
    }
    world.scripted.forget("{r}:1");
    EXPECT_EQ(world.after(1s, std::move(waiting)).value().size(), 3U);
}

TEST_F(PermitsInTime, later_callers_do_not_starve_one_that_needs_several) {
    Lock one = world.after(0s, locks.acquire_slot("r", 2)).value();
    auto both = locks.acquire_slots("r", 2, 2, {.wait = 1min});
    auto later = locks.acquire_slot("r", 2, {.wait = 1min});
    EXPECT_FALSE(world.after(1s, locks.acquire_slot("r", 2)));
    EXPECT_FALSE(later.done());
    one = Lock();
    EXPECT_TRUE(world.after(1s, std::move(both)));
    EXPECT_TRUE(world.after(1s, std::move(later)));
}

TEST_F(PermitsInTime, more_permits_than_slots_are_refused) {
    for (const int permits : {-1, 0, 4, 65'537}) {
        const Error error = locks.acquire_slots("r", 3, permits, {.wait = 1min}).get().error();
        EXPECT_EQ(error.code(), Errc::invalid_argument);
        EXPECT_THAT(error.message(), ::testing::HasSubstr("number of slots, which is 3"));
    }
}

TEST_F(PermitsInTime, each_of_many_waiters_costs_one_attempt) {
    std::vector<Operation<Lock>> all;
    all.reserve(400);
    for (int i = 0; i < 400; ++i) all.push_back(locks.acquire_slot("r", 200, {.wait = 1min}));
    world.env.advance(5s);
    EXPECT_EQ(locks.stats().leases, 200U);
    for (auto& each : all) ASSERT_TRUE(world.after(0s, std::move(each)));
    EXPECT_EQ(world.scripted[0].count("acquire"), 400U);
}

}  // namespace
}  // namespace quorumlock::testing
