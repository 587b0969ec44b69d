// Which version of a job's record a real server keeps. Rule O5.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "lib/nodes/redis/redis_scripts.h"
#include "tests/support/redis_server.h"

namespace quorumlock::nodes {
namespace {

TEST(MarkScript, a_larger_number_shortens_a_keys_record_unless_it_is_distant) {
    testing::RedisServer server;
    const auto is_kept = [&](int number, int life) {
        constexpr std::int64_t kFuture = 8'000'000'000'000;
        const std::string key = "job#quorumlock:key=k";
        const std::string text = "run1 " + std::to_string(number) + " id succeeded - " +
                                 std::to_string(life) + " 0 0 1000 1000 50 =k host";
        server.command(
            {"EVAL", std::string(kMarkScript), "1", key, std::to_string(kFuture + life), text});
        return server.command({"GET", key}).ends_with(text);
    };
    ASSERT_TRUE(is_kept(2, 9000));
    EXPECT_TRUE(is_kept(3, 8000));
    EXPECT_FALSE(is_kept(2, 7000));
    EXPECT_FALSE(is_kept(20'000, 5000));
}

TEST(MarkScript, a_history_is_ordered_by_its_runs_whatever_their_expiries) {
    testing::RedisServer server;
    const auto is_kept = [&](int number, const std::string& outcome, int life) {
        constexpr std::int64_t kFuture = 8'000'000'000'000;
        const std::string key = "history";
        const std::string text = "run1 " + std::to_string(number) + " id " + outcome;
        server.command(
            {"EVAL", std::string(kMarkScript), "1", key, std::to_string(kFuture + life), text});
        return server.command({"GET", key}).ends_with(text);
    };
    ASSERT_TRUE(is_kept(2, "running", 5000));
    EXPECT_TRUE(is_kept(2, "succeeded", 4000));
    EXPECT_FALSE(is_kept(2, "running", 6000));
    EXPECT_FALSE(is_kept(1, "failed", 7000));
    EXPECT_TRUE(is_kept(20'000, "running", 3000));
}

}  // namespace
}  // namespace quorumlock::nodes
