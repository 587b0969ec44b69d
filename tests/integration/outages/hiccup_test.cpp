// The only server has a hiccup under calls with default options. Rules A10, N23 and T6.
#include <functional>
#include <thread>

#include "tests/integration/support/five_redis.h"
#include "tests/support/fault_proxy.h"
#include "tests/support/free_port.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class RealHiccup : public ::testing::Test {
  protected:
    /// The outage is longer than the time limit of a reply.
    void calls_outlast(const std::function<void()>& strike, const std::function<void()>& restore) {
        auto extended = locks.acquire("extended").get(), released = locks.acquire("released").get();
        ASSERT_TRUE(is_ok(extended) && is_ok(released));
        strike();
        auto acquiring = locks.acquire("free");
        auto extending = extended->extend(1min), releasing = released->release();
        std::this_thread::sleep_for(1200ms);
        restore();
        EXPECT_TRUE(is_ok(acquiring.get()));
        EXPECT_TRUE(is_ok(extending.get()));
        EXPECT_TRUE(is_ok(releasing.get()));
        EXPECT_TRUE(is_ok(locks.acquire("released").get()));
    }

    RedisServer server;
    FaultProxy proxy{server.port()};
    LockService locks = service_on({proxy.uri()});
};

TEST_F(RealHiccup, calls_outlast_a_stall) {
    calls_outlast([&] { server.freeze(); }, [&] { server.resume(); });
}

TEST_F(RealHiccup, calls_outlast_a_disconnect) {
    calls_outlast(
        [&] {
            proxy.forward_to(free_port());
            proxy.reset_clients();
        },
        [&] { proxy.forward_to(server.port()); });
}

TEST_F(RealHiccup, a_shutdown_delivers_its_last_release_after_a_disconnect) {
    auto lock = locks.acquire("last").get();
    ASSERT_TRUE(is_ok(lock));
    proxy.forward_to(free_port());
    proxy.reset_clients();
    *lock = Lock();
    auto stopping = locks.shutdown();
    std::this_thread::sleep_for(2s);
    proxy.forward_to(server.port());
    EXPECT_TRUE(is_ok(stopping.get()));
    LockService successor = service_on({proxy.uri()});
    EXPECT_TRUE(is_ok(successor.acquire("last").get()));
}

TEST_F(RealHiccup, calls_outlast_paused_writes) {
    calls_outlast(
        [&] {
            server.command({"CLIENT", "PAUSE", "60000", "WRITE"});
        },
        [&] {
            server.command({"CLIENT", "UNPAUSE"});
        });
}

TEST_F(RealHiccup, calls_outlast_a_replica_at_an_ip_address) {
    calls_outlast(
        [&] {
            server.command({"REPLICAOF", "127.0.0.1", std::to_string(free_port())});
        },
        [&] {
            server.command({"REPLICAOF", "NO", "ONE"});
        });
}

}  // namespace
}  // namespace quorumlock::testing
