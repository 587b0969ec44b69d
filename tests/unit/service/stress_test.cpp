// Many threads on one service with memory nodes, also run with the thread sanitizer. Tests
// exclusion, changes of the loop owner, and a close under load.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <quorumlock/simple_node.h>

#include "tests/support/service_fixture.h"
#include "tests/support/stress.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class ServiceStress : public ::testing::TestWithParam<int> {};

TEST_P(ServiceStress, every_operation_ends_once_and_two_are_never_inside) {
    std::vector<std::string> uris;
    for (int i = 0; i < GetParam(); ++i) uris.push_back("memory:?name=m" + std::to_string(i));
    ServiceOptions options = patient();
    options.retry_delay = 100us;
    options.retry_delay_max = 2ms;
    Stress(open_service(uris, options), 90).run();
}

// Operations are pooled. A late stop request must not cancel the next operation.
TEST(ServiceStop, at_the_moment_of_the_end_it_cancels_no_other_operation) {
    constexpr int kRounds = 3'000;
    LockService service = open_service({"memory:"});
    std::atomic<std::stop_source*> to_stop{nullptr};
    std::atomic<bool> over{false};
    std::thread stopper([&] {
        for (int round = 0; !over; ++round) {
            const std::unique_ptr<std::stop_source> source(to_stop.exchange(nullptr));
            if (source == nullptr) {
                std::this_thread::yield();
                continue;
            }
            // Around the end of the acquire, which takes about as long.
            for (volatile int pause = round * 7 % 400; pause > 0;) pause = pause - 1;
            source->request_stop();
        }
    });
    for (int round = 0; round < kRounds && !::testing::Test::HasFailure(); ++round) {
        auto source = std::make_unique<std::stop_source>();
        std::stop_token stop = source->get_token();
        while (to_stop != nullptr) std::this_thread::yield();
        to_stop = source.release();
        auto first = service.try_acquire("first", {}, std::move(stop)).get();
        EXPECT_TRUE(first || fails_with(Errc::cancelled, first));
        EXPECT_TRUE(is_ok(service.try_acquire("second").get()));
    }
    while (to_stop != nullptr) std::this_thread::yield();
    over = true;
    stopper.join();
    EXPECT_TRUE(eventually([&] { return service.stats().operations == 0; }));
}

/// Grants everything, and counts the releases.
class GrantingNode final : public nodes::SimpleNode {
  public:
    GrantingNode(std::shared_ptr<nodes::Loop> loop, std::atomic<int>& released)
        : SimpleNode(std::move(loop), "granting", "node"), released_(released) {}
    void perform(const nodes::Ask& ask, nodes::Reply reply) override {
        if (ask.step == NodeStep::release) ++released_;
        reply({.vote = NodeVote::granted});
    }

  private:
    std::atomic<int>& released_;
};

TEST(ServiceDetach, other_threads_may_read_the_lock_meanwhile) {
    LockService locks = LockService::open({"memory:"}).value();
    for (int i = 0; i < 200; ++i) {
        Lock lock = locks.try_acquire(std::to_string(i)).get().value();
        const std::jthread reader([&lock] {
            while (lock.held()) EXPECT_EQ(lock.node_count(), 1);
        });
        lock.detach();
    }
}

// Whichever comes first, the detach or the close, must apply to all nodes.
TEST(ServiceDetach, at_the_moment_of_a_close_it_leaves_every_key_or_none) {
    for (int round = 0; round < 100; ++round) {
        std::atomic<int> released{0};
        const nodes::NodeFactory make = [&](std::shared_ptr<nodes::Loop> loop) {
            return std::make_unique<GrantingNode>(std::move(loop), released);
        };
        ServiceOptions options = patient();
        options.nodes = {make, make, make};
        LockService service = open_service({}, options);
        auto lock = service.try_acquire("r").get();
        ASSERT_TRUE(lock);
        std::thread closer([&] { (void)service.close().get(); });
        if (round % 2 == 0) (void)lock->extend(30s);
        lock->detach();
        closer.join();
        EXPECT_TRUE(released == 0 || released == 3) << released << " released";
    }
}

INSTANTIATE_TEST_SUITE_P(MemoryNodes, ServiceStress, ::testing::Values(1, 3));

}  // namespace
}  // namespace quorumlock::testing
