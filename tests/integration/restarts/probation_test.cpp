// A new server waits once for a client that knows better, and needs no option. Rule G11.
#include <memory>
#include <string>
#include <vector>

#include "lib/nodes/redis/redis_scripts.h"
#include "tests/integration/restarts/programs.h"
#include "tests/integration/support/notices.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

/// The server's clock and the test's may differ a little.
constexpr auto kLeastProbation = 1900ms;

std::chrono::milliseconds clock_of(const RedisServer& server) {
    return std::chrono::seconds(std::stol(server.command({"TIME"})));
}

/// The parameter is the number of nodes.
class NewServers : public ::testing::TestWithParam<int> {};

}  // namespace

TEST_P(NewServers, grant_a_try_after_their_probation_without_a_warning) {
    const auto servers = start_servers(GetParam(), {.probation = true});
    const auto notices = std::make_shared<Notices>();
    ServiceOptions options = for_short_ttls();
    options.observer = notices;
    const Stopwatch watch;
    LockService service = service_on(uris_of(servers), options);
    EXPECT_TRUE(is_ok(service.try_acquire("r").get()));
    EXPECT_GE(watch.elapsed(), kLeastProbation);
    EXPECT_EQ(notices->with(), std::vector<std::string>{});
}

INSTANTIATE_TEST_SUITE_P(Nodes, NewServers, ::testing::Values(1, 3),
                         ::testing::PrintToStringParamName());

// A probation would date the mark by the first contact. Without one, it has the server's start.
TEST(Probation, is_not_repeated_after_flushall_or_for_another_prefix) {
    const RedisServer server({.probation = true});
    ASSERT_EQ(new_program_tries({server.uri()}, "r"), "granted");
    for (const std::string prefix : {"", "other:"}) {
        ASSERT_EQ(server.command({"FLUSHALL"}), "OK");
        const auto flushed = clock_of(server);
        ServiceOptions options = patient();
        options.prefix = prefix;
        ASSERT_EQ(new_program_tries({server.uri()}, "r", options), "granted");
        EXPECT_LT(mark_of(server, prefix).value().since, flushed) << "prefix: " << prefix;
    }
}

TEST(Probation, continues_for_others_when_a_short_wait_goes_ahead) {
    const RedisServer server({.probation = true});
    const Stopwatch watch;
    LockService hurried = open_service({server.uri()});
    EXPECT_TRUE(is_ok(hurried.acquire("a", {.wait = 2500ms}).get()));
    EXPECT_EQ(new_program_tries({server.uri()}, "b"), "granted");
    EXPECT_GE(watch.elapsed(), kLeastProbation);
}

TEST(Probation, is_served_already_on_the_servers_of_the_tests) {
    const RedisServer plain, locked({.password = "secret"}),
        renamed({.config = {"rename-command SCRIPT \"\""}}), replica({.replica_of = plain.port()});
    for (const RedisServer* server : {&plain, &locked, &renamed, &replica}) {
        EXPECT_EQ(server->command({"EVALSHA", std::string(nodes::kProbationSha), "0"}),
                  "quorumlock: probation served");
    }
}

}  // namespace quorumlock::testing
