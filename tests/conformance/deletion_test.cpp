// Releasing without a script, on whichever version of the server runs these tests. Rule R5.
#include <chrono>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <quorumlock/lock_service.h>

#include "tests/support/redis_server.h"

namespace quorumlock::testing {
namespace {

class Deletion : public ::testing::Test {
  protected:
    static LockService open(const std::string& uri, const std::string& label = {}) {
        ServiceOptions options;
        options.label = label;
        return LockService::open({uri}, options).value_or_throw();
    }
    void lock_thrice(LockService& locks) {
        for (int i = 0; i < 3; ++i) {
            auto lock = locks.try_acquire("r").get();
            ASSERT_TRUE(lock.has_value()) << lock.error();
            EXPECT_TRUE(lock->release().get().has_value());
            EXPECT_EQ(server.command({"EXISTS", "r"}), "0");
        }
    }
    bool has(const std::vector<std::string>& command) { return server.command(command) == "0"; }

    RedisServer server;
};

TEST_F(Deletion, needs_no_script_where_the_server_has_a_command_for_it) {
    const bool delex = has({"DELEX", "x", "IFEQ", "y"}), delifeq = has({"DELIFEQ", "x", "y"});
    LockService locks = open(server.uri());
    ASSERT_TRUE(locks.nodes().get().has_value());  // The first connection runs scripts of its own.
    server.command({"CONFIG", "RESETSTAT"});
    lock_thrice(locks);
    EXPECT_THAT(server.command({"INFO", "commandstats"}),
                ::testing::HasSubstr(delex     ? "cmdstat_delex:calls=2,"
                                     : delifeq ? "cmdstat_delifeq:calls=2,"
                                               : "cmdstat_evalsha:calls=6,"));
}

TEST_F(Deletion, is_not_tried_by_a_user_who_lacks_the_permission) {
    ASSERT_EQ(server.command({"ACL", "SETUSER", "locks", "on", ">pw", "~*", "-@all", "+@scripting",
                              "+client", "+info", "+set", "+get", "+incr", "+del", "+time"}),
              "OK");
    LockService locks = open("redis://locks:pw@" + server.label());
    lock_thrice(locks);
    EXPECT_THAT(server.command({"INFO", "errorstats"}),
                ::testing::Not(::testing::HasSubstr("NOPERM")));
}

TEST_F(Deletion, releases_the_token_of_a_holder_with_a_label) {
    LockService holder = open(server.uri(), "report"), other = open(server.uri());
    lock_thrice(other);
    auto lock = holder.try_acquire("r").get();
    ASSERT_TRUE(lock.has_value());
    EXPECT_TRUE(other.release("r", lock->token()).get().has_value());
    EXPECT_EQ(server.command({"EXISTS", "r"}), "0");
}

}  // namespace
}  // namespace quorumlock::testing
