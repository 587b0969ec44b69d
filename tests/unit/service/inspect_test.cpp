// Inspecting a lock: all nodes that can answer are asked. In virtual time.
#include <gtest/gtest.h>

#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

using Mode = ScriptedNode::Mode;

TEST(service_inspect, a_node_that_is_reached_late_is_waited_for) {
    ServiceWorld world(3);
    world.nodes[2]->is_ready = world.nodes[2]->is_settled = false;
    world.open();
    auto inspection = world.locks->inspect("r");
    world.env.advance(150ms);  // the service no longer waits for this node's connection
    EXPECT_FALSE(inspection.done());
    world.nodes[2]->change(true, true);
    const auto seen = world.after(Nanos{0}, std::move(inspection));
    ASSERT_TRUE(seen);
    for (const auto& node : seen->nodes) EXPECT_TRUE(node.answered) << node.node;
    EXPECT_EQ(world.nodes[2]->count("inspect"), 1U);
}

TEST(service_inspect, a_node_that_cannot_be_reached_ends_the_wait) {
    ServiceWorld world(3);
    world.nodes[2]->is_ready = world.nodes[2]->is_settled = false;
    world.open();
    auto inspection = world.locks->inspect("r");
    world.env.advance(150ms);
    world.nodes[2]->mode = Mode::fail;
    world.nodes[2]->change(false, true);
    const auto seen = world.after(Nanos{0}, std::move(inspection));
    ASSERT_TRUE(seen);
    EXPECT_FALSE(seen->nodes[2].answered);
    EXPECT_EQ(seen->nodes[2].cause, "connection refused");
}

TEST(service_inspect, a_busy_majority_is_awaited_beyond_the_time_limit) {
    ServiceWorld world(3);
    world.open();
    world.nodes[1]->mode = world.nodes[2]->mode = Mode::hang;
    auto inspection = world.locks->inspect("r");
    world.env.advance(1500ms);
    EXPECT_FALSE(inspection.done());
    world.nodes[1]->wake();
    const auto seen = world.after(Nanos{0}, std::move(inspection));
    ASSERT_TRUE(seen && seen->check());
    EXPECT_FALSE(seen->nodes[2].answered);
}

TEST(service_inspect, a_frozen_majority_costs_two_seconds) {
    ServiceWorld world(3);
    world.open();
    world.nodes[1]->mode = world.nodes[2]->mode = Mode::hang;
    const auto seen = world.after(2s, world.locks->inspect("r"));
    ASSERT_TRUE(seen);
    EXPECT_FALSE(seen->check());
}

TEST(service_inspect, a_node_that_is_never_reached_costs_the_time_limit_and_no_more) {
    ServiceOptions options;
    options.node_timeout = 200ms;
    ServiceWorld world(3, options);
    world.nodes[2]->is_ready = world.nodes[2]->is_settled = false;
    world.open();
    auto inspection = world.locks->inspect("r");
    world.env.advance(299ms);  // including 100 ms for the first connections
    EXPECT_FALSE(inspection.done());
    world.env.advance(1ms);
    const auto seen = world.after(Nanos{0}, std::move(inspection));
    ASSERT_TRUE(seen);
    EXPECT_EQ(
        seen->nodes[2].cause,
        "no answer within the time limit; to wait longer, raise node_timeout (--node-timeout)");
    EXPECT_TRUE(seen->nodes[0].answered && seen->nodes[1].answered);
    world.nodes[2]->change(true, true);  // nobody waits for the answer any more
    world.env.run();
    EXPECT_EQ(world.nodes[2]->count("inspect"), 0U);
}

}  // namespace
}  // namespace quorumlock::testing
