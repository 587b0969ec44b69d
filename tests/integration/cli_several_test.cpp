// run --slots and --also: a semaphore, and several locks for a single command.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <memory>
#include <set>

#include "tests/integration/cli_program.h"
#include "tests/integration/five_redis.h"

namespace quorumlock::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::MatchesRegex;

class CliSeveral : public FiveRedis {
  protected:
    std::vector<std::string> run(std::vector<std::string> flags, const std::string& script) const {
        flags.insert(flags.begin(), {"--nodes", joined(uris()), "run"});
        flags.insert(flags.end(), {"--", "sh", "-c", script});
        return flags;
    }
    std::unique_ptr<Process> start(std::vector<std::string> flags, const std::string& script) {
        auto process =
            std::make_unique<Process>(cli_argv(run(std::move(flags), script)), cli_options());
        EXPECT_TRUE(process->wait_for_out("\n"));
        return process;
    }
};

TEST_F(CliSeveral, as_many_commands_run_as_there_are_places) {
    const std::string script = "echo $QUORUMLOCK_SLOT; exec sleep 60";
    auto first = start({"crawl", "--slots", "2"}, script);
    auto second = start({"crawl", "--slots", "2"}, script);
    EXPECT_EQ((std::set<std::string>{first->out(), second->out()}),
              (std::set<std::string>{"0\n", "1\n"}));
    const CliEnd refused = cli(run({"crawl", "--slots", "2"}, "true"));
    EXPECT_EQ(refused.how, "exit code 75");
    EXPECT_THAT(refused.err, HasSubstr("crawl: all 2 slots are taken; one of them: the lock is "
                                       "held by "));
    auto third = std::make_unique<Process>(
        cli_argv(run({"crawl", "--slots", "2", "--wait", "60s"}, script)), cli_options());
    EXPECT_TRUE(
        eventually([&] { return third->err().find("waiting for one") != std::string::npos; }));
    second->signal(SIGTERM);
    ASSERT_TRUE(third->wait_for_out("\n"));
    EXPECT_EQ(third->out(), second->out());
    for (const auto& each : {first.get(), third.get()}) {
        each->signal(SIGTERM);
        EXPECT_EQ(end_of(*each).how, "exit code 143");
    }
    EXPECT_TRUE(clean("{crawl}:0") && clean("{crawl}:1"));
}

TEST_F(CliSeveral, a_command_holds_all_locks_or_does_not_run) {
    auto one = start({"b", "--also", "a"},
                     "env | sort | grep -E '^QUORUMLOCK_(FENCE|RESOURCE|TOKEN)'; exec sleep 60");
    ASSERT_TRUE(one->wait_for_out("QUORUMLOCK_TOKEN_2="));
    EXPECT_THAT(one->out(),
                MatchesRegex("QUORUMLOCK_FENCE=[0-9]+\nQUORUMLOCK_FENCE_2=[0-9]+\n"
                             "QUORUMLOCK_RESOURCE=b\nQUORUMLOCK_RESOURCE_2=a\n"
                             "QUORUMLOCK_TOKEN=[0-9a-f]+\nQUORUMLOCK_TOKEN_2=[0-9a-f]+\n"));
    const CliEnd refused = cli(run({"0", "--also", "b"}, "true"));
    EXPECT_EQ(refused.how, "exit code 75");
    EXPECT_THAT(refused.err, HasSubstr("run: b: the lock is held by "));
    EXPECT_TRUE(clean("0"));
    const CliEnd broken = cli({"--nodes", joined(uris()), "break", "a", "--yes"});
    EXPECT_EQ(broken.how, "exit code 0") << broken.err;
    EXPECT_EQ(end_of(*one).how, "exit code 74") << "one of the locks is lost";
    EXPECT_TRUE(clean("a") && clean("b"));
}

TEST_F(CliSeveral, what_cannot_be_meant_is_refused) {
    const auto message = [&](std::vector<std::string> flags) {
        const CliEnd end = cli(run(std::move(flags), "true"));
        EXPECT_EQ(end.how, "exit code 64");
        return end.err;
    };
    EXPECT_THAT(message({"my", "job"}), HasSubstr("job: one name is expected here; to hold several "
                                                  "locks, write --also job"));
    EXPECT_THAT(message({"a", "--also", "a"}), HasSubstr("the name a was given twice"));
    EXPECT_THAT(message({"a", "--also", "b", "--slots", "2"}), HasSubstr("exclude each other"));
    const std::string inner =
        "exec " + cli_path() + " run s --slots 2 --nodes " + joined(uris()) + " -- true";
    EXPECT_THAT(cli(run({"s", "--slots", "2"}, inner)).err,
                HasSubstr("this command already runs under the lock s"));
}

}  // namespace
}  // namespace quorumlock::testing
