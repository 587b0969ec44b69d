// Locks whose TTL is above max_ttl, and keys that are put back, in virtual time. Rules E8, E9, H3
// and H4.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

TEST(LongLock, is_held_for_its_whole_ttl_and_no_longer) {
    for (const Nanos ttl : {Nanos(61s), Nanos(10min), Nanos(24h)}) {
        ServiceWorld world(3);
        world.open();
        const Instant expiry = world.env.now() + ttl;
        auto lock = world.try_acquire("r", ttl);
        ASSERT_TRUE(lock);
        EXPECT_EQ(world.nodes[0]->keys.at("r").until, expiry);
        EXPECT_LT(lock->remaining(), 60s);
        world.env.advance(ttl - 1s);
        EXPECT_TRUE(lock->held());
        EXPECT_EQ(world.nodes[0]->keys.at("r").until, expiry);
        EXPECT_LE(world.nodes[0]->count("extend"), static_cast<std::size_t>(ttl / 17s));
        world.env.advance(1s);
        EXPECT_TRUE(lock->lost().stop_requested());
    }
}

TEST(LongLock, is_lost_without_a_confirmation_and_its_keys_stay) {
    ServiceWorld world(3);
    world.open();
    auto lock = world.try_acquire("r", 1h);
    world.set_all(ScriptedNode::Mode::fail);
    world.env.advance(60s);
    EXPECT_TRUE(lock->lost().stop_requested());
    world.set_all(ScriptedNode::Mode::normal);
    world.env.advance(30min);
    EXPECT_FALSE(lock->held());
    EXPECT_EQ(world.holding("r"), 3);
    EXPECT_TRUE(world.after(0s, lock->release()));
    EXPECT_EQ(world.holding("r"), 0);
}

TEST(LongLock, survives_an_outage_of_half_of_max_ttl) {
    ServiceWorld world(3);
    world.open();
    auto lock = world.try_acquire("r", 1h);
    for (Nanos calm = 2s; calm < 25s; calm += 1s) {
        world.set_all(ScriptedNode::Mode::fail);
        world.env.advance(30s);
        world.set_all(ScriptedNode::Mode::normal);
        world.env.advance(calm);
        ASSERT_TRUE(lock->held());
    }
}

TEST(LongLock, an_extension_makes_a_short_lock_long) {
    for (const bool renew : {false, true}) {
        ServiceWorld world(3);
        auto lock = world.after(0s, world.open().acquire("r", {.ttl = 1s, .renew = renew}));
        ASSERT_TRUE(world.after(0s, lock->extend(10min)));
        EXPECT_LT(lock->remaining(), 60s);
        world.env.advance(599s);
        EXPECT_TRUE(lock->held());
        world.env.advance(1s);
        EXPECT_EQ(lock->held(), renew);
    }
}

TEST(LongLock, keeps_its_last_ttl_when_renewal_stops) {
    ServiceWorld world(3);
    auto lock = world.after(0s, world.open().acquire("r", {.ttl = 10min, .renew = {5min, 1h}}));
    world.env.advance(69min);
    EXPECT_TRUE(lock->held());
    world.env.advance(1min);
    EXPECT_FALSE(lock->held());
    EXPECT_EQ(world.holding("r"), 0);
}

TEST(LongLock, a_key_that_is_put_back_gets_the_rest_of_the_ttl) {
    ServiceWorld world(3);
    world.open();
    auto lock = world.try_acquire("r", 1h);
    world.nodes[2]->forget("r");
    world.env.advance(20s);
    EXPECT_EQ(lock->votes(), 3);
    EXPECT_EQ(world.nodes[2]->keys.at("r").until, world.nodes[0]->keys.at("r").until);
}

TEST(LongLock, keeps_its_ttl_when_it_is_detached) {
    ServiceWorld world(3);
    world.open();
    world.try_acquire("r", 1h)->detach();
    world.env.advance(59min);
    EXPECT_EQ(world.holding("r"), 3);
    EXPECT_EQ(world.nodes[0]->count("extend"), 0U);
}

TEST(LongLock, strict_does_not_leave_it_alone) {
    std::string warning;
    ServiceOptions options;
    options.restart_guard = RestartGuard::strict;
    options.on_warning = [&](std::string_view text) { warning = text; };
    ServiceWorld world(3, options);
    LockService& locks = world.open();
    auto lock = world.try_acquire("r", 5min);
    const auto extended = world.after(0s, locks.extend("r", lock->token(), 61s));
    ASSERT_FALSE(extended);
    EXPECT_EQ(extended.error().code(), Errc::invalid_argument);
    lock->detach();
    world.env.advance(4min);
    EXPECT_TRUE(lock->held());
    EXPECT_THAT(warning, ::testing::HasSubstr("not detached"));
    lock->detach();
    EXPECT_FALSE(lock->held());
}

TEST(ReturnedKey, comes_as_soon_as_its_node_is_back) {
    ServiceWorld world(3);
    world.open();
    auto lock = world.try_acquire("r", 30s);
    world.env.advance(1s);
    world.nodes[2]->mode = ScriptedNode::Mode::fail;
    world.nodes[2]->change(false, true);
    ASSERT_TRUE(world.after(0s, lock->extend(60s)));
    world.env.advance(40s);
    ASSERT_EQ(world.holding("r"), 2);
    world.nodes[2]->mode = ScriptedNode::Mode::normal;
    world.nodes[2]->change(true, true);
    world.env.advance(1ms);
    world.nodes[0]->mode = ScriptedNode::Mode::fail;
    EXPECT_TRUE(world.after(0s, lock->extend(60s)));
}

TEST(ReturnedKey, a_bare_majority_survives_a_crash_right_after_the_grant) {
    ServiceWorld world(3);
    world.open();
    world.nodes[2]->next = {ScriptedNode::Mode::refuse};
    auto lock = world.try_acquire("r", 30s);
    world.nodes[0]->mode = ScriptedNode::Mode::fail;
    world.env.advance(1s);
    EXPECT_TRUE(world.after(0s, lock->extend(30s)));
}

TEST(ReturnedKey, does_not_revive_a_lock_that_a_majority_has_deleted) {
    ServiceWorld world(3);
    world.open();
    auto lock = world.try_acquire("r", 30s);
    world.env.advance(1s);
    world.nodes[2]->mode = ScriptedNode::Mode::hang;
    ASSERT_TRUE(world.after(0s, lock->extend(30s)));
    world.nodes[1]->forget("r");
    world.nodes[2]->forget("r");
    world.nodes[2]->wake();
    world.env.advance(1s);
    ASSERT_EQ(world.holding("r"), 2);
    EXPECT_FALSE(world.after(0s, lock->extend(60s)));
    world.env.advance(29s);
    EXPECT_FALSE(lock->held());
}

}  // namespace
}  // namespace quorumlock::testing
