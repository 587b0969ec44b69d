// Which version of a run key's record a real server keeps. Rule O5.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "lib/nodes/redis/redis_scripts.h"
#include "tests/support/redis_server.h"

namespace quorumlock::nodes {
namespace {

TEST(MarkScript, a_larger_number_shortens_a_keys_record_only_if_a_clock_shows_a_later_run) {
    testing::RedisServer server;
    const auto is_kept = [&](int number, int by_server, int by_runner, int life) {
        constexpr std::int64_t kFuture = 8'000'000'000'000;
        const std::string key = "job#quorumlock:key=k";
        const std::string text = "run1 " + std::to_string(number) + " id succeeded - " +
                                 std::to_string(life) + " 0 0 1000 1000 " +
                                 std::to_string(by_runner) + " =k host";
        server.command({"EVAL", std::string(kMarkScript), "1", key,
                        std::to_string(kFuture + by_server + life), text});
        return server.command({"GET", key}).ends_with(text);
    };
    ASSERT_TRUE(is_kept(2, 50, 50, 9000));
    EXPECT_FALSE(is_kept(3, 40, 40, 8000)) << "a snapshot had lost this earlier run";
    EXPECT_TRUE(is_kept(3, 60, 40, 7000));
    EXPECT_TRUE(is_kept(4, 10, 70, 6000));
    EXPECT_FALSE(is_kept(20'000, 80, 80, 5000));
}

}  // namespace
}  // namespace quorumlock::nodes
