// Servers that may lose a lock unnoticed: who is warned, and what `strict` refuses. Rule G6.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include <quorumlock/lock_service.h>

#include "tests/integration/support/cli_program.h"
#include "tests/support/redis_server.h"

namespace quorumlock::testing {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;

RedisOptions evicting_server() {
    return {.config = {"maxmemory 100mb", "maxmemory-policy volatile-lru"}};
}
RedisOptions server_behind_a_proxy() {
    return {.config = {"rename-command SCRIPT \"\"", "rename-command CLIENT \"\""}};
}

void lock_once(LockService& service) {
    auto lock = service.acquire("r", {.wait = std::chrono::seconds(20)}).get();
    ASSERT_TRUE(lock) << lock.error().to_string();
    EXPECT_TRUE(lock->release().get());
}

TEST(ServerRisks, eviction_gets_one_warning_on_stderr_without_an_observer) {
    RedisServer server(evicting_server());
    ::testing::internal::CaptureStderr();
    {
        auto service = LockService::open({server.uri()}, {.restart_guard = RestartGuard::off});
        lock_once(*service);
        server.command({"CLIENT", "KILL", "TYPE", "normal"});
        auto again = service->acquire("other", {.wait = std::chrono::seconds(20)}).get();
        EXPECT_TRUE(again);
    }
    const CliEnd end{.how = "", .out = "", .err = ::testing::internal::GetCapturedStderr()};
    EXPECT_THAT(end.err, AllOf(HasSubstr("quorumlock: warning: " + server.label()),
                               HasSubstr("volatile-lru"), HasSubstr("noeviction")));
    EXPECT_EQ(end.lines_of_err(), 1U) << end.err;
}

TEST(ServerRisks, on_warning_takes_the_place_of_stderr) {
    const RedisServer server(evicting_server());
    std::vector<std::string> warnings;
    ::testing::internal::CaptureStderr();
    {
        auto service = LockService::open({server.uri()}, {.on_warning = [&](std::string_view text) {
                                             warnings.emplace_back(text);
                                         }});
        lock_once(*service);
    }
    EXPECT_EQ(::testing::internal::GetCapturedStderr(), "");
    EXPECT_THAT(warnings, ElementsAre(HasSubstr("volatile-lru")));
}

TEST(ServerRisks, the_command_warns_unless_it_is_quiet_and_keeps_json_valid) {
    const RedisServer server(evicting_server());
    const std::map<std::string, std::string> nodes{{"QUORUMLOCK_NODES", server.uri()}};
    const CliEnd run = cli({"run", "a", "--", "true"}, nodes);
    EXPECT_THAT(run.err, HasSubstr("volatile-lru"));
    EXPECT_EQ(run.lines_of_err(), 1U) << run.err;
    EXPECT_EQ(cli({"run", "a", "--quiet", "--", "true"}, nodes).err, "");

    const CliEnd taken = cli({"acquire", "a", "--json", "--restart-guard", "off"}, nodes);
    EXPECT_TRUE(taken.json().contains("token")) << taken.out;
    EXPECT_TRUE(nlohmann::json::accept(taken.err)) << taken.err;
    EXPECT_THAT(taken.err, HasSubstr("volatile-lru"));
    const CliEnd refused = cli({"acquire", "a", "--json"}, nodes);
    EXPECT_TRUE(nlohmann::json::accept(refused.err)) << refused.err;
}

TEST(ServerRisks, a_server_without_info_gets_a_warning_and_strict_refuses_it) {
    RedisServer server(server_behind_a_proxy());
    ASSERT_EQ(server.command({"ACL", "SETUSER", "default", "-info"}), "OK");
    const std::map<std::string, std::string> nodes{{"QUORUMLOCK_NODES", server.uri()}};
    const CliEnd run = cli({"run", "a", "--", "true"}, nodes);
    EXPECT_EQ(run.how, "exit code 0") << run.err;
    EXPECT_THAT(run.err, HasSubstr("no quarantine"));
    EXPECT_EQ(server.command({"EXISTS", "a"}), "0");

    const CliEnd strict = cli({"acquire", "a", "--restart-guard", "strict"}, nodes);
    EXPECT_EQ(strict.how, "exit code 69");
    EXPECT_THAT(strict.err, HasSubstr("does not report run_id"));
    EXPECT_EQ(cli({"nodes", "--wait-ready", "--timeout", "20s"}, nodes).how, "exit code 0");
}

TEST(ServerRisks, strict_refuses_a_sidecar) {
    const auto service = LockService::open({"dapr+unix:///nowhere?store=locks"},
                                           {.restart_guard = RestartGuard::strict});
    ASSERT_FALSE(service);
    EXPECT_EQ(service.error().code(), Errc::unsupported);
}

TEST(ServerRisks, run_shows_why_its_renewals_were_refused) {
    RedisServer server;
    Process run(cli_argv({"run", "a", "--ttl", "2s", "--node-timeout", "1s", "--nodes",
                          server.uri(), "--", "sh", "-c", "echo pid $$; exec sleep 60"}),
                cli_options());
    ASSERT_GT(pid_from(run, "pid "), 0);
    ASSERT_EQ(server.command({"CONFIG", "SET", "min-replicas-to-write", "1"}), "OK");
    EXPECT_THAT(end_of(run).err,
                AllOf(HasSubstr("NOREPLICAS"), HasSubstr("min-replicas-to-write")));
}

}  // namespace
}  // namespace quorumlock::testing
