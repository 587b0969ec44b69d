// What std::format prints for the results of inspect() and nodes(), and for a server's report.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <format>
#include <string>

#include <quorumlock/lock_service.h>
#include <quorumlock/testing.h>

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class StatusText : public ::testing::Test {
  protected:
    std::string inspected() { return std::format("{}", locks.inspect("r").get().value()); }

    VirtualTime time;
    ScriptedNodes nodes{3};
    LockService locks = time.open({.nodes = nodes.factories()}).value();
};

TEST_F(StatusText, an_inspection_has_a_line_for_each_server_and_no_token) {
    EXPECT_EQ(inspected(), "not held\n  node0: free\n  node1: free\n  node2: free");
    const Lock lock = locks.acquire("r", {.ttl = 30s}).get().value();
    nodes[2].keys["r"].token = std::string(32, 'a');
    Inspection seen = locks.inspect("r").get().value();
    seen.held_by = "host7\n";
    seen.waiting = 2;
    EXPECT_EQ(std::format("{}", seen),
              "held by host7\\x0a, 30.0 s left, 2 waiting\n  node0: held, 30.0 s left\n"
              "  node1: held, 30.0 s left\n  node2: held, 30.0 s left, with another token");
}

TEST_F(StatusText, an_inspection_does_not_call_a_lock_free_that_may_be_held) {
    const Lock lock = locks.acquire("r").get().value();
    nodes[0].forget("r");
    nodes[1].mode = ScriptedNode::Mode::fail;
    EXPECT_THAT(inspected(), ::testing::StartsWith("unknown: 2 of 3 servers replied\n"));
    EXPECT_THAT(inspected(), ::testing::HasSubstr("node1: no reply: connection refused"));
}

TEST_F(StatusText, an_inspection_names_readers_and_slots) {
    const Lock first = locks.acquire("r", {.shared = true}).get().value();
    const Lock second = locks.acquire("r", {.shared = true}).get().value();
    EXPECT_THAT(inspected(), ::testing::StartsWith("held by readers, "));
    const Lock slot = locks.acquire_slot("s", 3).get().value();
    EXPECT_THAT(std::format("{}", locks.inspect_slots("s", 3).get().value()),
                ::testing::StartsWith("slots in use: 1"));
}

TEST_F(StatusText, a_node_and_a_report_are_one_line) {
    nodes[1].change(/*ready_now=*/false, /*settled_now=*/true);
    std::vector<NodeInfo> all = locks.nodes().get().value();
    all[0].version = "8.2.1";
    all[0].round_trip = 412us;
    EXPECT_EQ(std::format("{}", all[0]), "node0: ready, scripted 8.2.1, round trip 412 us");
    EXPECT_EQ(std::format("{}", all[1]), "node1: not ready, scripted: connection refused");
    const NodeReport report{"a", NodeVote::failed, "no route"};
    EXPECT_EQ(std::format("{:>20}", report), " a: failed: no route");
}

}  // namespace
}  // namespace quorumlock::testing
