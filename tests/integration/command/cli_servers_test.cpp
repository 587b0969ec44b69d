// What the command does if a server is named twice, has just started, or is quarantined. Rules G1,
// G2 and G12.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/support/five_redis.h"
#include "tests/support/fault_proxy.h"

namespace quorumlock::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class CliServers : public ::testing::Test {
  protected:
    /// Commands that lock are refused with an error that names both, and write nothing.
    void expect_refused(const std::string& nodes, const std::string& one,
                        const std::string& other) {
        for (const std::vector<std::string>& verb : {std::vector<std::string>{"acquire", "x"},
                                                     {"run", "x", "--", "echo", "ran"},
                                                     {"release", "x", std::string(32, 'a')},
                                                     {"inspect", "x"}}) {
            std::vector<std::string> args{"--nodes", nodes};
            args.insert(args.end(), verb.begin(), verb.end());
            const CliEnd end = cli(args);
            EXPECT_EQ(end.how, "exit code 64") << verb[0];
            EXPECT_EQ(end.out, "") << verb[0];
            EXPECT_THAT(end.err, AllOf(HasSubstr(one), HasSubstr(other))) << verb[0];
        }
        for (const auto& server : servers_) EXPECT_EQ(server->dbsize(), "0");
    }

    const std::vector<std::unique_ptr<RedisServer>> servers_ = start_servers(3);
};

TEST_F(CliServers, the_same_uri_twice_is_refused) {
    const std::string one = servers_[0]->uri();
    expect_refused(joined({one, servers_[1]->uri(), one}), servers_[0]->label(),
                   servers_[0]->label());
}

TEST_F(CliServers, one_server_by_two_names_is_refused_naming_both) {
    const std::string port = std::to_string(servers_[0]->port());
    const std::string nodes =
        joined({"redis://localhost:" + port, "redis://127.0.0.1:" + port, servers_[1]->uri()});
    expect_refused(nodes, "localhost:" + port, "127.0.0.1:" + port);
    // The nodes can still be inspected.
    EXPECT_THAT(cli({"--nodes", nodes, "nodes"}).out, HasSubstr("is the same server as"));
}

TEST_F(CliServers, a_forwarded_port_of_the_same_server_is_refused_naming_both) {
    const FaultProxy twin(servers_[0]->port());
    expect_refused(joined({servers_[0]->uri(), servers_[1]->uri(), twin.uri()}),
                   servers_[0]->label(), twin.label());
}

TEST_F(CliServers, nodes_waits_for_a_distant_server) {
    FaultProxy far(servers_[2]->port());
    far.set(Fault::delay, 200);
    const std::string nodes = joined({servers_[0]->uri(), servers_[1]->uri(), far.uri()});
    const std::vector<std::string> args{"--nodes", nodes, "--restart-guard", "off", "nodes"};
    EXPECT_TRUE(eventually([&] { return cli(args).how == "exit code 0"; }));
    servers_[2]->freeze();
    EXPECT_EQ(cli(args).how, "exit code 1");
}

TEST_F(CliServers, a_first_start_works_at_once_and_without_a_note) {
    const std::string nodes = joined(uris_of(servers_));
    const CliEnd table = cli({"--nodes", nodes, "nodes"});
    EXPECT_EQ(table.how, "exit code 0");
    EXPECT_EQ(table.err, "");
    EXPECT_EQ(cli({"--nodes", nodes, "acquire", "x"}).how, "exit code 0");
    const auto others = start_servers(3);
    auto object = cli({"--nodes", joined(uris_of(others)), "nodes", "--json"}).json();
    EXPECT_EQ(object["ready"], 3);
    EXPECT_FALSE(object.contains("notices"));
    const CliEnd strict = cli({"--nodes", nodes, "--restart-guard", "strict", "nodes", "--json"});
    EXPECT_EQ(strict.how, "exit code 69");
    EXPECT_FALSE(strict.json().contains("notices"));
}

class CliQuarantine : public ::testing::Test {
  protected:
    /// A quarantine outlasts the test.
    static CliEnd on(const RedisServer& server, std::vector<std::string> args) {
        args.insert(args.begin(),
                    {"--nodes", server.uri(), "--max-ttl", "1h", "--connect-timeout", "20s"});
        return cli(args);
    }
    void restart_with_data() {
        EXPECT_EQ(server_.command({"SAVE"}), "OK");
        server_.restart();
    }
    static bool is_in_sync(const RedisServer& replica) {
        return replica.command({"INFO", "replication"}).contains("master_link_status:up");
    }

    RedisServer server_{RedisOptions{.config = {"repl-diskless-sync-delay 0"}}};
};

TEST_F(CliQuarantine, a_lock_that_is_held_is_not_awaited) {
    ASSERT_EQ(on(server_, {"acquire", "x", "--ttl", "10m"}).how, "exit code 0");
    restart_with_data();
    EXPECT_EQ(on(server_, {"run", "x", "--", "true"}).how, "exit code 75");
}

TEST_F(CliQuarantine, a_second_one_is_not_ended_if_the_first_was_still_running) {
    ASSERT_EQ(on(server_, {"nodes"}).how, "exit code 0");
    for (int restarts = 0; restarts < 2; ++restarts) {
        restart_with_data();
        ASSERT_EQ(on(server_, {"nodes"}).how, "exit code 69");
    }
    EXPECT_EQ(on(server_, {"nodes", "--end-quarantine"}).how, "exit code 1");
    EXPECT_EQ(on(server_, {"nodes"}).how, "exit code 69");
}

TEST_F(CliQuarantine, it_is_not_ended_if_the_former_primary_has_granted_more) {
    ASSERT_EQ(on(server_, {"nodes"}).how, "exit code 0");
    const RedisServer next(
        {.config = {"repl-diskless-sync-delay 0"}, .replica_of = server_.port()});
    ASSERT_TRUE(eventually([&] { return is_in_sync(next); }));
    ASSERT_EQ(next.command({"REPLICAOF", "NO", "ONE"}), "OK");
    ASSERT_EQ(on(server_, {"acquire", "x"}).how, "exit code 0");
    EXPECT_THAT(on(next, {"nodes", "--end-quarantine"}).err, HasSubstr("was not found"));
    ASSERT_EQ(server_.command({"REPLICAOF", "127.0.0.1", std::to_string(next.port())}), "OK");
    ASSERT_TRUE(eventually([&] { return is_in_sync(server_); }));
    EXPECT_THAT(on(next, {"nodes", "--end-quarantine"}).err, HasSubstr("full resynchronization"));
    EXPECT_EQ(on(next, {"nodes"}).how, "exit code 69");
}

}  // namespace
}  // namespace quorumlock::testing
