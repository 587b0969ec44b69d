// The only server has a hiccup under calls with default options. Rules A10, N23 and T6.
#include <functional>
#include <thread>

#include <quorumlock/c.h>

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

TEST_F(RealHiccup, a_close_delivers_the_undo_that_a_disconnect_has_swallowed) {
    Lock lock = locks.acquire("dropped").get().value();
    proxy.set(Fault::hold_requests);
    lock = {};
    ASSERT_TRUE(eventually([&] { return proxy.held() > 0; }));
    proxy.forward_to(free_port());
    proxy.reset_clients();
    auto closing = locks.close();
    std::this_thread::sleep_for(1500ms);
    EXPECT_FALSE(closing.done());
    proxy.set(Fault::none);
    proxy.forward_to(server.port());
    EXPECT_TRUE(is_ok(closing.get()));
    EXPECT_EQ(server.command({"EXISTS", "dropped"}), "0");
}

TEST_F(RealHiccup, an_unlock_that_downgrades_waits_for_the_reconnect) {
    // The grace period covers only a service that has been connected.
    ASSERT_TRUE(is_ok(locks.acquire("connected").get()));
    const auto result_of = [](ql_ticket* ticket) {
        ql_wait(ticket, /*timeout=*/-1);
        ql_lock_free(ql_take_lock(ticket));  // The table gets the hold only now.
        const ql_code code = ql_result(ticket);
        ql_ticket_free(ticket);
        return code;
    };
    ql_service* const service = ql_open(proxy.uri().c_str(), nullptr, nullptr);
    ql_table* const table = ql_table_new(service);
    ql_acquire_options options{};
    options.size = sizeof options;
    for (const int shared : {0, 1}) {
        options.shared = shared;
        EXPECT_EQ(result_of(ql_table_enter(table, "r", 1, /*owner=*/1, &options)), QL_OK);
    }
    proxy.forward_to(free_port());
    proxy.reset_clients();
    // The service must notice first: a downgrade whose reply is missing loses the lock (rule C6).
    EXPECT_EQ(result_of(ql_inspect(service, "r")), QL_NO_QUORUM);
    ql_ticket* const unlocking = ql_table_leave(table, "r", 1, /*owner=*/1, /*shared=*/0);
    EXPECT_FALSE(ql_wait(unlocking, /*timeout=*/300)) << "the read must not begin yet";
    proxy.forward_to(server.port());
    EXPECT_EQ(result_of(unlocking), QL_OK);
    EXPECT_TRUE(is_ok(locks.acquire("r", {.shared = true}).get()));
    EXPECT_EQ(result_of(ql_table_leave(table, "r", 1, /*owner=*/1, /*shared=*/1)), QL_OK);
    ql_table_free(table);
    ql_service_free(service);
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
    // A quarantine after a promotion lasts for over 15 s, which no call without a wait outlasts.
    locks = service_on({proxy.uri()}, {.restart_guard = RestartGuard::off});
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
