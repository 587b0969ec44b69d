// jobs, and what the other subcommands know about the runs of a job.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <fstream>

#include "tests/integration/cli_program.h"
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

}  // namespace
}  // namespace quorumlock::testing
