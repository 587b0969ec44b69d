// A line end after a value that a program has read from a file.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <string_view>

#include "tests/support/redis_server.h"
#include "tests/support/service_fixture.h"

namespace quorumlock::testing {
namespace {

/// The parameter is what follows the password on the server.
class LineEnd : public ::testing::TestWithParam<std::string> {
  protected:
    void accept_only(const std::string& password) const {
        ASSERT_EQ(
            server.command({"ACL", "SETUSER", "app", "resetpass", ">" + password + GetParam()}),
            "OK");
    }
    LockService open(const std::string& provided) const {
        ServiceOptions options;
        options.connect_timeout = options.node_timeout = std::chrono::seconds(30);
        options.password_provider = [provided](std::string_view) { return provided; };
        return service_on({"redis://app@" + server.label()}, options);
    }

    RedisServer server{{.config = {"user app on ~* &* +@all"}}};
};

TEST_P(LineEnd, after_a_provided_password_does_not_fail_the_first_call) {
    accept_only("token");
    EXPECT_TRUE(open("token\r\n").acquire("r").get());
}

TEST_P(LineEnd, after_a_new_password_does_no_harm) {
    accept_only("first");
    LockService locks = open("first\r\n");
    ASSERT_TRUE(locks.acquire("r").get());
    accept_only("second");
    EXPECT_TRUE(locks.set_password("second\r\n").get());
    EXPECT_FALSE(locks.set_password("third\r\n").get());
    EXPECT_FALSE(locks.set_password("\n").get());
}

TEST_P(LineEnd, after_a_wrong_password_is_not_blamed) {
    accept_only("token");
    const auto lock = open("wrong\n").acquire("r").get();
    ASSERT_FALSE(lock);
    EXPECT_THAT(lock.error().to_string(), ::testing::HasSubstr("with and without its line end"));
}

INSTANTIATE_TEST_SUITE_P(OnTheServer, LineEnd, ::testing::Values("", "\r\n"),
                         [](const auto& row) { return row.param.empty() ? "absent" : "present"; });

TEST(LineEndOfAnOption, is_dropped) {
    const RedisServer server;
    ServiceOptions options;
    options.label = "billing\r";
    options.prefix = "shop:\n";
    options.client_name = "till\r\n";
    LockService locks = service_on({"redis://" + server.label()}, options);
    const auto lock = locks.acquire("r", {.wait = std::chrono::seconds(30)}).get();
    ASSERT_TRUE(lock);
    EXPECT_THAT(server.command({"GET", "shop:r"}), ::testing::HasSubstr("(billing)"));
    EXPECT_THAT(server.command({"CLIENT", "LIST"}), ::testing::HasSubstr("name=till "));
}

}  // namespace
}  // namespace quorumlock::testing
