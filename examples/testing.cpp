// Test code that takes locks: servers that fail as the test says, and time that the test moves.
#include <chrono>
#include <string>

#include <gtest/gtest.h>

#include <quorumlock/lock_service.h>
#include <quorumlock/testing.h>

// Not `using namespace quorumlock`, which makes GoogleTest's `testing::` ambiguous.
using quorumlock::Errc, quorumlock::LockService;
using namespace quorumlock::testing;
using namespace std::chrono_literals;

// The code under test.
std::string pay(LockService& locks, const std::string& invoice) {
    auto lock = locks.acquire("invoice:" + invoice, {.ttl = 10s, .wait = 5s}).get();
    if (lock) return "paid";
    return lock.error().code() == Errc::contended ? "being paid" : "try later";
}

TEST(Pay, needs_two_of_three_servers) {
    VirtualTime time;
    ScriptedNodes servers(3);
    LockService locks = time.open({.nodes = servers.factories()}).value();
    servers[0].mode = ScriptedNode::Mode::hang;
    EXPECT_EQ(pay(locks, "7"), "paid");
    servers[1].mode = ScriptedNode::Mode::fail;
    EXPECT_EQ(pay(locks, "7"), "try later");
}

TEST(Pay, waits_for_five_seconds) {
    VirtualTime time;
    ScriptedNodes servers(3);
    LockService locks = time.open({.nodes = servers.factories()}).value();
    auto other = locks.acquire("invoice:7", {.ttl = 60s}).get().value();
    const auto before = time.now();
    EXPECT_EQ(pay(locks, "7"), "being paid");
    EXPECT_LE(time.now() - before, 5s);
}

TEST(Lock, is_lost_when_the_servers_fail) {
    VirtualTime time;
    ScriptedNodes servers(3);
    LockService locks = time.open({.nodes = servers.factories()}).value();
    auto lock = locks.acquire("report", {.ttl = 30s}).get().value();
    time.advance(1h);  // takes no time
    EXPECT_TRUE(lock.held());
    servers.set_all(ScriptedNode::Mode::fail);
    time.advance(30s);
    EXPECT_FALSE(lock.held());
}

int main(int argc, char** argv) {
    testing::InitGoogleTest(&argc, argv);
    return RUN_ALL_TESTS();
}
