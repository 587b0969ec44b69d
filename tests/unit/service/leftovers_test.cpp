// Keys with a long TTL that no holder has, in virtual time. Rule R9.
#include <gmock/gmock.h>

#include <string>

#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

class LeftoverKeys : public ::testing::Test {
  protected:
    void leave(int node, char digit, const std::string& name = "r") {
        world.scripted[node].keys[name] = {std::string(32, digit), world.env.now() + 1h};
    }

    ServiceWorld world{3};
};

TEST_F(LeftoverKeys, a_program_that_uses_only_one_of_the_servers_keeps_its_lock) {
    leave(0, 'a');
    const Lock lock = world.after(1s, world.open().acquire("r", {.renew = true})).value();
    world.env.advance(10min);
    EXPECT_EQ(world.scripted[0].keys["r"].token, std::string(32, 'a'));
}

TEST_F(LeftoverKeys, a_waiter_leaves_them_and_names_the_remedy) {
    leave(0, 'a');
    leave(1, 'b');
    const auto refused = world.after(5min, world.open().acquire("r", {.wait = 4min}));
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message(), ::testing::HasSubstr("quorumlock break"));
    EXPECT_EQ(world.holding("r"), 2);
}

TEST_F(LeftoverKeys, a_try_for_a_slot_names_the_slot_that_they_block) {
    for (ScriptedNode* node : world.nodes) node->surveys = true;
    for (int node = 0; node < 3; ++node) leave(node, 'c', "{s}:0");
    leave(1, 'a', "{s}:1");
    leave(2, 'b', "{s}:1");
    const auto refused = world.after(5s, world.open().acquire_slot("s", 2));
    ASSERT_FALSE(refused);
    EXPECT_THAT(refused.error().message(), ::testing::HasSubstr("quorumlock break '{s}:1'"));
}

}  // namespace
}  // namespace quorumlock::testing
