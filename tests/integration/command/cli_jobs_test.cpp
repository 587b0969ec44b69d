// jobs, and what the other subcommands know about the runs of a job.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <fstream>

#include "tests/integration/support/cli_program.h"
#include "tests/support/fault_proxy.h"
#include "tests/support/redis_server.h"
#include "tests/support/service_fixture.h"

namespace quorumlock::testing {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::Not;

class CliJobs : public ::testing::Test {
  protected:
    std::vector<std::string> with_nodes(std::vector<std::string> args) const {
        args.insert(args.begin(), {"--nodes", joined(uris_of(servers_))});
        return args;
    }
    CliEnd call(const std::vector<std::string>& args) const { return cli(with_nodes(args)); }
    void run(const std::string& job, const std::string& period, int exit_code) const {
        const std::string code = std::to_string(exit_code);
        EXPECT_EQ(call({"run", job, "--once-per", period, "--", "sh", "-c", "exit " + code}).how,
                  "exit code " + code);
    }
    void everywhere(const std::vector<std::string>& command) const {
        for (const auto& server : servers_) (void)server->command(command);
    }

    std::vector<std::unique_ptr<RedisServer>> servers_ = start_servers(3);
};

TEST_F(CliJobs, shows_successes_and_failures) {
    EXPECT_EQ(call({"jobs"}).out, "no jobs found\n");
    run("{a}:report", "1d", 0);
    EXPECT_EQ(call({"jobs", "--check"}).how, "exit code 0");
    run("backup", "1h", 3);
    const CliEnd all = call({"jobs"});
    EXPECT_EQ(all.how, "exit code 0");
    EXPECT_THAT(all.out, ContainsRegex("\nbackup +failed +60m +- +[0-9]+ m?s ago +in 1 h "));
    EXPECT_THAT(all.out, ContainsRegex(":report +ok +24h +[0-9]+ m?s ago +- +in "));
    EXPECT_EQ(call({"jobs", "--check"}).how, "exit code 1");
    EXPECT_EQ(call({"jobs", "{a}:report", "--check"}).how, "exit code 0");
    EXPECT_THAT(call({"inspect", "backup"}).out, HasSubstr("; failed with exit code 3 after "));
    run("backup", "1h", 0);
    EXPECT_EQ(call({"jobs", "--check"}).how, "exit code 0");
    EXPECT_THAT(call({"jobs", "backup"}).out, ContainsRegex("succeeded +0 .*\n.*failed +3 "));
    const auto job = call({"jobs", "--json"}).json()["jobs"][0];
    EXPECT_EQ(job["job"], "backup");
    EXPECT_EQ(job["runs"].size(), 2U);
    EXPECT_EQ(job["last_failure"]["exit_code"], 3);
    EXPECT_EQ(job["last_success"]["outcome"], "succeeded");
    EXPECT_EQ(call({"jobs", "bakcup"}).how, "exit code 1");
}

TEST_F(CliJobs, an_overdue_job_keeps_its_last_run_until_it_is_forgotten) {
    run("tick", "1s", 0);
    run("tick2", "1h", 0);
    EXPECT_TRUE(eventually([&] { return call({"jobs", "--check"}).how == "exit code 1"; }));
    EXPECT_THAT(call({"jobs"}).out, ContainsRegex("\ntick +overdue "));
    const auto last = call({"inspect", "tick", "--json"}).json()["last_run"];
    EXPECT_EQ(last["outcome"], "succeeded");
    EXPECT_EQ(last["counts_for_ms"], 0);
    EXPECT_EQ(call({"jobs", "--forget"}).how, "exit code 64");
    EXPECT_EQ(call({"jobs", "tick", "--forget"}).how, "exit code 0");
    EXPECT_EQ(call({"jobs", "--json"}).json()["jobs"].size(), 1U);
    EXPECT_EQ(call({"jobs", "--check"}).how, "exit code 0");
}

TEST_F(CliJobs, a_killed_run_has_failed) {
    Process runner(
        cli_argv(with_nodes({"run", "j", "--once-per", "1h", "--ttl", "2s", "--node-timeout", "1s",
                             "--", "sh", "-c", "echo up; exec sleep 60"})),
        cli_options());
    ASSERT_TRUE(runner.wait_for_out("up"));
    EXPECT_TRUE(
        eventually([&] { return call({"jobs"}).out.find(" running ") != std::string::npos; }));
    runner.signal(SIGKILL);
    EXPECT_TRUE(eventually([&] { return call({"jobs", "--check"}).how == "exit code 1"; }));
    EXPECT_THAT(call({"jobs", "j"}).out, HasSubstr(" abandoned "));
}

TEST_F(CliJobs, prints_the_metrics_that_the_alert_rules_use) {
    run("a\"b\\", "1h", 1);
    const CliEnd end = call({"jobs", "--prometheus"});
    EXPECT_EQ(end.how, "exit code 0");
    EXPECT_THAT(end.out, HasSubstr("\nquorumlock_job_failing{name=\"a\\\"b\\\\\"} 1\n"));
    EXPECT_THAT(end.out, ContainsRegex("\nquorumlock_job_period_seconds.* 3600\n"));
    EXPECT_THAT(end.out, Not(HasSubstr("\nquorumlock_job_last_success")));
    EXPECT_THAT(call({"jobs", "none", "--prometheus"}).out,
                HasSubstr("quorumlock_job_overdue{name=\"none\"} 1\n"));
    std::ifstream rules(QUORUMLOCK_PROJECT "/examples/prometheus/job-alerts.yml");
    int used = 0;
    for (std::string line; std::getline(rules, line);) {
        const std::size_t at = line.find("quorumlock_");
        if (at == line.npos) continue;
        ++used;
        const std::string metric = line.substr(at, line.find_first_of(" )", at) - at);
        EXPECT_THAT(end.out, ContainsRegex("\n" + metric + "[{ ]"));
    }
    EXPECT_EQ(used, 3);
}

TEST_F(CliJobs, needs_a_quorum_and_says_what_a_user_without_scan_can_do) {
    run("j", "1h", 0);
    servers_[0]->kill9();
    EXPECT_THAT(call({"jobs"}).out, HasSubstr("\nj "));
    (void)servers_[1]->command({"ACL", "SETUSER", "default", "-scan"});
    const CliEnd refused = call({"jobs", "--check"});
    EXPECT_EQ(refused.how, "exit code 69");
    EXPECT_THAT(refused.err, HasSubstr("needs +scan"));
    EXPECT_EQ(call({"jobs", "j", "--check"}).how, "exit code 0");
    const CliEnd forget = call({"jobs", "j", "--forget"});
    EXPECT_EQ(forget.how, "exit code 69");
    EXPECT_THAT(forget.err, HasSubstr("deleting them needs +scan"));
}

TEST_F(CliJobs, doctor_warns_if_no_server_saves_the_records) {
    const auto warning = HasSubstr("warning: records: ");
    EXPECT_THAT(call({"doctor"}).out, Not(warning));
    run("j", "1h", 0);
    const CliEnd end = call({"doctor"});
    EXPECT_EQ(end.how, "exit code 1");
    EXPECT_THAT(end.out, warning);
    (void)servers_[1]->command({"CONFIG", "SET", "save", "3600 1"});
    EXPECT_THAT(call({"doctor"}).out, Not(HasSubstr("records: ")));
    everywhere({"ACL", "SETUSER", "default", "-config"});
    EXPECT_THAT(call({"doctor"}).out, HasSubstr("unknown whether a server saves its data"));
}

TEST_F(CliJobs, a_check_of_named_jobs_scans_nothing_and_notices_missing_records) {
    run("a", "1h", 0);
    run("b", "1h", 0);
    EXPECT_EQ(call({"jobs", "a", "b", "--forget"}).how, "exit code 64");
    EXPECT_EQ(call({"jobs", "--check", "a", "b"}).how, "exit code 0");
    EXPECT_EQ(call({"jobs", "--check", "a", "b", "c"}).how, "exit code 1");
    everywhere({"FLUSHALL"});
    EXPECT_EQ(call({"jobs", "--check", "a", "b"}).how, "exit code 1");
    EXPECT_THAT(servers_[0]->command({"INFO", "commandstats"}), Not(HasSubstr("cmdstat_scan")));
}

TEST_F(CliJobs, parallel_keys_overlap_and_each_runs_once) {
    const TempDir dir;
    // No run exits before all four have started.
    const char* const job =
        R"sh(echo >>"$0"; until [ "$(wc -l <"$0")" -ge 4 ]; do sleep 0.1; done)sh";
    std::vector<std::unique_ptr<Process>> machines;
    for (const char* key : {"1", "2", "{3}", "4", "1", "2", "{3}", "4"}) {
        machines.push_back(std::make_unique<Process>(
            cli_argv(with_nodes({"run", "pay", "--once-per", "7d", "--run-key", key, "--parallel",
                                 "--", "sh", "-c", job, dir.file("runs")})),
            cli_options()));
    }
    for (const auto& machine : machines) EXPECT_EQ(end_of(*machine).how, "exit code 0");
    EXPECT_EQ(std::filesystem::file_size(dir.file("runs")), 4U);
    EXPECT_EQ(call({"jobs", "pay", "--check"}).how, "exit code 0");
    EXPECT_EQ(call({"list"}).out, "no locks found\n");
    EXPECT_THAT(call({"run", "pay", "--parallel", "--", "true"}).err, HasSubstr("needs --run-key"));
}

TEST_F(CliJobs, wait_ready_copies_the_records_of_every_prefix) {
    const auto pay_all = [this] {
        std::string paid;
        for (const char* database : {"", "/3"}) {
            std::vector<std::string> uris = uris_of(servers_);
            for (std::string& uri : uris) uri += database;
            for (const char* prefix : {"shop:", "x:quorumlock:done:"}) {
                const CliEnd end = cli({"run", "pay", "--nodes", joined(uris), "--prefix", prefix,
                                        "--max-ttl", "1s", "--node-timeout", "400ms", "--once-per",
                                        "7d", "--run-key", "1", "--", "printf", "x"});
                EXPECT_EQ(end.how, "exit code 0") << end.err;
                paid += end.out;
            }
        }
        return paid;
    };
    const auto wait_ready = [this] {
        Process ready(cli_argv(with_nodes(
                          {"nodes", "--wait-ready", "--max-ttl", "1s", "--node-timeout", "400ms"})),
                      cli_options());
        (void)ready.wait(std::chrono::seconds(60));
        EXPECT_EQ(end_of(ready).how, "exit code 0") << ready.err();
        return ready.err();
    };
    EXPECT_EQ(pay_all(), "xxxx");
    servers_[0]->restart();
    servers_[1]->restart();
    EXPECT_THAT(wait_ready(), Not(HasSubstr("records")));
    (void)servers_[2]->command({"FLUSHALL"});
    EXPECT_EQ(pay_all(), "");
    everywhere({"ACL", "SETUSER", "default", "resetkeys", "~[^s]*"});
    EXPECT_THAT(wait_ready(), HasSubstr("with the prefix \"shop:\""));
}

TEST(CliJobsFailover, a_success_is_recorded_however_far_the_new_clock_is_behind) {
    for (const char* seconds : {"0.05", "8", "3000000"}) {
        SCOPED_TRACE(seconds);
        const TempDir dir;
        const std::string program = dir.write(
            "server", std::string("#!/bin/sh\n" QUORUMLOCK_PRELOAD_CLOCK_SHIFT " CLOCK_SHIFT_S=-") +
                          seconds + " exec redis-server \"$@\"\n");
        std::filesystem::permissions(program, std::filesystem::perms::owner_all);
        RedisServer primary({.config = {"repl-diskless-sync-delay 0"}});
        const RedisServer replica({.replica_of = primary.port(), .program = program});
        FaultProxy endpoint(primary.port());
        LockService locks = LockService::open(endpoint.uri()).value();
        ASSERT_TRUE(locks.once("j", std::chrono::hours(1), [] {})->ran);
        const auto fail_over = [&] {
            EXPECT_TRUE(eventually([&] {
                return replica.command({"GET", "quorumlock:done:{j#quorumlock:last}"})
                           .find(" running ") != std::string::npos;
            }));
            primary.kill9();
            (void)replica.command({"REPLICAOF", "NO", "ONE"});
            endpoint.forward_to(replica.port());
        };
        ASSERT_TRUE(is_ok(locks.once("j", std::chrono::hours(1), fail_over, {.again = true})));
        const std::string last = replica.command({"GET", "quorumlock:done:{j#quorumlock:last}"});
        EXPECT_THAT(last, HasSubstr(" succeeded "));
        EXPECT_EQ(replica.command({"GET", "quorumlock:done:{j#quorumlock:success}"}), last);
        EXPECT_EQ(cli({"jobs", "j", "--check", "--nodes", endpoint.uri()}).how, "exit code 0");
    }
}

}  // namespace
}  // namespace quorumlock::testing
