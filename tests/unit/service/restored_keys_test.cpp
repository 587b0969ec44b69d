// Which keys count after a server has lost them or has restarted, in virtual time. Rules G5 and H4.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include <quorumlock/testing/virtual_time.h>

#include "tests/support/service_world.h"
#include "tests/unit/service/redis_service_fixture.h"

namespace quorumlock::testing {
namespace {

using Mode = ScriptedNode::Mode;

TEST(RestoredKeys, a_second_repair_does_not_revive_a_broken_lock) {
    ServiceWorld world(3);
    world.open();
    ScriptedNode& slow = *world.nodes[2];
    slow.next = {Mode::unknown};
    slow.mode = Mode::hang;
    Lock lock = world.try_acquire("r", 30s).value();
    world.env.advance(100ms);
    ASSERT_TRUE(world.after(0s, lock.extend(30s)));
    ASSERT_EQ(slow.count("extend"), 2U) << "the new lock and the extension both look for the key";
    slow.wake();
    slow.next = {Mode::normal, Mode::hang};
    world.env.advance(200ms);
    EXPECT_EQ(slow.count("heal"), 1U);
    world.nodes[1]->forget("r");
    slow.forget("r");
    slow.wake();
    world.env.advance(1s);
    EXPECT_FALSE(world.after(0s, lock.extend(30s)));
}

TEST(RestoredKeys, a_lock_is_new_only_for_a_few_seconds) {
    ServiceWorld world(3);
    world.open();
    world.nodes[2]->mode = Mode::refuse;
    Lock lock = world.try_acquire("r", 30s).value();
    world.env.advance(5s);
    world.nodes[1]->forget("r");
    world.nodes[2]->mode = Mode::normal;
    world.env.advance(3s);
    ASSERT_GT(world.nodes[2]->count("heal"), 0U);
    EXPECT_FALSE(world.after(0s, lock.extend(30s))) << "its first key there needs a proof too";
}

TEST(RestoredKeys, a_key_that_is_gone_again_in_the_round_of_its_proof_is_not_a_vote) {
    ServiceWorld world(3);
    world.open();
    Lock lock = world.try_acquire("r", 30s).value();
    ScriptedNode& flaky = *world.nodes[0];
    flaky.next = {Mode::lose, Mode::normal, Mode::refuse};
    ASSERT_TRUE(world.after(0s, lock.extend(30s)));
    world.env.advance(1s);
    ASSERT_TRUE(flaky.next.empty());
    EXPECT_EQ(lock.votes(), 2);
}

TEST(RestoredKeys, a_repair_that_a_failed_downgrade_has_cut_off_is_sent_again) {
    const ScriptedNodes nodes(3);
    VirtualTime time;
    LockService locks = time.open({.nodes = nodes.factories()}).value();
    Lock lock = locks.acquire("r").get().value();
    nodes[0].next = {Mode::lose, Mode::hang};
    ASSERT_TRUE(lock.extend(30s).get());
    ASSERT_EQ(nodes[0].count("heal"), 1U);
    nodes[1].change(/*ready_now=*/false, /*settled_now=*/true);
    ASSERT_EQ(lock.downgrade().get().error().code(), Errc::no_quorum);
    nodes[1].change(/*ready_now=*/true, /*settled_now=*/true);
    ASSERT_TRUE(lock.extend(30s).get());
    EXPECT_TRUE(nodes[0].holds("r"));
}

class RestoredRedisKeys : public RedisServiceTest {
  protected:
    const char* reply_to(const std::string& command) override {
        commands += command + "\n";
        return RedisServiceTest::reply_to(command);
    }
    std::string commands;
};

TEST_F(RestoredRedisKeys, a_set_restores_the_keys_that_it_won_before_a_restart) {
    const ScriptedNodes others(2);
    open({.node_timeout = 10s, .nodes = others.factories()});
    others[0].next = {Mode::normal, Mode::hang};
    others[1].next = {Mode::normal, Mode::refuse};
    auto both = locks->acquire_all({"early", "late"}, kTry);
    env.run();
    stop_server(Connects::refused);
    start_server_after(10ms);
    env.advance(100ms);
    ASSERT_FALSE(both.done());
    others[0].wake();
    env.advance(3s);
    ASSERT_TRUE(both.get());
    EXPECT_THAT(commands, ::testing::ContainsRegex("EXTEND[ 1]*early"));
    close();
}

TEST(RestoredKeys, an_extension_by_owner_token_counts_no_quarantined_server) {
    for (const RestartGuard guard :
         {RestartGuard::automatic, RestartGuard::strict, RestartGuard::off}) {
        ServiceWorld world(3, {.restart_guard = guard});
        LockService& locks = world.open();
        Lock lock = world.try_acquire("r", 30s).value();
        const auto extend = [&] { return world.after(0s, locks.extend("r", lock.token(), 50s)); };
        world.nodes[2]->change(/*ready_now=*/false, /*settled_now=*/true);
        EXPECT_TRUE(extend());
        EXPECT_EQ(world.nodes[2]->keys.at("r").until, world.env.now() + 50s);
        world.nodes[1]->mode = Mode::fail;
        EXPECT_EQ(extend().has_value(), guard == RestartGuard::off);
        EXPECT_TRUE(world.after(0s, lock.extend(30s))) << "the holder knows its key";
        world.nodes[2]->change(/*ready_now=*/true, /*settled_now=*/true);
        EXPECT_TRUE(extend());
    }
}

TEST_F(RestoredRedisKeys, strict_refuses_the_only_server_to_an_owner_token_in_its_quarantine) {
    open({.restart_guard = RestartGuard::strict});
    const std::string token(32, 'a');
    stop_server(Connects::refused);
    start_server_after(10ms);
    EXPECT_EQ(time_to_succeed(locks->extend("r", token, 30s)), -1);
    env.advance(80s);
    EXPECT_EQ(time_to_succeed(locks->extend("r", token, 30s)), 0);
}

TEST(RestoredKeys, strict_counts_a_cluster_whose_other_member_has_failed) {
    ServiceWorld world(1, {.restart_guard = RestartGuard::strict});
    LockService& locks = world.open();
    const Lock lock = world.try_acquire("r", 30s).value();
    world.nodes[0]->change(/*ready_now=*/false, /*settled_now=*/true);
    EXPECT_TRUE(world.after(0s, locks.extend("r", lock.token(), 30s)));
}

// A proxy passes a request to a server that has just restarted, so the answer is unknown.
TEST(RestoredKeys, an_unconfirmed_key_has_no_vote_in_a_quarantine) {
    for (const bool by_repair : {false, true}) {
        ServiceWorld world(3);
        world.open();
        ScriptedNode& restarted = *world.nodes[2];
        restarted.next = {Mode::unknown};
        if (by_repair) restarted.next = {Mode::refuse, Mode::normal, Mode::unknown};
        Lock lock = world.try_acquire("r", 30s).value();
        while (!restarted.next.empty()) world.env.advance(1ms);
        restarted.keys["r"] = world.nodes[0]->keys.at("r");
        restarted.change(/*ready_now=*/false, /*settled_now=*/true);
        world.nodes[1]->mode = Mode::fail;
        world.env.advance(1s);
        EXPECT_FALSE(world.after(0s, lock.extend(30s)));
        restarted.change(/*ready_now=*/true, /*settled_now=*/true);
        EXPECT_TRUE(world.after(0s, lock.extend(30s)));
    }
}

}  // namespace
}  // namespace quorumlock::testing
