// acquire, extend, release, inspect and nodes on real servers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdint>
#include <fstream>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/support/documented.h"
#include "tests/integration/support/five_redis.h"
#include "tests/support/temp_dir.h"

namespace quorumlock::testing {
namespace {

using ::testing::ContainsRegex;
using ::testing::HasSubstr;
using ::testing::MatchesRegex;
using ::testing::Not;
using ::testing::StartsWith;

class CliLock : public FiveRedis {
  protected:
    CliEnd with_nodes(std::vector<std::string> args) const {
        args.insert(args.begin(), {"--nodes", joined(uris())});
        return cli(args);
    }
    std::string acquired(const std::string& resource) const {
        const CliEnd end = with_nodes({"acquire", resource});
        EXPECT_EQ(end.how, "exit code 0") << end.err;
        return end.json().value("token", "");
    }
};

TEST_F(CliLock, the_json_of_inspect_leader_and_list_has_each_label) {
    const std::string label = " \"Ann\" (ü), <b>\\n" + std::string(110, 'x');
    LockService locks = service_on(uris());
    const Lock writer = locks.acquire("a", {.label = label}).get().value();
    const Lock reader = locks.acquire("b", {.shared = true, .label = label}).get().value();
    const Lock second = locks.acquire("b", {.shared = true, .label = label}).get().value();
    const Lock plain = locks.acquire("c").get().value();
    const Lock slot = locks.acquire_slot("d", 1, {.label = label}).get().value();
    const auto json_of = [this](const char* subcommand, const char* name) {
        return with_nodes({subcommand, name, "--json"}).json();
    };
    EXPECT_EQ(json_of("inspect", "a")["label"], label);
    EXPECT_EQ(json_of("leader", "a")["label"], label);
    EXPECT_EQ(json_of("list", "a")["locks"][0]["label"], label);
    EXPECT_EQ(json_of("inspect", "d")["slots"][0]["label"], label);
    for (auto shared : {json_of("inspect", "b"), json_of("list", "b")["locks"][0]}) {
        EXPECT_FALSE(shared.contains("label"));
        EXPECT_EQ(shared["readers"][1]["label"], label);
    }
    EXPECT_FALSE(json_of("list", "c")["locks"][0].contains("label"));
}

TEST_F(CliLock, acquire_prints_the_lock_and_leaves_it_held) {
    const CliEnd end = with_nodes({"acquire", "a", "--ttl", "20s"});
    EXPECT_EQ(end.how, "exit code 0");
    EXPECT_EQ(end.err, "");
    EXPECT_EQ(end.lines_of_err(), 0U);
    const auto object = end.json();
    EXPECT_EQ(object["resource"], "a");
    EXPECT_EQ(object["token"].get<std::string>().size(), 32U);
    // Microseconds since 1970, because a counter starts at the server's clock.
    EXPECT_GT(object.value("fence", std::uint64_t{0}), 1'600'000'000'000'000U);
    EXPECT_GT(object["validity_ms"], 10'000);
    EXPECT_LT(object["validity_ms"], 19'800);
    EXPECT_GE(object["nodes"].size(), 3U);
    EXPECT_GE(holding("a"), 3);
}

TEST_F(CliLock, a_held_lock_is_contended_with_exit_code_75_or_the_one_asked_for) {
    acquired("a");
    const CliEnd end = with_nodes({"acquire", "a"});
    EXPECT_EQ(end.how, "exit code 75");
    EXPECT_EQ(end.out, "");
    EXPECT_THAT(end.err, HasSubstr("quorumlock: acquire: "));
    EXPECT_THAT(end.err, HasSubstr("refused"));
    const CliEnd waited = with_nodes({"acquire", "a", "--wait", "1s"});
    EXPECT_EQ(waited.how, "exit code 75");
    EXPECT_THAT(waited.err, Not(HasSubstr("--wait")));
    EXPECT_EQ(with_nodes({"--conflict-exit-code", "9", "acquire", "a"}).how, "exit code 9");
    const CliEnd run = with_nodes({"run", "a", "--", "true"});
    EXPECT_EQ(run.how, "exit code 75");
    for (const std::string& err : {end.err, run.err}) {
        EXPECT_THAT(err, HasSubstr("; to wait for it, add --wait 1m\n"));
        EXPECT_THAT(err, Not(HasSubstr("was not needed")));
    }
    const CliEnd json = with_nodes({"acquire", "a", "--json"});
    EXPECT_EQ(nlohmann::json::parse(json.err)["error"], "contended");
}

TEST_F(CliLock, wait_takes_the_lock_when_it_is_released) {
    const std::string token = acquired("a");
    Process waiting(cli_argv({"acquire", "a", "--wait", "20s", "--nodes", joined(uris())}),
                    cli_options());
    EXPECT_FALSE(waiting.wait(std::chrono::milliseconds(100)));
    EXPECT_EQ(with_nodes({"release", "a", token}).how, "exit code 0");
    const CliEnd end = end_of(waiting);
    EXPECT_EQ(end.how, "exit code 0") << end.err;
    EXPECT_NE(end.json()["token"], token);
}

TEST_F(CliLock, release_frees_it_once_and_then_says_not_held) {
    const std::string token = acquired("a");
    const CliEnd end = with_nodes({"release", "a", token});
    EXPECT_EQ(end.how, "exit code 0");
    EXPECT_EQ(end.json()["released"], true);
    EXPECT_TRUE(clean("a"));
    EXPECT_EQ(with_nodes({"release", "a", token}).how, "exit code 1");
}

TEST_F(CliLock, release_of_another_token_frees_nothing) {
    acquired("a");
    EXPECT_EQ(with_nodes({"release", "a", std::string(32, '0')}).how, "exit code 1");
    EXPECT_GE(holding("a"), 3);
}

TEST_F(CliLock, extend_makes_it_last_and_says_what_it_proves) {
    const std::string token = acquired("a");
    const CliEnd end = with_nodes({"extend", "a", token, "--ttl", "60s"});
    EXPECT_EQ(end.how, "exit code 0") << end.err;
    EXPECT_THAT(end.json()["note"].get<std::string>(), HasSubstr("does not prove"));
    EXPECT_GT(with_nodes({"inspect", "a", "--json"}).json()["remaining_ms"], 45'000);
    const CliEnd other = with_nodes({"extend", "a", std::string(32, '0')});
    EXPECT_EQ(other.how, "exit code 1");
    EXPECT_EQ(other.out, "");
}

TEST_F(CliLock, inspect_reports_the_holder_node_by_node) {
    const CliEnd taken = with_nodes({"acquire", "a"});
    ASSERT_EQ(taken.how, "exit code 0") << taken.err;
    const std::string token = taken.json()["token"];
    complete_votes("a");
    const auto object = with_nodes({"inspect", "a", "--json"}).json();
    EXPECT_EQ(object["held"], true);
    EXPECT_EQ(object["holder"], token);
    EXPECT_EQ(object["votes"], 5);
    EXPECT_GT(object["remaining_ms"], 10'000);
    ASSERT_EQ(object["nodes"].size(), 5U);
    EXPECT_EQ(object["nodes"][4]["node"], servers_[4]->label());
    EXPECT_EQ(object["nodes"][4]["token"], token);
    // A quorum has reached the fence, and may have been raised further since. The other nodes need
    // not have reached it.
    const std::uint64_t fence = taken.json()["fence"];
    EXPECT_GE(std::count_if(
                  object["nodes"].begin(), object["nodes"].end(),
                  [&](const auto& node) { return node.value("fence", std::uint64_t{0}) >= fence; }),
              3);
    const auto free = with_nodes({"inspect", "b", "--json"}).json();
    EXPECT_EQ(free["held"], false);
    EXPECT_FALSE(free.contains("holder"));
    EXPECT_FALSE(free["nodes"][0].contains("fence"));
}

TEST_F(CliLock, a_key_of_another_program_is_not_waited_for) {
    const std::string is = "the servers have a key of this name that is not a lock, because it ";
    for (int i = 0; i < 3; ++i) server(i).command({"SET", "a", "mine"});
    const CliEnd endless = with_nodes({"acquire", "a"});
    EXPECT_EQ(endless.how, "exit code 64");
    EXPECT_THAT(endless.err, HasSubstr(is + "never expires"));
    EXPECT_EQ(with_nodes({"leader", "a"}).out, "nobody leads a\n");
    for (int i = 0; i < 3; ++i) server(i).command({"HSET", "b", "field", "value"});
    EXPECT_THAT(with_nodes({"acquire", "b"}).err, HasSubstr(is + "is not a string"));
}

TEST_F(CliLock, inspect_is_a_table_for_people) {
    EXPECT_THAT(with_nodes({"inspect", "a"}).out, StartsWith("nobody holds a\n"));
    const std::string token = acquired("a");
    complete_votes("a");
    complete_votes("quorumlock:fence:{a}");
    server(4).kill9();
    const std::string out = with_nodes({"inspect", "a"}).out;
    EXPECT_THAT(
        out, MatchesRegex("a is held by .*, a script .quorumlock., for [0-9]+ m?s so far\n4 of 5 "
                          "servers have the lock, for 2[0-9] s more unless it is "
                          "renewed\nnothing renews .* may still be working\n"
                          "NODE +STATE +TIME LEFT +LAST FENCING TOKEN +CAUSE\n.*"));
    EXPECT_THAT(out, ContainsRegex(server(0).label() + "  held +2[0-9] s +[0-9]{16}\n"));
    EXPECT_THAT(out, ContainsRegex(server(4).label() + "  no reply +- +- +.*refused"));
    EXPECT_THAT(out, Not(HasSubstr(token)));
}

TEST_F(CliLock, two_dead_nodes_change_nothing) {
    servers_[0]->kill9();
    servers_[1]->kill9();
    const std::string token = acquired("a");
    EXPECT_EQ(with_nodes({"inspect", "a"}).how, "exit code 0");
    EXPECT_EQ(with_nodes({"nodes"}).how, "exit code 1") << "some are missing";
    EXPECT_EQ(with_nodes({"extend", "a", token}).how, "exit code 0");
    EXPECT_EQ(with_nodes({"release", "a", token}).how, "exit code 0");
}

TEST_F(CliLock, three_dead_nodes_are_no_quorum_with_a_line_for_each) {
    for (int i = 0; i < 3; ++i) servers_[static_cast<std::size_t>(i)]->kill9();
    const std::string token(32, 'a');
    const std::vector<std::vector<std::string>> verbs{
        {"acquire", "a"}, {"extend", "a", token},    {"release", "a", token}, {"inspect", "a"},
        {"nodes"},        {"run", "a", "--", "true"}};
    for (const auto& args : verbs) {
        const CliEnd end = with_nodes(args);
        EXPECT_EQ(end.how, "exit code 69") << args[0] << end.err;
        EXPECT_THAT(end.err,
                    HasSubstr("quorumlock: " + args[0] +
                              (args[0] == "inspect" || args[0] == "nodes" ? ": " : ": a: ") +
                              "no quorum: "));
        EXPECT_THAT(end.err, HasSubstr("; see quorumlock doctor\n")) << args[0];
        const bool table = args[0] == "inspect" || args[0] == "nodes";
        EXPECT_THAT(table ? end.out : end.err,
                    HasSubstr((table ? "\n" : "\n  ") + servers_[0]->label()))
            << args[0];
        EXPECT_EQ(end.lines_of_err() == 1, table) << "no cause is there twice: " << end.err;
    }
    EXPECT_TRUE(clean("a"));
}

TEST_F(CliLock, a_refused_password_is_reported_without_being_shown) {
    RedisServer locked({.password = "hush-hush"});
    const std::string right = locked.uri();
    std::string wrong = right;
    wrong.replace(wrong.find("hush-hush"), 9, "hushed-up");
    EXPECT_EQ(cli({"acquire", "a", "--nodes", right}).how, "exit code 0");
    for (const std::string verb : {"acquire", "inspect"}) {
        const CliEnd end = cli({verb, "a", "--nodes", wrong});
        EXPECT_EQ(end.how, "exit code 69") << end.err;
        EXPECT_THAT(end.err + end.out, HasSubstr(locked.label()));
        EXPECT_THAT(end.err + end.out, Not(HasSubstr("hush")));
    }
}

TEST_F(CliLock, ctrl_c_while_waiting_leaves_nothing_behind) {
    const std::string token = acquired("a");
    Process waiting(cli_argv({"acquire", "a", "--wait", "1h", "--nodes", joined(uris())}),
                    cli_options());
    // Once it is connected, it handles its signals.
    ASSERT_TRUE(eventually([&] {
        const std::string clients = server(0).command({"CLIENT", "LIST"});
        return clients.find("name=quorumlock") != std::string::npos;
    }));
    waiting.signal(SIGINT);
    const CliEnd end = end_of(waiting);
    EXPECT_EQ(end.how, "signal 2") << "otherwise a script around it would go on";
    EXPECT_EQ(end.out, "");
    EXPECT_EQ(with_nodes({"release", "a", token}).how, "exit code 0");
    EXPECT_TRUE(clean("a"));
}

TEST_F(CliLock, a_token_that_cannot_be_printed_is_released) {
    Process process({"sh", "-c", "exec \"$0\" acquire a --nodes \"$1\" > /dev/full", cli_path(),
                     joined(uris())},
                    cli_options());
    const CliEnd end = end_of(process);
    EXPECT_EQ(end.how, "exit code 73");
    EXPECT_THAT(end.err, HasSubstr("the lock was released"));
    EXPECT_TRUE(clean("a"));
}

// A stopped program does the same, but a test cannot stop it at the right moment.
TEST_F(CliLock, a_lock_that_ended_before_its_token_was_read_is_an_error) {
    int ends[2];
    ASSERT_EQ(::pipe2(ends, O_CLOEXEC | O_NONBLOCK), 0);
    std::array<char, 4096> page{};
    while (::write(ends[1], page.data(), page.size()) > 0) continue;
    const std::string pipe = "/proc/" + std::to_string(::getpid()) + "/fd/";
    Process process({"sh", "-c",
                     "exec \"$0\" acquire a --ttl 600ms --node-timeout 5s --nodes \"$1\" >" + pipe +
                         std::to_string(ends[1]),
                     cli_path(), joined(uris())},
                    cli_options());
    ASSERT_TRUE(eventually([&] { return holding("quorumlock:fence:{a}") >= 3; }));
    ASSERT_TRUE(clean("a"));
    while (::read(ends[0], page.data(), page.size()) > 0) continue;
    const CliEnd end = end_of(process);
    EXPECT_EQ(end.how, "exit code 69");
    EXPECT_THAT(end.err, HasSubstr("the lock expired before its token was printed"));
    for (const int fd : ends) ::close(fd);
}

// "In steps", word for word.
TEST_F(CliLock, a_script_that_does_not_get_the_lock_ends) {
    const std::string recipe =
        documented_commands(QUORUMLOCK_PROJECT "/docs/reference/command.md", "--only-token");
    const TempDir dir;
    ASSERT_EQ(::symlink(cli_path().c_str(), dir.file("quorumlock").c_str()), 0);
    const auto script = [&] {
        Process shell({"sh", "-c", recipe},
                      cli_options({{"PATH", dir.path() + ":" + std::getenv("PATH")},
                                   {"QUORUMLOCK_NODES", joined(uris())}}));
        return end_of(shell);
    };
    const CliEnd alone = script();
    EXPECT_EQ(alone.how, "exit code 0") << alone.err;
    EXPECT_THAT(alone.out, HasSubstr("the second step\n"));
    acquired("orders:42");
    const CliEnd second = script();
    EXPECT_EQ(second.how, "exit code 75");
    EXPECT_EQ(second.out, "");
    // Otherwise the script would go on with an empty token.
    Process third(cli_argv({"acquire", "orders:42", "--only-token", "--conflict-exit-code", "0",
                            "--nodes", joined(uris())}),
                  cli_options());
    EXPECT_EQ(end_of(third).how, "exit code 75");
}

TEST_F(CliLock, closed_descriptors_are_not_used_for_other_files) {
    for (const std::string verb : {"nodes", "list", "doctor", "inspect a", "leader a"}) {
        Process process({"sh", "-c", "exec \"$0\" " + verb + " --nodes \"$1\" <&- >&-", cli_path(),
                         joined(uris())},
                        cli_options());
        const CliEnd end = end_of(process);
        EXPECT_EQ(end.how, "exit code 73") << verb;
        EXPECT_EQ(end.err,
                  "quorumlock: " + verb.substr(0, verb.find(' ')) + ": stdout cannot be written\n");
    }
    const TempDir dir;
    const std::string code = dir.file("code");
    acquired("a");
    Process run(
        {"sh", "-c", "exec \"$0\" run a --exit-code-file \"$2\" --nodes \"$1\" -- true 2>&-",
         cli_path(), joined(uris()), code},
        cli_options());
    EXPECT_EQ(end_of(run).how, "exit code 75");
    EXPECT_EQ(std::ifstream(code).peek(), EOF) << "no message is in it";
}

TEST_F(CliLock, no_server_may_be_restarted_while_one_refuses_writes) {
    ASSERT_EQ(server(2).command({"CONFIG", "SET", "maxmemory", "1"}), "OK");
    const CliEnd end = with_nodes({"nodes", "--wait-ready", "--timeout", "0"});
    EXPECT_EQ(end.how, "exit code 69");
    EXPECT_THAT(end.err, HasSubstr("no server may be restarted yet"));
    EXPECT_THAT(end.err, HasSubstr(server(2).label() + ": failed: grants nothing: OOM"));
}

TEST_F(CliLock, nodes_is_a_table_for_people_and_an_object_with_json) {
    servers_[1]->kill9();
    const CliEnd table = with_nodes({"nodes"});
    EXPECT_EQ(table.how, "exit code 1") << "a quorum, but one is missing";
    EXPECT_THAT(table.out, HasSubstr("NODE"));
    EXPECT_THAT(table.out, HasSubstr(servers_[0]->label() + "  redis  ready"));
    EXPECT_THAT(table.out, HasSubstr(servers_[1]->label() + "  redis  not ready"));
    const auto object = with_nodes({"nodes", "--json"}).json();
    EXPECT_EQ(object["ready"], 4);
    EXPECT_EQ(object["quorum"], 3);
    EXPECT_EQ(object["nodes"][0]["role"], "master");
    EXPECT_EQ(object["nodes"][1]["ready"], false);
    EXPECT_NE(object["nodes"][1]["cause"], "");
    EXPECT_FALSE(object["nodes"][0].contains("guarded_ms"));
}

TEST_F(CliLock, nodes_shows_how_long_a_quarantine_lasts_and_the_flag_turns_it_off) {
    const CliEnd table = with_nodes({"nodes", "--restart-guard", "strict"});
    EXPECT_EQ(table.how, "exit code 69");
    EXPECT_THAT(table.out, HasSubstr("grants no new ones for"));
    const auto object = with_nodes({"nodes", "--json", "--restart-guard", "strict"}).json();
    ASSERT_EQ(object["nodes"].size(), 5U);
    for (const auto& node : object["nodes"]) {
        EXPECT_EQ(node["ready"], false);
        EXPECT_GT(node.value("guarded_ms", 0.0), 1'000.0);
        EXPECT_LT(node.value("guarded_ms", 0.0), 77'000.0);
    }
    EXPECT_EQ(with_nodes({"nodes", "--restart-guard", "off"}).how, "exit code 0");
}

}  // namespace
}  // namespace quorumlock::testing
