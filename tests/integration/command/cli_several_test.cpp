// run --slots and --also: a semaphore, and several locks for a single command.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <memory>
#include <set>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/support/five_redis.h"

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

TEST_F(CliSeveral, a_command_waits_for_all_its_permits_and_inspect_shows_that) {
    const auto ask = [&](std::vector<std::string> words) {
        words.insert(words.begin(), {"--nodes", joined(uris())});
        return cli(words);
    };
    auto first = start({"gpu", "--slots", "3", "--permits", "2"}, "echo; exec sleep 60");
    Process second(cli_argv(run({"gpu", "--slots", "3", "--permits", "3", "--wait", "60s"},
                                "echo $QUORUMLOCK_SLOT/$QUORUMLOCK_SLOTS/$QUORUMLOCK_FENCE_3")),
                   cli_options());
    EXPECT_TRUE(eventually([&] {
        return ::testing::Value(ask({"inspect", "gpu"}).out,
                                MatchesRegex("gpu has 2 slots in use\n\nSLOT [^\n]*\n"
                                             "([0-2] [^\n]*pid[^\n]*\n){2}\n"
                                             "1 call of 1 client waits:\n.* 3 slots .*"));
    }));
    EXPECT_EQ(ask({"inspect", "gpu", "--slots", "3", "--json"}).json()["slots_in_use"], 2);
    EXPECT_THAT(ask({"list"}).out, MatchesRegex("NAME[^\n]*\n(.gpu.:[0-2] [^\n]*\n){2}"));
    first->signal(SIGTERM);
    EXPECT_THAT(end_of(second).out, MatchesRegex("0/0 1 2/[0-9]+\n"));
}

TEST_F(CliSeveral, permits_reach_from_one_to_all_slots) {
    EXPECT_THAT(cli(run({"a", "--permits", "1"}, "true")).err, HasSubstr("needs --slots"));
    EXPECT_THAT(cli(run({"a", "--slots", "2", "--permits", "3"}, "true")).err,
                HasSubstr("3 is more than --slots, which is 2"));
    EXPECT_EQ(cli(run({"a", "--slots", "1000", "--permits", "1000"},
                      "set -- $QUORUMLOCK_SLOTS; echo $# ${#QUORUMLOCK_TOKEN_1000}"))
                  .out,
              "1000 32\n");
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
        "exec " + cli_word() + " run s --slots 2 --nodes " + joined(uris()) + " -- true";
    EXPECT_THAT(cli(run({"s", "--slots", "2"}, inner)).err,
                HasSubstr("this command already runs under the lock s"));
}

}  // namespace
}  // namespace quorumlock::testing
