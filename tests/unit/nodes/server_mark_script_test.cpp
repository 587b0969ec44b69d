// The scripts that keep a server's mark and its probation, on a real server. Rules G10 and G11.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "lib/nodes/redis/redis_scripts.h"
#include "tests/support/redis_server.h"

namespace quorumlock::nodes {
namespace {

class ServerMarkScript : public ::testing::Test {
  protected:
    /// An error becomes the text "error" and its first word.
    std::string swap(const std::string& expected, const std::string& wanted) {
        const std::string script = "local reply = (function() " + std::string(kServerMarkScript) +
                                   " end)() return reply.err and 'error ' .. reply.err or reply";
        return server.command({"EVAL", script, "1", "mark", expected, wanted});
    }

    testing::RedisServer server{{.probation = true}};
};

TEST_F(ServerMarkScript, replaces_only_the_mark_that_the_client_has_read) {
    EXPECT_EQ(swap("", "a - probation 1"), "a - probation 1");
    EXPECT_EQ(swap("", "a - restart 2"), "a - probation 1");
    EXPECT_EQ(swap("a - probation 1", "a - restart 2"), "a - restart 2");
    EXPECT_EQ(swap("a - probation 1", "a - open 1"), "a - restart 2");
    EXPECT_EQ(server.command({"GET", "mark"}), "a - restart 2");
    EXPECT_EQ(server.command({"PTTL", "mark"}), "-1");
}

TEST_F(ServerMarkScript, reports_a_missing_mark_without_creating_one) {
    EXPECT_EQ(swap("", ""), "");
    EXPECT_EQ(swap("a - open 1", "a - restart 2"), "");
    EXPECT_EQ(server.command({"EXISTS", "mark"}), "0");
}

TEST_F(ServerMarkScript, reads_on_a_server_that_refuses_writes) {
    swap("", "a - open 1");
    server.command({"CONFIG", "SET", "min-replicas-to-write", "1"});
    EXPECT_EQ(swap("a - open 1", "a - open 1"), "a - open 1");
    EXPECT_THAT(swap("a - open 1", "a - restart 2"), ::testing::StartsWith("error NOREPLICAS"));
}

TEST_F(ServerMarkScript, leaves_a_key_of_another_type_alone) {
    server.command({"RPUSH", "mark", "x"});
    EXPECT_THAT(swap("", "a - open 1"), ::testing::StartsWith("error WRONGTYPE"));
    EXPECT_EQ(server.command({"LLEN", "mark"}), "1");
}

TEST_F(ServerMarkScript, a_probation_stays_served_after_flushall_but_not_after_a_restart) {
    const auto has_served = [this] {
        return server.command({"EVALSHA", std::string(kProbationSha), "0"}).contains("served");
    };
    EXPECT_FALSE(has_served());
    server.command({"EVAL", std::string(kProbationScript), "0"});
    server.command({"FLUSHALL"});
    EXPECT_TRUE(has_served());
    server.restart();
    EXPECT_FALSE(has_served());
}

// Other releases, and tools that start servers, recognize it by its hash.
TEST(ProbationScript, keeps_its_text) {
    EXPECT_EQ(kProbationScript, "return 'quorumlock: probation served'\n");
}

}  // namespace
}  // namespace quorumlock::nodes
