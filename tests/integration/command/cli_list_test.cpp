// list: shows all locks and their holders on real servers.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <fstream>
#include <sstream>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/support/five_redis.h"
#include "tests/integration/support/on_terminal.h"

namespace quorumlock::testing {
namespace {

using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class CliList : public FiveRedis {
  protected:
    std::vector<std::string> with_nodes(std::vector<std::string> args) const {
        args.insert(args.begin(), {"--nodes", joined(uris()), "--connect-timeout", "500ms"});
        return args;
    }
    CliEnd list(std::vector<std::string> args = {}) const {
        args.insert(args.begin(), "list");
        return cli(with_nodes(args));
    }
    std::vector<std::string> names(std::vector<std::string> args = {}) const {
        args.emplace_back("--json");
        const CliEnd end = list(args);
        EXPECT_EQ(end.how, "exit code 0") << end.err;
        std::vector<std::string> all;
        const auto object = end.json();
        for (const auto& lock : object["locks"]) all.push_back(lock["resource"]);
        return all;
    }
    void acquire(const std::string& name, const std::string& label = "quorumlock") const {
        const CliEnd end = cli(with_nodes({"acquire", name, "--label", label, "--ttl", "50s"}));
        EXPECT_EQ(end.how, "exit code 0") << end.err;
    }
    void everywhere(const std::vector<std::string>& command) {
        for (int i = 0; i < kNodes; ++i) (void)server(i).command(command);
    }
};

TEST_F(CliList, shows_all_locks_and_their_holders_and_nothing_else) {
    EXPECT_EQ(list().out, "no locks found\n");
    for (const char* name : {"orders:2", "{crawler}:0", "{b}", "orders:1"}) acquire(name, "ann");
    complete_votes("orders:1");
    acquire("gone");
    everywhere({"DEL", "gone"});
    // Keys of other programs, in places where locks might be.
    everywhere({"SET", "quorumlock:fence:{huge}", "1"});
    everywhere({"SETRANGE", "huge", "3000000", "x"});
    everywhere({"SET", "quorumlock:fence:{hash}", "1"});
    everywhere({"HSET", "hash", "a", "b"});
    const CliEnd end = list();
    EXPECT_EQ(end.how, "exit code 0");
    EXPECT_EQ(end.err, "");
    EXPECT_THAT(end.out,
                ContainsRegex("\norders:1 +.*, a script .ann. +[0-9]+ m?s +0 +4[0-9] s +5 of 5 "
                              "+[0-9]{16}\norders:2 "));
    EXPECT_THAT(names(), ElementsAre("orders:1", "orders:2", "{b}", "{crawler}:0"));
    EXPECT_THAT(names({"orders:*"}), ElementsAre("orders:1", "orders:2"));
    EXPECT_THAT(names({"--holder", "bob"}), IsEmpty());
}

TEST_F(CliList, the_last_fencing_number_is_between_the_holders_and_the_next_ones) {
    for (int i = 0; i < 20; ++i) {
        // With a new counter, and with an existing one.
        const std::string name = "r" + std::to_string(i % 10);
        const auto taken = cli(with_nodes({"acquire", name})).json();
        const std::uint64_t last = list({name, "--json"}).json()["locks"][0]["last_fence"];
        EXPECT_LE(taken["fence"], last);
        EXPECT_EQ(cli(with_nodes({"release", name, taken["token"]})).how, "exit code 0");
        const auto next = cli(with_nodes({"acquire", name})).json();
        EXPECT_GT(next["fence"], last);
        EXPECT_EQ(cli(with_nodes({"release", name, next["token"]})).how, "exit code 0");
    }
}

TEST_F(CliList, a_limit_is_reported_when_it_cuts) {
    for (const char* name : {"a", "b", "c"}) acquire(name);
    const CliEnd end = list({"--limit", "1"});
    EXPECT_THAT(end.out, Not(HasSubstr("\nb ")));
    EXPECT_EQ(end.err, "quorumlock: list: and 2 more; to see them, add --limit 0\n");
    EXPECT_EQ(list({"--limit", "1", "--json"}).json()["more"], 2);
    EXPECT_EQ(list({"--limit", "3"}).err, "");
    EXPECT_EQ(names({"--limit", "0"}).size(), 3U);
}

TEST_F(CliList, a_lock_that_has_outlived_its_counter_is_found_among_all_keys) {
    acquire("old");
    complete_votes("old");
    everywhere({"DEL", "quorumlock:fence:{old}"});
    everywhere({"SET", "other", "data"});
    EXPECT_THAT(names(), ElementsAre("old"));
    EXPECT_THAT(names({"ol?"}), ElementsAre("old"));
    // The keys that a user may not read are not in its way.
    everywhere({"ACL", "SETUSER", "default", "resetkeys", "~old", "~quorumlock:*"});
    EXPECT_THAT(names(), ElementsAre("old"));
    everywhere({"ACL", "SETUSER", "default", "allkeys"});
    EXPECT_THAT(names({"--every-key"}), ElementsAre("old"));
    EXPECT_THAT(names({"--every-key", "[n-p]ld"}), ElementsAre("old"));
    // Held for a long time. No lock of that age has a counter.
    const std::string value = server(0).command({"GET", "old"});
    everywhere({"SET", "old", value.substr(0, 33) + "1000000000 host1", "PX", "30000"});
    EXPECT_THAT(names({"--longer-than", "1h"}), ElementsAre("old"));
}

TEST_F(CliList, what_a_minority_has_is_left_over) {
    acquire("a");
    complete_votes("a");
    for (int i = 0; i < 3; ++i) (void)server(i).command({"DEL", "a"});
    EXPECT_THAT(names(), IsEmpty());
    EXPECT_THAT(list({"--all"}).out, HasSubstr("2 of 5, left over"));
    EXPECT_EQ(list({"--all", "--json"}).json()["locks"][0]["held"], false);
}

TEST_F(CliList, a_dead_and_a_frozen_server_cost_their_votes_and_a_line) {
    acquire("a");
    complete_votes("a");
    server(0).kill9();
    server(1).freeze();
    const CliEnd end = list();
    EXPECT_EQ(end.how, "exit code 0");
    EXPECT_THAT(end.out, HasSubstr("3 of 5"));
    EXPECT_EQ(end.lines_of_err(), 2U) << end.err;
    EXPECT_THAT(end.err, HasSubstr(server(0).label() + " has no vote: connection refused"));
    EXPECT_THAT(end.err, HasSubstr(server(1).label() +
                                   " has no vote: connected, but no answer within 500 ms"));
    server(2).kill9();
    const CliEnd none = list();
    EXPECT_EQ(none.how, "exit code 69");
    EXPECT_EQ(none.out, "");
    EXPECT_THAT(none.err, HasSubstr("no quorum: 2 of 5 nodes answered"));
    server(1).resume();
}

/// The user on the page can list all locks. If a permission is missing, the error names it.
TEST_F(CliList, needs_the_documented_permissions) {
    acquire("a");
    std::ifstream page(QUORUMLOCK_PROJECT "/docs/operations/locks.md");
    std::string line;
    while (std::getline(page, line) && !line.starts_with("ACL SETUSER operator")) {
    }
    std::erase(line, '\'');
    std::istringstream in(line);
    std::vector<std::string> words, commands, as_operator;
    for (std::string word; in >> word;) words.push_back(word);
    for (const std::string& word : words) {
        // Without +zrange, only waiters and readers are missing.
        if (word.starts_with('+') && word != "+zrange") commands.push_back(word);
    }
    ASSERT_GE(commands.size(), 3U);
    everywhere(words);
    for (const auto& one : servers_)
        as_operator.push_back("redis://operator:PASSWORD@" + one->label());
    const auto run = [&] { return cli({"list", "--nodes", joined(as_operator)}); };
    EXPECT_THAT(run().out, HasSubstr("\na "));
    EXPECT_EQ(run().err, "");
    for (const std::string& command : commands) {
        everywhere({"ACL", "SETUSER", "operator", "-" + command.substr(1)});
        const CliEnd end = run();
        EXPECT_EQ(end.how, "exit code 69") << command;
        EXPECT_THAT(end.err, HasSubstr("needs +scan +getrange +pttl"));
        everywhere({"ACL", "SETUSER", "operator", command});
    }
}

TEST_F(CliList, watch_goes_on_while_a_server_is_down) {
    acquire("a");
    complete_votes("a");
    Process watch(cli_argv(with_nodes({"list", "--watch", "100ms"})), cli_options());
    const auto shows = [&](const std::string& text) {
        const std::size_t from = watch.out().size();
        return eventually([&] { return watch.out().find(text, from) != std::string::npos; });
    };
    EXPECT_TRUE(shows("5 of 5"));
    server(0).kill9();
    EXPECT_TRUE(shows("4 of 5"));
    EXPECT_TRUE(shows(server(0).label() + " has no vote: "));
    acquire("b");
    EXPECT_TRUE(shows("\nb "));
    server(0).restart();
    EXPECT_TRUE(eventually([&] {
        const std::string out = watch.out();
        return out.find("has no vote", out.rfind("NAME")) == std::string::npos;
    }));
    watch.signal(SIGINT);
    const CliEnd end = end_of(watch);
    EXPECT_EQ(end.how, "signal 2");
    EXPECT_EQ(end.err, "");
}

TEST_F(CliList, watch_on_a_terminal_draws_in_place_and_ends_at_ctrl_c) {
    for (const char* name : {"a1", "a2", "a3", "a4", "a5", "b"}) acquire(name);
    OnTerminal watch({"sh", "-c", "stty rows 6 cols 60; exec \"$@\"", "sh", cli_path(), "--nodes",
                      joined(uris()), "list", "--watch", "a*"});
    EXPECT_TRUE(watch.shows("a3 "));
    EXPECT_TRUE(watch.shows("and 2 more\r\n\033[5A\033[JNAME"));
    watch.type("\x03");
    EXPECT_EQ(watch.exit_code(), 130);
}

}  // namespace
}  // namespace quorumlock::testing
