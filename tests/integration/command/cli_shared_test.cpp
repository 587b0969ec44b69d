// run --shared: many readers or one writer.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/support/five_redis.h"

namespace quorumlock::testing {
namespace {

using ::testing::HasSubstr;

class CliShared : public FiveRedis {
  protected:
    std::vector<std::string> with_nodes(std::vector<std::string> args) const {
        args.insert(args.begin(), {"--nodes", joined(uris())});
        return args;
    }
};

TEST_F(CliShared, a_reader_that_has_left_is_not_named) {
    const auto reader = [&](const char* label) {
        return cli_argv(with_nodes({"run", "r", "--shared", "--label", label, "--", "sh", "-c",
                                    "echo in; exec sleep 60"}));
    };
    Process stuck(reader("stuck"), cli_options());
    ASSERT_TRUE(stuck.wait_for_out("in"));
    Process passing(reader("passing"), cli_options());
    ASSERT_TRUE(passing.wait_for_out("in"));
    passing.signal(SIGTERM);
    (void)end_of(passing);
    EXPECT_THAT(cli(with_nodes({"run", "r", "--", "true"})).err, HasSubstr("(stuck)"));
    EXPECT_THAT(cli(with_nodes({"list"})).out, HasSubstr("(stuck)"));
}

TEST_F(CliShared, readers_run_together_and_a_writer_alone) {
    const auto reader =
        cli_argv(with_nodes({"run", "r", "--shared", "--", "sh", "-c", "echo in; sleep 30"}));
    Process one(reader, cli_options()), two(reader, cli_options());
    ASSERT_TRUE(one.wait_for_out("in") && two.wait_for_out("in"));
    const CliEnd writer = cli(with_nodes({"run", "r", "--", "true"}));
    EXPECT_EQ(writer.how, "exit code 75");
    EXPECT_THAT(writer.err, HasSubstr("held by readers, among them "));
    EXPECT_THAT(cli(with_nodes({"inspect", "r"})).out, HasSubstr("r is held by 2 readers\n"));
    EXPECT_THAT(cli(with_nodes({"list"})).out, HasSubstr("r "));
    const CliEnd broken = cli(with_nodes({"break", "r", "--yes"}));
    EXPECT_EQ(broken.how, "exit code 0") << broken.err;
    EXPECT_EQ(cli(with_nodes({"run", "r", "--", "true"})).how, "exit code 0");
}

TEST_F(CliShared, a_reader_can_be_released_by_its_token) {
    const auto acquire = with_nodes({"acquire", "r", "--shared"});
    const std::string one = cli(acquire).json()["token"], two = cli(acquire).json()["token"];
    EXPECT_EQ(cli(with_nodes({"extend", "r", one})).how, "exit code 0");
    EXPECT_EQ(cli(with_nodes({"release", "r", one})).how, "exit code 0");
    EXPECT_EQ(cli(with_nodes({"acquire", "r"})).how, "exit code 75");
    EXPECT_EQ(cli(with_nodes({"release", "r", two})).how, "exit code 0");
    EXPECT_EQ(cli(with_nodes({"acquire", "r"})).how, "exit code 0");
}

TEST_F(CliShared, excludes_what_is_for_one) {
    for (const char* flag : {"--slots=2", "--once-per=1h"}) {
        const CliEnd end = cli(with_nodes({"run", "r", "--shared", flag, "--", "true"}));
        EXPECT_EQ(end.how, "exit code 64");
        EXPECT_THAT(end.err, HasSubstr("--shared and --"));
    }
}

}  // namespace
}  // namespace quorumlock::testing
