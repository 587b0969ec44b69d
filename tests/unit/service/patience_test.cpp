// Calls that succeed because the service is patient: bursts (rule B1), distant servers (rule T5),
// outages (rule E6), missing votes (rule H3) and connections that have died (rule A10).
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "tests/support/distant_stores.h"
#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

constexpr int kBurst = 1100;  // More than SimpleNode::kMaxBacklog.

std::vector<Operation<Lock>> try_many(LockService& locks) {
    std::vector<Operation<Lock>> tries;
    tries.reserve(kBurst);
    for (int i = 0; i < kBurst; ++i) tries.push_back(locks.try_acquire(std::to_string(i)));
    return tries;
}

TEST(service_burst, acquires_extensions_and_releases_wait_for_room) {
    DistantStores world(1);
    LockService& locks = world.open({20ms});
    std::vector<Lock> held;
    for (auto& one : try_many(locks)) {
        auto lock = one.get();
        ASSERT_TRUE(lock) << lock.error();
        held.push_back(*std::move(lock));
    }
    std::vector<Operation<void>> calls;
    calls.reserve(held.size());
    for (Lock& lock : held) calls.push_back(lock.extend(40s));
    for (auto& call : std::exchange(calls, {})) ASSERT_TRUE(call.get());
    for (Lock& lock : held) calls.push_back(lock.release());
    held.clear();  // A queued release outlives its handle.
    const auto again = locks.try_acquire(std::to_string(kBurst - 1)).get();
    EXPECT_TRUE(again) << "it overtook the release";
    for (auto& call : calls) ASSERT_TRUE(call.get());
    EXPECT_EQ(locks.stats().leases, 1U);
}

TEST(service_burst, queued_calls_end_with_a_cancel_or_a_close) {
    DistantStores world(1);
    LockService& locks = world.open({20ms});
    auto held = locks.try_acquire("held").get();
    ASSERT_TRUE(held);
    auto tries = try_many(locks);
    std::stop_source stop;
    auto cancelled = locks.try_acquire("last", {}, stop.get_token());
    auto release = held->release();
    world.time.run();
    stop.request_stop();
    EXPECT_EQ(cancelled.get().error().code(), Errc::cancelled);
    EXPECT_TRUE(locks.close_now().get());
    EXPECT_EQ(tries.back().get().error().code(), Errc::closed);
    EXPECT_EQ(release.get().error().code(), Errc::closed);
    EXPECT_LE(world.stores[0].keys["held"].until, world.time.now());
    EXPECT_LT(world.stores[0].acquires, kBurst / 2);
}

TEST(service_burst, nothing_is_queued_for_more_than_30_s) {
    DistantStores world(1);
    LockService& locks = world.open({1h});
    auto tries = try_many(locks);
    const Instant began = world.time.now();
    EXPECT_EQ(tries.back().get().error().code(), Errc::no_quorum);
    EXPECT_EQ(world.time.now() - began, 30s);
}

TEST(service_distance, the_time_limit_follows_the_round_trip) {
    DistantStores world(3);
    auto lock = world.open({150ms, 150ms, 150ms}).acquire("r", {.ttl = 2s, .renew = true}).get();
    ASSERT_TRUE(lock) << lock.error();
    world.time.advance(10s);
    EXPECT_TRUE(lock->held());
    EXPECT_TRUE(lock->release().get());
}

TEST(service_distance, a_time_limit_that_is_too_short_is_named) {
    DistantStores world(3);
    const auto lock = world.open({150ms, 150ms, 150ms}, {.node_timeout = 100ms}).acquire("r").get();
    ASSERT_FALSE(lock);
    EXPECT_THAT(lock.error().message(),
                ::testing::HasSubstr("raise node_timeout (--node-timeout), now 100 ms"));
}

TEST(service_distance, a_wait_names_the_time_limit_and_not_that_of_its_last_try) {
    ServiceWorld world(1);
    world.open();
    world.nodes[0]->mode = ScriptedNode::Mode::fail;
    world.nodes[0]->cause = {CauseClass::unresponsive, "does not reply"};
    const auto lock = world.after(1s, world.locks->acquire("r", {.wait = 1s}));
    ASSERT_FALSE(lock);
    EXPECT_THAT(lock.error().message(), ::testing::HasSubstr("now 500 ms"));
}

TEST(service_outage, a_lock_that_needs_a_minority_makes_it_reconnect) {
    DistantStores world(3);
    world.stores[2].keys["r"] = {"a leftover", Instant::max()};
    auto lock = world.open({1ms, 1ms, 1ms}).acquire("r", {.ttl = 10s, .renew = true}).get();
    ASSERT_TRUE(lock) << lock.error();
    world.stores[1].down = true;
    world.time.advance(5s);
    world.stores[1].down = false;
    world.time.advance(20s);
    EXPECT_TRUE(lock->held());
}

/// `run` stops its job when a quarter of the TTL is left.
TEST(service_outage, a_renewed_lock_survives_what_the_guarantees_say) {
    for (const Nanos ttl : {2s, 30s}) {
        for (const auto& [outage, spare] :
             {std::pair(ttl / 2, Nanos{0}), std::pair(ttl / 3, ttl / 4)}) {
            for (int percent = 28; percent < 36; ++percent) {  // around the first renewal
                DistantStores world(3);
                auto lock =
                    world.open({1ms, 1ms, 1ms}).acquire("r", {.ttl = ttl, .renew = true}).get();
                ASSERT_TRUE(lock);
                world.time.advance(ttl * percent / 100);
                for (DistantStore& store : world.stores) store.down = true;
                world.time.advance(outage);
                for (DistantStore& store : world.stores) store.down = false;
                const Instant end = lock->validity_end();
                const Nanos soon = ttl / 50 + 50ms;  // Rules E6 and N23
                world.time.advance(std::min(soon, end - spare - world.time.now()));
                EXPECT_GT(lock->validity_end(), end) << percent;
            }
        }
    }
}

TEST(service_votes, a_lock_without_renewal_gets_its_missing_votes) {
    ServiceWorld world(5);
    world.open();
    world.nodes[3]->mode = ScriptedNode::Mode::fail;
    world.nodes[4]->keys["r"] = {"a loser", world.env.now() + 100ms};
    const auto lock = world.try_acquire("r", 30s);
    ASSERT_TRUE(lock);
    ASSERT_EQ(lock->votes(), 3);
    const Instant end = lock->validity_end();
    world.nodes[3]->mode = ScriptedNode::Mode::normal;
    world.env.advance(200ms);
    EXPECT_EQ(lock->votes(), 5);
    EXPECT_EQ(world.holding("r"), 5);
    EXPECT_EQ(lock->validity_end(), end);
    EXPECT_EQ(world.nodes[0]->log.size(), 1U) << "a node that has the key is left alone";
}

void set_connected(ServiceWorld& world, bool connected) {
    world.set_all(connected ? ScriptedNode::Mode::normal : ScriptedNode::Mode::fail);
    for (ScriptedNode* node : world.nodes) node->change(connected, true);
}

TEST(service_reconnect, a_try_whose_connections_broke_asks_once_more) {
    ServiceWorld world(3);
    world.open();
    for (ScriptedNode* node : world.nodes) node->cause = {CauseClass::broken, "reset"};
    set_connected(world, false);
    auto operation = world.locks->try_acquire("r");
    world.env.advance(50ms);
    set_connected(world, true);
    EXPECT_TRUE(world.after(5ms, std::move(operation)));
    ASSERT_EQ(world.nodes[0]->tokens.size(), 2U);
    EXPECT_NE(world.nodes[0]->tokens[0], world.nodes[0]->tokens[1]);

    set_connected(world, false);
    auto in_vain = world.locks->try_acquire("s");
    world.env.advance(999ms);
    EXPECT_FALSE(in_vain.done()) << "it waits for connect_timeout";
    EXPECT_EQ(world.after(1ms, std::move(in_vain)).error().code(), Errc::no_quorum);
    EXPECT_EQ(world.nodes[0]->tokens.size(), 3U);
}

TEST(service_reconnect, a_try_stops_waiting_when_the_servers_are_down) {
    ServiceWorld world(3);
    world.open();
    for (ScriptedNode* node : world.nodes) node->cause = {CauseClass::broken, "reset"};
    set_connected(world, false);
    auto operation = world.locks->try_acquire("r");
    world.env.advance(50ms);
    for (ScriptedNode* node : world.nodes) node->cause = {CauseClass::unreachable, "refused"};
    world.env.advance(5ms);
    ASSERT_TRUE(operation.done());
    EXPECT_EQ(operation.get().error().code(), Errc::no_quorum);
}

TEST(service_reconnect, silence_counts_as_a_dead_connection_only_after_idle_time) {
    for (const Nanos idle : {0s, 5s}) {
        ServiceWorld world(3);
        world.open();
        ASSERT_TRUE(world.try_acquire("warm").has_value());
        world.env.advance(idle);
        world.set_all(ScriptedNode::Mode::hang);
        auto operation = world.locks->try_acquire("r");
        world.env.run();
        for (ScriptedNode* node : world.nodes) {
            node->cause = {CauseClass::unresponsive, "no answer"};
            node->change(false, true);
        }
        world.env.advance(700ms);
        set_connected(world, true);
        EXPECT_EQ(world.after(5ms, std::move(operation)).has_value(), idle > 0s);
    }
}

}  // namespace
}  // namespace quorumlock::testing
