// run --once-per: a single run in each period, on whichever machine starts first.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/support/five_redis.h"

namespace quorumlock::testing {
namespace {

using ::testing::HasSubstr;

class CliOnce : public FiveRedis {
  protected:
    std::vector<std::string> job(const std::string& script,
                                 const std::vector<std::string>& flags = {}) const {
        std::vector<std::string> args{"--nodes", joined(uris()), "run", "job", "--once-per", "24h"};
        args.insert(args.end(), flags.begin(), flags.end());
        args.insert(args.end(), {"--", "sh", "-c", script});
        return cli_argv(args);
    }
};

TEST_F(CliOnce, three_machines_run_the_job_once) {
    std::vector<std::unique_ptr<Process>> machines;
    for (int i = 0; i < 3; ++i) {
        machines.push_back(std::make_unique<Process>(job("echo runs; sleep 0.3"), cli_options()));
    }
    std::string out;
    int skipped = 0;
    for (const auto& machine : machines) {
        const CliEnd end = end_of(*machine);
        EXPECT_EQ(end.how, "exit code 0") << end.err;
        out += end.out;
        skipped += end.err.find("job already ran") != std::string::npos ? 1 : 0;
    }
    EXPECT_EQ(out, "runs\n");
    EXPECT_EQ(skipped, 2);
}

TEST_F(CliOnce, a_run_that_fails_does_not_count) {
    Process first(job("exit 3"), cli_options());
    EXPECT_EQ(end_of(first).how, "exit code 3");
    Process second(job("echo runs"), cli_options());
    EXPECT_EQ(end_of(second).out, "runs\n");
}

TEST_F(CliOnce, a_run_that_was_asked_to_end_does_not_count) {
    Process first(job("trap 'kill $!; exit 0' TERM; echo ready; sleep 60 & wait"), cli_options());
    ASSERT_TRUE(first.wait_for_out("ready"));
    first.signal(SIGTERM);
    const CliEnd end = end_of(first);
    EXPECT_EQ(end.how, "exit code 0");
    EXPECT_THAT(end.err, HasSubstr("job was asked to stop here, so this run does not count"));
    Process second(job("echo runs"), cli_options());
    EXPECT_EQ(end_of(second).out, "runs\n");
}

TEST_F(CliOnce, says_when_the_job_can_run_again_and_runs_it_now_with_again) {
    Process first(job("true"), cli_options());
    EXPECT_EQ(end_of(first).how, "exit code 0");
    Process second(job("echo runs"), cli_options());
    const CliEnd skipped = end_of(second);
    EXPECT_EQ(skipped.out, "");
    EXPECT_THAT(skipped.err, HasSubstr("; it can run again in 19 h 59 min (24h counts as 20 h, in "
                                       "case a clock is early), or now with --again\n"));
    Process shorter(cli_argv({"--nodes", joined(uris()), "run", "job", "--once-per", "1s", "--",
                              "echo", "runs"}),
                    cli_options());
    EXPECT_THAT(end_of(shorter).err,
                HasSubstr("because that run had a longer --once-per than this"));
    Process third(job("echo runs", {"--again"}), cli_options());
    EXPECT_EQ(end_of(third).out, "runs\n");
}

TEST_F(CliOnce, runs_once_for_each_key) {
    const auto run = [&](const std::string& key) {
        Process process(job("echo $QUORUMLOCK_RUN_KEY", {"--run-key", key}), cli_options());
        return end_of(process);
    };
    EXPECT_EQ(run("{a} b").out, "{a} b\n");
    EXPECT_EQ(run("c").out, "c\n");
    const CliEnd skipped = run("{a} b");
    EXPECT_EQ(skipped.how + skipped.out, "exit code 0");
    EXPECT_THAT(skipped.err, HasSubstr("job already ran for the key "));
    EXPECT_THAT(run("").err, HasSubstr("--run-key: no value"));
    EXPECT_EQ(server(0).command({"EVAL", "return #redis.call('KEYS', 'quorumlock:done::*')", "0"}),
              "0")
        << "permissions cover only keys that begin with quorumlock:done:{job";
}

TEST_F(CliOnce, says_why_it_waits_without_a_terminal) {
    Process first(job("echo runs; exec sleep 60"), cli_options());
    ASSERT_TRUE(first.wait_for_out("runs"));
    Process second(job("echo runs"), cli_options());
    Process quiet(job("false", {"--quiet"}), cli_options());
    EXPECT_TRUE(eventually([&] {
        return second.err().ends_with(
            " (quorumlock) runs job now; waiting in case that run fails\n");
    })) << second.err();
    first.signal(SIGTERM);
    EXPECT_EQ(end_of(second).out, "runs\n");
    EXPECT_EQ(end_of(quiet).err, "");
}

TEST_F(CliOnce, says_at_once_that_too_few_servers_reply) {
    server(0).kill9();
    server(1).kill9();
    server(2).freeze();
    Process run(job("echo runs"), cli_options());
    EXPECT_TRUE(eventually([&] { return run.err().find('\n') != std::string::npos; }));
    server(2).resume();
    EXPECT_THAT(run.err(), HasSubstr("quorumlock: run: waiting for the servers, for up to 2m: "));
    EXPECT_EQ(end_of(run).out, "runs\n");
}

TEST_F(CliOnce, servers_that_lose_the_record_get_it_back) {
    Process first(job("true"), cli_options());
    EXPECT_EQ(end_of(first).how, "exit code 0");
    const std::string key = "quorumlock:done:{job}";
    ASSERT_TRUE(eventually([&] { return holding(key) == kNodes; }));
    for (int i = 0; i < 2; ++i) EXPECT_EQ(server(i).command({"DEL", key}), "1");
    Process second(job("echo runs"), cli_options());
    EXPECT_EQ(end_of(second).out, "");
    EXPECT_TRUE(eventually([&] { return holding(key) == kNodes; }));
    const auto end = [&](int i) { return std::stoll(server(i).command({"GET", key})); };
    EXPECT_NEAR(end(0), end(4), 1000) << "in ms: the same moment";
}

}  // namespace
}  // namespace quorumlock::testing
