// Which keys count after a server has lost them or has restarted, in virtual time. Rules G5 and H4.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/service_world.h"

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

}  // namespace
}  // namespace quorumlock::testing
