// Which locks are renewed if the caller does not say. Rule E5.
#include <gtest/gtest.h>

#include <vector>

#include <quorumlock/named_locks.h>
#include <quorumlock/testing/scripted_node.h>
#include <quorumlock/testing/virtual_time.h>

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class DefaultRenewal : public ::testing::Test {
  protected:
    bool outlasts_its_ttl(const char* name) {
        time.advance(5min);
        return nodes.holding(name) == 3;
    }

    VirtualTime time;
    const ScriptedNodes nodes{3};
    LockService locks = time.open({.nodes = nodes.factories()}).value();
    NamedLocks named = NamedLocks::over(locks);
};

TEST_F(DefaultRenewal, keeps_every_kind_of_handle) {
    std::vector<Lock> held = locks.acquire_slots("permits", 3, 2).get().value();
    held.push_back(locks.acquire("plain").get().value());
    held.push_back(locks.try_acquire("own ttl", {.ttl = 2s}).get().value());
    held.push_back(locks.acquire("reader", {.shared = true}).get().value());
    held.push_back(locks.acquire_slot("slot", 3).get().value());
    time.advance(5min);
    for (const Lock& lock : held) EXPECT_TRUE(lock.held()) << lock.resource();
}

TEST_F(DefaultRenewal, keeps_the_lock_of_a_block) {
    const auto work = [this] { return outlasts_its_ttl("r"); };
    EXPECT_TRUE(locks.with_lock("r", {}, [&](Lock&) { return work(); }).value());
    EXPECT_TRUE(named.execute("r", work)->value());
    EXPECT_TRUE(named.execute("r", work, 2s)->value());
    EXPECT_TRUE(named.execute("r", work, {.wait = 1s})->value());
}

TEST_F(DefaultRenewal, lets_a_lock_without_a_handle_expire) {
    ASSERT_TRUE(named.try_acquire("by time", 2s).get().value());
    ASSERT_TRUE(named.try_acquire("by options", {.wait = 1s}).get().value());
    EXPECT_FALSE(outlasts_its_ttl("by time"));
    EXPECT_FALSE(outlasts_its_ttl("by options"));
}

TEST_F(DefaultRenewal, gives_way_to_the_field_on) {
    AcquireOptions off;
    off.renew.on = false;
    const Lock lock = locks.acquire("off", off).get().value();
    EXPECT_FALSE(outlasts_its_ttl("off"));
    NamedLockOptions on;
    on.renew.on = true;
    ASSERT_TRUE(named.try_acquire("on", on).get().value());
    EXPECT_TRUE(outlasts_its_ttl("on"));
}

TEST_F(DefaultRenewal, does_not_stop_a_job_from_standing_by) {
    EXPECT_EQ(OnceOptions::from(AcquireOptions{.ttl = 5s}).wait, OnceOptions{}.wait);
    EXPECT_EQ(OnceOptions::from(AcquireOptions{.renew = true}).wait, 0s);
}

}  // namespace
}  // namespace quorumlock::testing
