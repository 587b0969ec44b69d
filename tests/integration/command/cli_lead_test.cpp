// lead and leader: only one of several machines runs the command.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <memory>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/support/five_redis.h"

namespace quorumlock::testing {
namespace {

using ::testing::HasSubstr;

class CliLead : public FiveRedis {
  protected:
    std::unique_ptr<Process> machine(const std::string& script) const {
        return std::make_unique<Process>(
            cli_argv({"--nodes", joined(uris()), "lead", "jobs", "--ttl", "1s", "--node-timeout",
                      "1s", "--", "sh", "-c", script}),
            cli_options());
    }
    CliEnd with_nodes(std::vector<std::string> args) const {
        args.insert(args.begin(), {"--nodes", joined(uris())});
        return cli(args);
    }
    std::string leader() {
        const CliEnd end = with_nodes({"leader", "jobs"});
        EXPECT_EQ(end.how, end.out.starts_with("nobody") ? "exit code 1" : "exit code 0");
        return end.out;
    }
};

constexpr const char* kLeads = "echo leads $QUORUMLOCK_FENCE; exec sleep 60";

TEST_F(CliLead, one_leads_and_another_takes_over_when_it_dies) {
    EXPECT_EQ(leader(), "nobody leads jobs\n");
    auto first = machine(kLeads);
    ASSERT_TRUE(first->wait_for_out("leads "));
    auto second = machine(kLeads);
    EXPECT_TRUE(eventually([&] {
        return second->err().ends_with(" leads jobs now; waiting to take over\n");
    })) << second->err();
    EXPECT_THAT(leader(), HasSubstr(", pid " + std::to_string(first->pid()) +
                                    " (quorumlock) leads jobs since 20"));
    EXPECT_EQ(second->out(), "");
    first->signal(SIGKILL);
    ASSERT_TRUE(second->wait_for_out("leads "));
    EXPECT_GT(std::stoull(second->out().substr(6)), std::stoull(first->out().substr(6)));
    second->signal(SIGTERM);
    EXPECT_EQ(end_of(*second).how, "exit code 143");
    EXPECT_TRUE(clean("jobs"));
}

TEST_F(CliLead, a_leader_that_loses_the_lead_ends_its_command_and_leads_again_later) {
    auto one = machine(kLeads);
    ASSERT_TRUE(one->wait_for_out("leads "));
    ASSERT_EQ(with_nodes({"break", "jobs", "--yes"}).how, "exit code 0");
    EXPECT_TRUE(eventually([&] {
        const std::string out = one->out();
        return std::count(out.begin(), out.end(), '\n') == 2;
    })) << one->err();
    one->signal(SIGTERM);
    EXPECT_EQ(end_of(*one).how, "exit code 143");
}

TEST_F(CliLead, says_what_the_servers_reply_when_they_refuse_to_write) {
    for (int i = 2; i < kNodes; ++i) server(i).command({"CONFIG", "SET", "maxmemory", "1"});
    auto one = machine(kLeads);
    ASSERT_TRUE(eventually([&] { return one->err().find("lead: waiting") != std::string::npos; }));
    EXPECT_THAT(one->err(), HasSubstr("lead: waiting for the servers: 2 of 5 are ready. "));
    // Redis 6 replies "@user_script: 2: -OOM ...".
    EXPECT_THAT(one->err(), ::testing::ContainsRegex(": -?OOM command not allowed"));
    for (int i = 2; i < kNodes; ++i) server(i).command({"CONFIG", "SET", "maxmemory", "0"});
    EXPECT_TRUE(one->wait_for_out("leads "));
}

TEST_F(CliLead, logs_the_loss_and_the_return_of_a_server) {
    auto one = machine(kLeads);
    ASSERT_TRUE(one->wait_for_out("leads "));
    const auto logs = [&](const std::string& text) {
        return eventually([&] { return one->err().contains(server(4).label() + text); });
    };
    server(4).command({"CONFIG", "SET", "min-replicas-to-write", "1"});
    EXPECT_TRUE(logs(" cannot vote: ")) << one->err();
    server(4).command({"CONFIG", "SET", "min-replicas-to-write", "0"});
    EXPECT_TRUE(logs(" votes again")) << one->err();
}

TEST_F(CliLead, is_not_kept_waiting_by_a_key_that_is_not_a_lock) {
    for (int i = 0; i < 3; ++i) server(i).command({"SET", "jobs", "of an application"});
    const CliEnd lead = end_of(*machine(kLeads));
    EXPECT_EQ(lead.how, "exit code 64");
    EXPECT_THAT(lead.err, HasSubstr("jobs: the servers have a key of this name that is not a lock, "
                                    "because it never expires; choose another name"));
    for (int i = 0; i < 3; ++i) server(i).command({"DEL", "jobs"});
    for (int i = 0; i < 3; ++i) server(i).command({"LPUSH", "jobs", "of an application"});
    const CliEnd cron =
        with_nodes({"run", "jobs", "--quiet", "--conflict-exit-code", "0", "--", "true"});
    EXPECT_EQ(cron.how, "exit code 64");
    EXPECT_THAT(cron.err, HasSubstr("because it is not a string"));
}

TEST_F(CliLead, a_standby_survives_the_signals_that_a_leader_passes_on) {
    auto first = machine(kLeads);
    ASSERT_TRUE(first->wait_for_out("leads "));
    auto second = machine(kLeads);
    ASSERT_TRUE(eventually([&] { return second->err().ends_with("waiting to take over\n"); }));
    for (const int signal : {SIGHUP, SIGUSR1, SIGUSR2}) second->signal(signal);
    first->signal(SIGKILL);
    EXPECT_TRUE(second->wait_for_out("leads "));
    second->signal(SIGTERM);
    EXPECT_EQ(end_of(*second).how, "exit code 143");
}

TEST_F(CliLead, does_not_wait_with_a_wrong_password_and_says_what_is_odd_about_it) {
    const RedisServer guarded({.password = "right"});
    const TempDir dir;
    const std::string uri =
        "redis://" + guarded.label() + "?password_file=" + dir.write("p", "right \r\n");
    const CliEnd end = cli({"lead", "jobs", "--nodes", uri, "--", "true"});
    EXPECT_EQ(end.how, "exit code 69");
    EXPECT_THAT(end.err, HasSubstr("WRONGPASS"));
    EXPECT_THAT(end.err, HasSubstr("the password begins or ends with a space"));
    const std::string broken = "redis://:right%0A@" + guarded.label();
    EXPECT_THAT(cli({"lead", "jobs", "--nodes", broken, "--", "true"}).err,
                HasSubstr("the password has a line break"));
}

TEST_F(CliLead, run_takes_the_options_of_flock) {
    EXPECT_EQ(with_nodes({"run", "-xn", "a", "-c", "[ -n a ] && echo ran"}).out, "ran\n");
    ASSERT_EQ(with_nodes({"acquire", "a", "--shared"}).how, "exit code 0");
    EXPECT_EQ(with_nodes({"run", "-s", "a", "--", "true"}).how, "exit code 0");
    EXPECT_EQ(with_nodes({"run", "-n", "-E", "9", "a", "--", "true"}).how, "exit code 9");
    const auto start = std::chrono::steady_clock::now();
    EXPECT_EQ(with_nodes({"run", "-w", "0.3", "a", "--", "true"}).how, "exit code 75");
    // The last try begins 10 ms before the deadline, and its refusal ends the wait (rule A9).
    EXPECT_GE(std::chrono::steady_clock::now() - start, std::chrono::milliseconds(290));
    for (const char* typo : {"-shared", "-config", "-wait", "-u"}) {
        const CliEnd end = with_nodes({"run", "b", typo});
        EXPECT_EQ(end.how, "exit code 64") << typo;
        EXPECT_THAT(end.err, HasSubstr("there is no such option"));
    }
    EXPECT_EQ(with_nodes({"run", "b", "-c", "true", "--", "true"}).how, "exit code 64");
}

TEST_F(CliLead, ends_with_its_command) {
    auto one = machine("exit 3");
    EXPECT_EQ(end_of(*one).how, "exit code 3");
    EXPECT_EQ(leader(), "nobody leads jobs\n");
    EXPECT_THAT(with_nodes({"lead", "jobs"}).err, HasSubstr("write quorumlock lead NAME"));
    EXPECT_THAT(with_nodes({"lead", "jobs", "true"}).err,
                HasSubstr("write: quorumlock lead NAME [OPTIONS] -- true ..."));
}

TEST_F(CliLead, a_command_that_waits_for_its_own_lock_gets_an_error) {
    const CliEnd end = with_nodes({"run", "a", "--", cli_path(), "run", "a", "--wait", "forever",
                                   "--nodes", joined(uris()), "--", "true"});
    EXPECT_EQ(end.how, "exit code 64");
    EXPECT_THAT(end.err, HasSubstr("this command already runs under the lock a; leave out"));
}

}  // namespace
}  // namespace quorumlock::testing
