#include "lib/nodes/redis/redis_commands.h"

#include <gtest/gtest.h>

#include <string>

#include "tests/sim/redis/sha1.h"

namespace quorumlock::nodes {
namespace {

TEST(RedisCommands, find_no_note_in_the_values_of_others) {
    const std::string uuid = "0f8fad5b-d9cb-469f-a165-70867728950e";
    const std::string long_one = std::string(40, 'a') + " 1 me";
    for (const std::string& value : {std::string(), uuid, long_one, std::string(32, 'f')}) {
        EXPECT_EQ(split_value(value).token, value);
        EXPECT_EQ(split_value(value).note, "");
    }
    EXPECT_EQ(split_value(std::string(300, 'x')).token.size(), 64U);
}

TEST(RedisCommands, whole_milliseconds_are_rounded_up) {
    EXPECT_EQ(whole_ms(Nanos(0)), 0);
    EXPECT_EQ(whole_ms(Nanos(1)), 1);
    EXPECT_EQ(whole_ms(Nanos(1'000'000)), 1);
    EXPECT_EQ(whole_ms(Nanos(1'000'001)), 2);
    EXPECT_EQ(whole_ms(std::chrono::hours(24)), 86'400'000);
}

TEST(RedisCommands, scripts_have_no_shebang_and_write_last) {
    // Rule N10
    for (const auto script : {kReleaseScript, kExtendScript}) {
        EXPECT_FALSE(script.starts_with("#!"));
        const auto write = std::min(script.find("'DEL'"), script.find("'PEXPIRE'"));
        ASSERT_NE(write, std::string_view::npos);
        EXPECT_LT(script.rfind("'GET'"), write);
        EXPECT_EQ(script.find("redis.call", write), std::string_view::npos);
    }
}

TEST(RedisCommands, scripts_are_sent_without_comments_and_with_each_part_once) {
    EXPECT_EQ(kAcquireSharedScript.find("--"), std::string_view::npos);
    EXPECT_EQ(kAcquireSharedScript.find("\n "), std::string_view::npos);
    const auto part = kAcquireSharedScript.find("local function count(");
    EXPECT_LT(part, kAcquireSharedScript.find("local function take("));
    EXPECT_EQ(kAcquireSharedScript.rfind("local function count("), part);
}

TEST(RedisCommands, call_scripts_by_their_sha_1) {
    for (const auto& [script, expected] :
         {std::pair(kReleaseScript, kReleaseSha), std::pair(kExtendScript, kExtendSha),
          std::pair(kAcquireScript, kAcquireSha), std::pair(kRaiseScript, kRaiseSha)}) {
        EXPECT_EQ(sim::sha1_hex(script), expected);
    }
}

}  // namespace
}  // namespace quorumlock::nodes
