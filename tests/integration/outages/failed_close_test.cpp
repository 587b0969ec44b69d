// The error of a close or a shutdown whose releases cannot reach the server.
#include <gmock/gmock.h>

#include "tests/integration/support/five_redis.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

TEST(FailedClose, names_the_locks_the_servers_trouble_and_only_a_limit_that_was_set) {
    using ::testing::HasSubstr;
    for (const bool sets_limit : {false, true}) {
        RedisServer server;
        ServiceOptions options;
        options.prefix = "app:";
        options.node_timeout = 5s;
        options.connect_timeout = 20s;
        if (sets_limit) options.drain_timeout = 1s;
        LockService locks = LockService::open({server.uri()}, options).value();
        {
            const auto lock = locks.acquire("orders:42").get();
            ASSERT_TRUE(is_ok(lock));
            server.kill9();
        }
        const Result<void> ended = locks.shutdown(sets_limit ? 1min : 0s).get();
        ASSERT_FALSE(ended);
        const Error& error = ended.error();
        EXPECT_THAT(error.message(),
                    ::testing::EndsWith("may stay until they expire: \"orders:42\""));
        EXPECT_EQ(error.message().contains("drain_timeout"), sets_limit) << error.message();
        ASSERT_EQ(error.nodes().size(), 1U);
        EXPECT_THAT(error.nodes()[0].cause, HasSubstr("refused"));
    }
}

}  // namespace
}  // namespace quorumlock::testing
