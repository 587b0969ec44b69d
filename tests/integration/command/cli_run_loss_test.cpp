// run with real servers: releases the lock at the end, and ends the command if the lock is lost.
// A TTL of 10 s is the shortest with the usual time limit for replies. The tests `RenewalWait` and
// `service_outage` have the rules about time.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/support/five_redis.h"
#include "tests/support/fault_proxy.h"

namespace quorumlock::testing {
namespace {

using ::testing::HasSubstr;

class CliRunLoss : public FiveRedis {
  protected:
    std::string label_of(int i) { return server(i).label(); }
    std::vector<std::string> run_sh(const std::string& script,
                                    std::vector<std::string> flags) const {
        flags.insert(flags.begin(), {"run", "x", "--nodes", joined(uris())});
        flags.insert(flags.end(), {"--", "sh", "-c", script});
        return cli_argv(flags);
    }
    /// A script that runs until finish(), and then exits with 4.
    std::string until_finished() const {
        return "echo ready; until [ -e " + dir_.file("end") + " ]; do sleep 0.05; done; exit 4";
    }
    CliEnd finish(Process& process) const {
        dir_.write("end", "");
        return end_of(process);
    }
    long ms_left() { return std::stol(server(0).command({"PTTL", "x"})); }

    const TempDir dir_;
};

TEST_F(CliRunLoss, min_hold_keeps_the_lock_after_the_exit_whatever_the_ttl) {
    for (const char* ttl : {"10s", "1h"}) {
        Process process(run_sh("exit 3", {"--ttl", ttl, "--min-hold", "10m"}), cli_options());
        const CliEnd end = end_of(process);
        EXPECT_EQ(end.how, "exit code 3");
        EXPECT_EQ(end.err, "");
        Process next(run_sh("exit 0", {}), cli_options());
        EXPECT_EQ(end_of(next).how, "exit code 75");
        int keeping = 0;
        for (int i = 0; i < 5; ++i) {
            const long left = std::stol(server(i).command({"PTTL", "x"}));
            keeping += left > 400'000 && left <= 600'000 ? 1 : 0;
            server(i).command({"DEL", "x"});
        }
        EXPECT_GE(keeping, 3);
    }
}

TEST_F(CliRunLoss, a_failed_job_says_that_min_hold_delays_the_next_try) {
    Process process(run_sh("exit 3", {"--once-per", "1h", "--min-hold", "10m"}), cli_options());
    EXPECT_THAT(end_of(process).err, HasSubstr("another machine may try after --min-hold"));
}

TEST_F(CliRunLoss, min_hold_outlasts_a_kill_and_ends_with_a_longer_command) {
    Process longer(run_sh("sleep 0.2", {"--min-hold", "100ms"}), cli_options());
    EXPECT_EQ(end_of(longer).how, "exit code 0");
    Process process(run_sh(until_finished(), {"--ttl", "10s", "--min-hold", "10m"}), cli_options());
    EXPECT_TRUE(eventually([&] { return ms_left() > 400'000; }));
    EXPECT_EQ(finish(process).how, "exit code 4");
}

TEST_F(CliRunLoss, holds_while_the_command_runs_and_releases_before_it_exits) {
    Process process(run_sh("echo ready; read line; exit 3", {}), [] {
        ProcessOptions options = cli_options();
        options.input = "go\n";
        return options;
    }());
    EXPECT_EQ(end_of(process).how, "exit code 3");
    EXPECT_EQ(holding("x"), 0);
    Process holder(run_sh("echo ready; exec sleep 60", {}), cli_options());
    ASSERT_TRUE(holder.wait_for_out("ready"));
    EXPECT_TRUE(eventually([&] { return holding("x") == kNodes; }));
    EXPECT_EQ(cli({"acquire", "x", "--nodes", joined(uris())}).how, "exit code 75");
    holder.signal(SIGTERM);
    EXPECT_EQ(end_of(holder).how, "exit code 143");
    EXPECT_EQ(holding("x"), 0);
}

TEST_F(CliRunLoss, proven_loss_ends_the_command_at_once) {
    Process process(
        run_sh("trap 'echo asked; exit 0' TERM; echo ready; sleep 60 & wait", {"--ttl", "10s"}),
        cli_options());
    ASSERT_TRUE(process.wait_for_out("ready"));
    ASSERT_TRUE(eventually([&] { return holding("x") == kNodes; }));
    for (int i = 0; i < 3; ++i) server(i).command({"DEL", "x"});
    const CliEnd end = end_of(process);
    EXPECT_EQ(end.how, "exit code 74");
    EXPECT_EQ(end.out, "ready\nasked\n");
    EXPECT_THAT(end.err, HasSubstr("the lock is lost: most of the servers no longer have it"));
    for (int i = 0; i < kNodes; ++i) {
        const std::string says = i < 3 ? "refused: does not have the lock" : "still holds";
        EXPECT_THAT(end.err, HasSubstr("\n  " + label_of(i) + ": " + says));
    }
    EXPECT_EQ(holding("x"), 0);
}

TEST_F(CliRunLoss, a_command_that_ignores_sigterm_is_killed_by_the_end_of_the_lease) {
    Process process(
        run_sh("trap '' TERM; echo self $$; while :; do sleep 1; done", {"--ttl", "10s", "--json"}),
        cli_options());
    const pid_t self = pid_from(process, "self ");
    ASSERT_GT(self, 0);
    for (int i = 0; i < 3; ++i) server(i).freeze();
    const CliEnd end = end_of(process);
    for (int i = 0; i < 3; ++i) server(i).resume();
    EXPECT_EQ(end.how, "exit code 74");
    const auto why = nlohmann::json::parse(end.err, nullptr, false);
    ASSERT_TRUE(why.is_object()) << end.err;
    EXPECT_EQ(why["error"], "lost");
    EXPECT_THAT(why["message"].get<std::string>(), HasSubstr("cannot be renewed"));
    ASSERT_EQ(why["nodes"].size(), 5U) << end.err;
    EXPECT_EQ(why["nodes"][0]["node"], label_of(0));
    EXPECT_EQ(why["nodes"][0]["vote"], "failed");
    EXPECT_EQ(why["exit_code"], 74);
    EXPECT_TRUE(is_gone(self));
}

TEST_F(CliRunLoss, a_renewal_that_falls_into_a_pause_of_run_is_made_up_for) {
    Process process(run_sh(until_finished(), {"--ttl", "10s"}), cli_options());
    ASSERT_TRUE(process.wait_for_out("ready"));
    ASSERT_TRUE(eventually([&] { return holding("x") == kNodes; }));
    process.signal(SIGSTOP);
    EXPECT_TRUE(eventually([&] { return ms_left() < 6000; }));
    process.signal(SIGCONT);
    EXPECT_TRUE(eventually([&] { return ms_left() > 6000; }));
    const CliEnd end = finish(process);
    EXPECT_EQ(end.how, "exit code 4") << end.err;
}

TEST_F(CliRunLoss, an_outage_during_a_renewal_does_not_end_the_job) {
    FaultProxy proxy(server(0).port());
    Process process(cli_argv({"run", "x", "--nodes", proxy.uri(), "--ttl", "10s", "--", "sh", "-c",
                              until_finished()}),
                    cli_options());
    ASSERT_TRUE(process.wait_for_out("ready"));
    proxy.set(Fault::reset);
    EXPECT_TRUE(eventually([&] { return ms_left() < 6000; }));
    proxy.set(Fault::none);
    EXPECT_TRUE(eventually([&] { return ms_left() > 6000; }));
    const CliEnd end = finish(process);
    EXPECT_EQ(end.how, "exit code 4") << end.err;
}

TEST_F(CliRunLoss, renewal_survives_two_frozen_nodes) {
    Process process(run_sh(until_finished(), {"--ttl", "10s"}), cli_options());
    ASSERT_TRUE(process.wait_for_out("ready"));
    ASSERT_TRUE(eventually([&] { return holding("x") == kNodes; }));
    for (int i = 0; i < 2; ++i) server(i).freeze();
    EXPECT_FALSE(process.wait(std::chrono::seconds(10)));
    const CliEnd end = finish(process);
    for (int i = 0; i < 2; ++i) server(i).resume();
    EXPECT_EQ(end.how, "exit code 4") << end.err;
}

TEST_F(CliRunLoss, a_lock_that_is_found_gone_at_the_end_is_a_lost_one) {
    Process process(run_sh(until_finished(), {}), cli_options());
    ASSERT_TRUE(process.wait_for_out("ready"));
    ASSERT_TRUE(eventually([&] { return holding("x") == kNodes; }));
    for (int i = 0; i < kNodes; ++i) server(i).command({"SET", "x", "stranger"});
    const CliEnd end = finish(process);
    EXPECT_EQ(end.how, "exit code 74");
    EXPECT_THAT(end.err, HasSubstr("lost while the command ran"));
    EXPECT_EQ(holding("x"), kNodes);
}

}  // namespace
}  // namespace quorumlock::testing
