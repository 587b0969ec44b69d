// Renewals that are due while half of the backlog is taken by others. Rule E10.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

class RenewalQueue : public ::testing::Test {
  protected:
    static constexpr int kRoom = 8;

    RenewalQueue() {
        world.open();
        for (int i = 0; i < kRoom; ++i) hold({.ttl = 50s, .renew = {1s}});
    }
    /// Returns its index in `held`.
    std::size_t hold(const AcquireOptions& options) {
        const std::string name = "r" + std::to_string(held.size());
        held.push_back(world.after(0s, world.locks->acquire(name, options)).value());
        return held.size() - 1;
    }
    /// The first locks take all the room, and keep it.
    void stall(Nanos time) {
        node().mode = ScriptedNode::Mode::hang;
        world.env.advance(time);
        ASSERT_EQ(node().count("extend"), kRoom);
    }
    ScriptedNode& node() { return world.scripted[0]; }

    ServiceWorld world{1, {.node_timeout = 20s, .max_backlog = 2 * kRoom}};
    std::vector<Lock> held;
};

TEST_F(RenewalQueue, the_lock_that_expires_first_gets_the_next_room) {
    for (int i = 0; i < 2 * kRoom; ++i) hold({.ttl = 40s, .renew = {2s}});
    const std::size_t urgent = hold({.ttl = 10s, .renew = {3s}});
    stall(4s);
    node().next = {ScriptedNode::Mode::normal};
    held[0].detach();
    world.env.run();
    EXPECT_GT(held[urgent].remaining(), 9s);
}

TEST_F(RenewalQueue, catches_up_without_a_pause) {
    for (int i = 0; i < 100 * kRoom; ++i) hold({.ttl = 40s, .renew = {2s}});
    stall(4s);
    node().wake();
    world.env.advance(1ms);
    for (const Lock& lock : held) ASSERT_GT(lock.remaining(), 39s) << lock.resource();
}

TEST_F(RenewalQueue, a_lock_that_waits_for_room_is_reported_at_its_expiry) {
    const std::stop_token lost = held[hold({.ttl = 4s, .renew = {2s}})].lost();
    stall(4s);
    EXPECT_TRUE(lost.stop_requested());
}

TEST_F(RenewalQueue, starts_no_renewal_after_max_hold) {
    const std::size_t bounded = hold({.ttl = 10s, .renew = {2s, 3s}});
    stall(4s);
    node().wake();
    world.env.advance(1ms);
    EXPECT_LT(held[bounded].remaining(), 6s);
}

TEST_F(RenewalQueue, the_place_of_a_released_lock_renews_no_other) {
    const std::size_t released = hold({.ttl = 10s, .renew = {2s}});
    stall(4s);
    held[released] = {};
    world.env.run();
    node().next = {ScriptedNode::Mode::normal};
    const std::size_t successor = hold({.ttl = 5s, .renew = false});
    node().wake();
    world.env.advance(5s);
    EXPECT_FALSE(held[successor].held());
}

}  // namespace
}  // namespace quorumlock::testing
