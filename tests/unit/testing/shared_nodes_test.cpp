// Several services on the same ScriptedNodes play several processes.
#include <quorumlock/testing.h>

#include <gtest/gtest.h>

#include <optional>
#include <thread>
#include <vector>

#include "tests/support/service_fixture.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class SharedNodes : public ::testing::Test {
  protected:
    LockService open() { return time.open({.nodes = nodes.factories()}).value(); }

    VirtualTime time;
    ScriptedNodes nodes{3};
    LockService ours = open();
    std::optional<LockService> theirs = open();
};

TEST_F(SharedNodes, the_services_compete_for_a_lock) {
    Lock first = ours.acquire("r").get().value();
    const auto refused = theirs->try_acquire("r").get();
    ASSERT_TRUE(fails_with(Errc::contended, refused));
    EXPECT_FALSE(refused.error().held_here());
    auto waiting = theirs->acquire("r", {.wait = 20s});
    time.advance(1s);
    const auto fence = first.fence();
    EXPECT_TRUE(is_ok(first.release().get()));
    EXPECT_GT(waiting.get().value().fence(), fence);
}

TEST_F(SharedNodes, closing_one_service_leaves_the_other_alone) {
    const Lock lock = ours.acquire("r", {.ttl = 1s, .renew = true}).get().value();
    theirs.reset();
    time.advance(1min);
    EXPECT_TRUE(lock.held());
    EXPECT_TRUE(nodes[0].ready());
    EXPECT_TRUE(fails_with(Errc::contended, open().try_acquire("r").get()));
    EXPECT_TRUE(is_ok(ours.close_now().get()));
    EXPECT_FALSE(nodes[0].ready());
}

TEST_F(SharedNodes, a_close_answers_only_its_own_hanging_requests) {
    nodes.set_all(ScriptedNode::Mode::hang);
    auto our_call = ours.try_acquire("a");
    auto their_call = theirs->try_acquire("b");
    time.run();
    theirs.reset();
    EXPECT_FALSE(our_call.done());
    for (int i = 0; i < nodes.size(); ++i) nodes[i].wake();
    EXPECT_TRUE(is_ok(our_call.get()));
    EXPECT_TRUE(fails_with(Errc::closed, their_call.get()));
    EXPECT_EQ(nodes.holding("b"), 0);
}

TEST_F(SharedNodes, a_close_does_not_wait_for_the_undos_of_another_service) {
    for (int i = 0; i < nodes.size(); ++i) nodes[i].undo_hangs = true;
    EXPECT_TRUE(is_ok(ours.acquire("r").get()));
    time.run();
    ASSERT_EQ(nodes[0].unconfirmed_undos, 1U);
    const Instant before = time.now();
    EXPECT_TRUE(is_ok(theirs->close().get()));
    EXPECT_EQ(time.now(), before);
}

TEST_F(SharedNodes, a_notification_reaches_every_service) {
    for (int i = 0; i < nodes.size(); ++i) {
        nodes[i].notifies = true;
        nodes[i].keys["r"] = {"somebody else", time.now() + 1h};
    }
    const AcquireOptions reader{.wait = 1h, .shared = true};
    auto our_call = ours.acquire("r", reader);
    auto their_call = theirs->acquire("r", reader);
    time.advance(10s);
    nodes.forget("r");
    for (int i = 0; i < nodes.size(); ++i) nodes[i].notify("r");
    time.advance(50ms);
    EXPECT_TRUE(our_call.done());
    EXPECT_TRUE(their_call.done());
}

TEST(SharedNodesInRealTime, services_with_their_own_threads_exclude_each_other) {
    const ScriptedNodes nodes(1);
    std::vector<std::jthread> processes(3);
    for (std::jthread& process : processes) {
        process = std::jthread([&] {
            const ServiceOptions options{.node_timeout = 20s, .nodes = nodes.factories()};
            LockService locks = LockService::open(std::vector<std::string>{}, options).value();
            for (int round = 0; round < 100; ++round)
                EXPECT_TRUE(is_ok(locks.acquire("r", {.wait = 1min}).get()));
        });
    }
    processes.clear();
    EXPECT_EQ(nodes[0].counters["r"], 300);
}

}  // namespace
}  // namespace quorumlock::testing
