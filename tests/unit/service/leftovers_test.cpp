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

class ConnectingServer : public LeftoverKeys {
  protected:
    ConnectingServer() {
        far().is_ready = far().is_settled = false;
        far().mode = ScriptedNode::Mode::fail;
    }
    ScriptedNode& far() { return world.scripted[2]; }
};

TEST_F(ConnectingServer, a_try_that_one_key_refuses_waits_for_it) {
    leave(0, 'a');
    auto trying = world.open().try_acquire("r");
    world.env.advance(500ms);
    const std::size_t attempts = world.nodes[1]->count("acquire");
    world.env.advance(300ms);
    ASSERT_FALSE(trying.done());
    EXPECT_EQ(world.nodes[1]->count("acquire"), attempts);
    EXPECT_FALSE(world.nodes[1]->holds("r")) << "it keeps no vote meanwhile";
    far().mode = ScriptedNode::Mode::normal;
    far().change(/*ready_now=*/true, /*settled_now=*/true);
    EXPECT_TRUE(world.after(10ms, std::move(trying)));
}

TEST_F(ConnectingServer, so_does_a_try_for_permits) {
    for (ScriptedNode* node : world.nodes) node->surveys = true;
    leave(0, 'a', "{s}:0");
    auto trying = world.open().acquire_slots("s", 2, 2);
    world.env.advance(800ms);
    ASSERT_FALSE(trying.done());
    far().mode = ScriptedNode::Mode::normal;
    far().change(/*ready_now=*/true, /*settled_now=*/true);
    EXPECT_TRUE(world.after(10ms, std::move(trying)));
}

TEST_F(ConnectingServer, the_try_fails_if_it_never_settles) {
    leave(0, 'a');
    auto trying = world.open().try_acquire("r");
    world.env.advance(3200ms);
    ASSERT_TRUE(trying.done());
    EXPECT_EQ(trying.get().error().code(), Errc::contended);
}

TEST_F(ConnectingServer, the_try_fails_when_its_first_connect_does) {
    leave(0, 'a');
    auto trying = world.open().try_acquire("r");
    world.env.advance(1s);
    far().change(/*ready_now=*/false, /*settled_now=*/true);
    world.env.advance(200ms);
    ASSERT_TRUE(trying.done());
    EXPECT_EQ(trying.get().error().code(), Errc::contended);
}

TEST_F(ConnectingServer, a_try_that_meets_a_holder_does_not_wait_for_it) {
    leave(0, 'a');
    leave(1, 'a');
    auto trying = world.open().try_acquire("r");
    world.env.advance(110ms);
    ASSERT_TRUE(trying.done());
    EXPECT_EQ(trying.get().error().code(), Errc::contended);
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
