// cluster: up, status and down affect only their own servers and files.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>

#include "tests/integration/support/cli_program.h"
#include "tests/support/free_port.h"
#include "tests/support/redis_server.h"
#include "tests/support/temp_dir.h"

namespace quorumlock::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

class CliCluster : public ::testing::Test {
  protected:
    ~CliCluster() override { (void)cluster("down"); }

    CliEnd cluster(const std::string& verb, std::vector<std::string> flags = {}) const {
        flags.insert(flags.begin(), {"cluster", verb, "--json", "--dir", dir_.file("c")});
        return cli(flags);
    }
    CliEnd up(int count = 1) const { return cluster("up", {"--count", std::to_string(count)}); }
    std::string command(std::vector<std::string> words) const {
        words.insert(words.begin(), {"redis-cli", "-s", dir_.file("c/1.sock")});
        Process process(words);
        return end_of(process).out;
    }

    const TempDir dir_;
};

TEST_F(CliCluster, up_starts_servers_that_locks_work_on) {
    const CliEnd end = up(2);
    ASSERT_EQ(end.how, "exit code 0") << end.err;
    const std::string line = end.json()["export"];
    EXPECT_THAT(line, HasSubstr("export QUORUMLOCK_NODES=unix:///"));
    const std::string nodes = line.substr(line.find('=') + 1);
    EXPECT_EQ(cli({"acquire", "x"}, {{"QUORUMLOCK_NODES", nodes}}).how, "exit code 0");
    EXPECT_EQ(cluster("status").how, "exit code 0");
}

TEST_F(CliCluster, up_replaces_a_frozen_server) {
    const pid_t frozen = up().json()["nodes"][0]["pid"];
    ASSERT_EQ(::kill(frozen, SIGSTOP), 0);
    EXPECT_EQ(cluster("status").how, "exit code 69");
    EXPECT_EQ(up().how, "exit code 0");
    EXPECT_TRUE(is_gone(frozen));
    EXPECT_EQ(cluster("status").how, "exit code 0");
}

TEST_F(CliCluster, prints_text_for_people) {
    const std::string dir = dir_.file("c");
    const auto text = [&](const std::string& verb) {
        return cli({"cluster", verb, "--dir", dir}).out;
    };
    EXPECT_EQ(text("status"), "no server runs in " + dir +
                                  "; to start some: quorumlock cluster up --dir " + dir + "\n");
    const std::string line = up(2).json()["export"];
    EXPECT_EQ(text("status"),
              "2 servers in " + dir + "\nTo use them in this shell:\n" + line + "\n");
    EXPECT_EQ(text("down"),
              "stopped 2 servers; to start new ones: quorumlock cluster up --dir " + dir + "\n");
}

TEST_F(CliCluster, up_twice_leaves_what_runs_alone) {
    const auto first = up().json();
    const auto second = up().json();
    EXPECT_EQ(first, second);
    EXPECT_GT(first["nodes"][0]["pid"], 1);
}

TEST_F(CliCluster, every_shell_gets_the_same_list) {
    const auto made = up(2).json();
    const int signals[] = {SIGKILL, SIGTERM};  // After SIGTERM, the server deletes its files.
    for (std::size_t i = 0; i < 2; ++i) {
        const pid_t pid = made["nodes"][i]["pid"];
        ASSERT_EQ(::kill(pid, signals[i]), 0);
        ASSERT_TRUE(is_gone_within(pid, std::chrono::seconds(10)));
    }
    EXPECT_EQ(cluster("status").json()["export"], made["export"]);
    const CliEnd fewer = up(1);
    EXPECT_EQ(fewer.how, "exit code 64");
    EXPECT_THAT(fewer.err, HasSubstr("has 2 servers already; stop them first: "));
    EXPECT_EQ(cluster("up").json()["export"], made["export"]);
    EXPECT_EQ(cluster("status").how, "exit code 0");
}

TEST_F(CliCluster, down_ends_them_and_leaves_nothing) {
    const pid_t pid = up().json()["nodes"][0]["pid"];
    EXPECT_EQ(cluster("down").json()["ended"].size(), 1U);
    EXPECT_TRUE(is_gone(pid));
    EXPECT_EQ(::access(dir_.file("c").c_str(), F_OK), -1);
    EXPECT_EQ(cluster("down").how, "exit code 0");
    EXPECT_EQ(cluster("status").how, "exit code 69");
}

TEST_F(CliCluster, no_other_user_can_reach_the_servers) {
    ASSERT_EQ(up().how, "exit code 0");
    EXPECT_EQ(command({"CONFIG", "GET", "port"}), "port\n0\n");
    for (const char* name : {"c", "c/1.sock"}) {
        struct stat found {};
        ASSERT_EQ(::stat(dir_.file(name).c_str(), &found), 0);
        EXPECT_EQ(found.st_mode & 077, 0U) << name;
    }
}

TEST_F(CliCluster, port_serves_tcp_clients_and_lets_nobody_harm_the_owner) {
    const std::string port = std::to_string(free_port());
    const CliEnd end = cluster("up", {"--count", "1", "--port", port});
    ASSERT_EQ(end.how, "exit code 0") << end.err;
    const std::string uri = "redis://127.0.0.1:" + port;
    EXPECT_EQ(end.json()["export"], "export QUORUMLOCK_NODES=" + uri);
    EXPECT_EQ(cli({"acquire", "x", "--nodes", uri}).how, "exit code 0");
    const auto checked = cli({"doctor", "--json", "--nodes", uri}).json();
    for (const auto& finding : checked["findings"]) {
        EXPECT_TRUE(finding["check"] != "rights" || finding["severity"] == "ok") << finding;
    }
    for (const std::vector<std::string>& harm :
         std::vector<std::vector<std::string>>{{"CONFIG", "SET", "dir", "/tmp"},
                                               {"CONFIG", "REWRITE"},
                                               {"MODULE", "LIST"},
                                               {"REPLICAOF", "127.0.0.1", "1"},
                                               {"SLAVEOF", "127.0.0.1", "1"},
                                               {"SAVE"},
                                               {"BGSAVE"},
                                               {"BGREWRITEAOF"},
                                               {"ACL", "SETUSER", "default", "+@all"},
                                               {"MIGRATE", "127.0.0.1", "1", "k", "0", "1"},
                                               {"SHUTDOWN"}}) {
        EXPECT_THAT(command(harm), HasSubstr("NOPERM")) << harm[0];
    }

    // A running server keeps its port.
    EXPECT_EQ(up().json(), end.json());
    const CliEnd other = cluster("up", {"--count", "1", "--port", std::to_string(free_port())});
    EXPECT_EQ(other.how, "exit code 64");
    EXPECT_THAT(other.err, HasSubstr("cluster down"));
    EXPECT_EQ(cluster("down").json()["ended"][0], uri);
    EXPECT_EQ(::access(dir_.file("c").c_str(), F_OK), -1);
}

TEST_F(CliCluster, a_port_in_use_is_named) {
    const RedisServer other;
    const std::string port = std::to_string(other.port());
    const CliEnd end = cluster("up", {"--count", "1", "--port", port});
    EXPECT_EQ(end.how, "exit code 69");
    EXPECT_THAT(end.err, HasSubstr("port " + port + ": Address already in use"));
    EXPECT_EQ(::access(dir_.file("c").c_str(), F_OK), -1);
}

TEST_F(CliCluster, down_finds_a_server_whatever_it_calls_itself) {
    const pid_t pid = up().json()["nodes"][0]["pid"];
    ASSERT_EQ(command({"CONFIG", "SET", "proc-title-template", "another"}), "OK\n");
    EXPECT_EQ(cluster("status").how, "exit code 0");
    EXPECT_EQ(cluster("down").json()["ended"].size(), 1U);
    EXPECT_TRUE(is_gone(pid));
}

TEST_F(CliCluster, down_ends_a_server_whose_socket_was_removed) {
    const pid_t pid = up().json()["nodes"][0]["pid"];
    ASSERT_EQ(::unlink(dir_.file("c/1.sock").c_str()), 0);
    EXPECT_EQ(cluster("down").json()["ended"].size(), 1U);
    EXPECT_TRUE(is_gone(pid));
}

TEST_F(CliCluster, down_ends_a_frozen_server) {
    const pid_t pid = up().json()["nodes"][0]["pid"];
    ASSERT_EQ(::kill(pid, SIGSTOP), 0);
    EXPECT_EQ(cluster("down").json()["ended"].size(), 1U);
    EXPECT_TRUE(is_gone(pid));
}

TEST_F(CliCluster, a_directory_that_others_can_exchange_is_refused) {
    const std::string open = dir_.file("open");
    ASSERT_EQ(::mkdir(open.c_str(), 0700), 0);
    ASSERT_EQ(::chmod(open.c_str(), 0777), 0);
    ASSERT_EQ(::mkdir(dir_.file("mine").c_str(), 0700), 0);
    ASSERT_EQ(::symlink(dir_.file("mine").c_str(), dir_.file("link").c_str()), 0);
    for (const std::string& dir : {open, open + "/c", dir_.file("link")}) {
        for (const std::string verb : {"up", "status", "down"}) {
            const CliEnd end = cli({"cluster", verb, "--dir", dir});
            EXPECT_EQ(end.how, "exit code 64") << verb << " " << dir;
            EXPECT_EQ(end.lines_of_err(), 1U);
        }
    }
    EXPECT_EQ(::rmdir(open.c_str()), 0) << "it is empty";
    EXPECT_EQ(::rmdir(dir_.file("mine").c_str()), 0) << "it is empty";
}

TEST_F(CliCluster, up_prints_a_line_for_the_shell) {
    const std::string dir = dir_.file("c");
    Process shell(
        {"sh", "-ec",
         "eval \"$(" + cli_word() + " cluster up --count 3 --export --dir " + dir + ")\"; " +
             cli_word() + " run r -- echo mine; " + cli_word() + " cluster down --dir " + dir},
        cli_options());
    const CliEnd end = end_of(shell);
    EXPECT_EQ(end.how, "exit code 0") << end.err;
    EXPECT_EQ(end.err, "");
    EXPECT_TRUE(end.out.starts_with("mine\n")) << end.out;
}

TEST_F(CliCluster, up_says_that_its_line_cannot_be_printed) {
    Process shell({"sh", "-c", "exec \"$0\" cluster up --count 1 --export --dir \"$1\" >/dev/full",
                   cli_path(), dir_.file("c")},
                  cli_options());
    EXPECT_EQ(end_of(shell).how, "exit code 73");
}

TEST_F(CliCluster, up_warns_in_json_too) {
    const auto nodes = up(3).json()["nodes"];
    for (const int i : {1, 2}) {
        const pid_t pid = nodes[i]["pid"];
        ASSERT_EQ(::kill(pid, SIGKILL), 0);
        ASSERT_TRUE(is_gone_within(pid, std::chrono::seconds(10)));
    }
    EXPECT_THAT(nlohmann::json::parse(up(3).err)["notice"].get<std::string>(),
                HasSubstr("2 servers started again"));
}

TEST_F(CliCluster, nobody_is_warned_of_a_restart_of_new_servers) {
    const std::string line = up(3).json()["export"];
    const std::map<std::string, std::string> set{
        {"QUORUMLOCK_NODES", line.substr(line.find('=') + 1)}};
    const CliEnd nodes = cli({"nodes"}, set);
    EXPECT_EQ(nodes.how, "exit code 0");
    EXPECT_EQ(nodes.err, "");
    const CliEnd doctor = cli({"doctor"}, set);
    EXPECT_EQ(doctor.how, "exit code 0");
    EXPECT_THAT(doctor.out, Not(HasSubstr("guard")));
}

TEST_F(CliCluster, an_error_says_how_to_start_local_servers_that_are_gone) {
    const std::string socket = "unix://" + dir_.file("quorumlock-cluster-7/1.sock");
    const CliEnd end = cli({"acquire", "x", "--nodes", socket});
    EXPECT_EQ(end.how, "exit code 69");
    EXPECT_THAT(end.err, HasSubstr("; start the local servers with: quorumlock cluster up\n"));
}

TEST_F(CliCluster, a_missing_redis_server_is_reported_in_one_line) {
    const CliEnd end = cli({"cluster", "up", "--dir", dir_.file("c")}, {{"PATH", "/nowhere"}});
    EXPECT_EQ(end.how, "exit code 69");
    EXPECT_EQ(end.lines_of_err(), 1U);
    EXPECT_THAT(end.err, HasSubstr("not installed"));
}

}  // namespace
}  // namespace quorumlock::testing
