// Corners of the waiters' scripts that a whole service meets only by chance.
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/nodes/redis/redis_scripts.h"
#include "tests/support/redis_server.h"

namespace quorumlock::testing {
namespace {

// Rule C3. Only a write to the lock's key notifies the readers.
TEST(WaitingScripts, a_withdrawal_writes_the_key_of_a_free_lock_and_leaves_it_free) {
    const RedisServer server;
    const auto withdraw = [&] {
        server.command({"SET", "writer", "1"});
        server.command({"CONFIG", "RESETSTAT"});
        server.command({"EVAL", std::string(nodes::kAnnounceScript), "2", "r", "writer", "0"});
    };
    withdraw();
    EXPECT_THAT(server.command({"INFO", "commandstats"}), ::testing::HasSubstr("cmdstat_set:"));
    EXPECT_EQ(server.command({"DBSIZE"}), "0");
    server.command({"SET", "r", "holder"});
    withdraw();
    EXPECT_EQ(server.command({"GET", "r"}), "holder");
}

// Rule U4
TEST(WaitingScripts, a_newcomer_with_an_early_ticket_does_not_revive_a_lapsed_line) {
    const RedisServer server;
    const auto enter = [&](const char* member, const char* ticket) {
        server.command({"EVAL", std::string(nodes::kLineScript), "1", "line", "enter", member,
                        "600000", ticket, "0", ""});
        return server.command({"ZCARD", "line"});
    };
    EXPECT_EQ(enter("1-a", "30"), "1");
    EXPECT_EQ(enter("1-b", "20"), "2");
    server.command({"PEXPIRE", "line", "9999"});
    EXPECT_EQ(enter("1-c", "10"), "1");
}

}  // namespace
}  // namespace quorumlock::testing
