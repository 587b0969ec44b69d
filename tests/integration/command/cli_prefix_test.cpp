// --prefix, for a user who may only use the keys that begin with it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/integration/support/cli_program.h"
#include "tests/support/redis_server.h"

namespace quorumlock::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class CliPrefix : public ::testing::Test {
  protected:
    CliEnd with_prefix(const std::vector<std::string>& words) const {
        std::vector<std::string> args{"--nodes", server.uri(), "--prefix", "app:"};
        args.insert(args.end(), words.begin(), words.end());
        Process command(cli_argv(args), cli_options());
        return end_of(command);
    }

    RedisServer server;
};

TEST_F(CliPrefix, every_subcommand_stays_within_it) {
    (void)server.command({"ACL", "SETUSER", "default", "resetkeys", "~app:*"});
    EXPECT_THAT(with_prefix({"acquire", "orders"}).out, HasSubstr(R"("resource":"orders")"));
    EXPECT_EQ(server.command({"EXISTS", "app:orders", "app:quorumlock:fence:{app:orders}"}), "2");
    const std::string listed = with_prefix({"list"}).out;
    EXPECT_THAT(listed, HasSubstr("orders"));
    EXPECT_THAT(listed, Not(HasSubstr("app:")));
    EXPECT_EQ(with_prefix({"break", "orders", "--yes"}).how, "exit code 0");

    const std::vector<std::string> job{"run", "report", "--once-per", "1h", "--", "echo", "runs"};
    EXPECT_EQ(with_prefix(job).out, "runs\n");
    EXPECT_EQ(with_prefix(job).out, "");
    EXPECT_THAT(with_prefix({"jobs"}).out, HasSubstr("report"));
    EXPECT_THAT(with_prefix({"doctor", "--resource", "orders"}).out, Not(HasSubstr("lacks")));
    EXPECT_EQ(server.command({"ACL", "LOG"}), "");
}

}  // namespace
}  // namespace quorumlock::testing
