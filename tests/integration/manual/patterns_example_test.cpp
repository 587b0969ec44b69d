// examples/patterns.cpp, unchanged and with default options, on each kind of node.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/integration/support/cli_program.h"
#include "tests/support/dapr_sidecar.h"
#include "tests/support/redis_server.h"

#ifdef QUORUMLOCK_EXAMPLES

namespace quorumlock::testing {
namespace {

void expect_all_patterns_on(const std::string& uris) {
    Process example({QUORUMLOCK_EXAMPLES "/patterns"}, cli_options({{"QUORUMLOCK_NODES", uris}}));
    (void)example.wait(std::chrono::seconds(80));
    const CliEnd end = end_of(example);
    EXPECT_EQ(end.how, "exit code 0") << end.err;
    EXPECT_THAT(end.out,
                ::testing::EndsWith(
                    "orders processed: 1\nstock updates: 8\npayments: 1\nreports: 1\nclean-ups: 1\n"
                    "cache fills: 1\ninstances that got the cached value: 8\n"));
    EXPECT_THAT(end.err, ::testing::Not(::testing::HasSubstr("the program never")));
}

TEST(PatternsExample, runs_in_memory) { expect_all_patterns_on("memory:"); }

TEST(PatternsExample, runs_on_one_server) { expect_all_patterns_on(RedisServer().uri()); }

TEST(PatternsExample, runs_on_five_servers) {
    expect_all_patterns_on(joined(uris_of(start_servers(5))));
}

TEST(PatternsExample, runs_on_a_dapr_sidecar) {
    QL_NEEDS_SIDECAR();
    const RedisServer server;
    const DaprSidecar sidecar({.redis_port = server.port()});
    expect_all_patterns_on(sidecar.uri());
}

}  // namespace
}  // namespace quorumlock::testing

#endif
