#include "lib/nodes/redis/redis_commands.h"

#include <gtest/gtest.h>

#include <string>
#include <tuple>

#include "lib/resp/writer.h"
#include "tests/sim/redis/sha1.h"

namespace quorumlock::nodes {
namespace {

using namespace std::chrono_literals;

Token some_token(char digit = 'f') {
    Token token;
    token.hex.fill(digit);
    return token;
}

std::string command(std::initializer_list<std::string_view> words) {
    std::string out;
    resp::append_command(out, words);
    return out;
}

class RedisCommandsTest : public ::testing::Test {
  protected:
    std::string written(VoteCommand command) {
        command.resource = "r";
        command.token = &token_;
        return std::string(commands_.compose(command));
    }
    const Token token_ = some_token();
    RedisCommands commands_{1h};
};

TEST_F(RedisCommandsTest, leave_out_what_the_acquire_script_assumes) {
    RedisCommands usual{1min};
    usual.count_from(5);
    VoteCommand acquire{.step = Step::acquire,
                        .fence = true,
                        .judges = true,
                        .resource = "r",
                        .token = &token_,
                        .ttl = 10s,
                        .counter = 7};
    EXPECT_EQ(usual.compose(acquire),
              command({"EVALSHA", kAcquireSha, "2", "r", "quorumlock:fence:{r}", token_.view(),
                       "10000", "7", "5"}));
    acquire.judges = false;
    EXPECT_EQ(usual.compose(acquire),
              command({"EVALSHA", kAcquireSha, "2", "r", "quorumlock:fence:{r}", token_.view(),
                       "10000", "7", "5", "1"}));
}

TEST_F(RedisCommandsTest, write_each_step) {
    const std::string_view token = token_.view();
    EXPECT_EQ(written({.step = Step::acquire, .ttl = 10s}),
              command({"SET", "r", token, "NX", "PX", "10000"}));
    EXPECT_EQ(written({.step = Step::repair, .ttl = 10s}),
              command({"SET", "r", token, "NX", "PX", "10000"}));
    EXPECT_EQ(written({.step = Step::acquire, .reports_more = true, .ttl = 10s}),
              command({"EVALSHA", kAcquireSha, "1", "r", token, "10000"}));
    EXPECT_EQ(written({.step = Step::acquire, .fence = true, .ttl = 10s, .counter = 7}),
              command({"EVALSHA", kAcquireSha, "2", "r", "quorumlock:fence:{r}", token, "10000",
                       "7", "0", "1", "7200000"}));
    EXPECT_EQ(
        written({.step = Step::acquire, .fence = true, .judges = true, .ttl = 10s, .counter = 7}),
        command({"EVALSHA", kAcquireSha, "2", "r", "quorumlock:fence:{r}", token, "10000", "7", "0",
                 "0", "7200000"}));
    EXPECT_EQ(
        written({.step = Step::raise, .ttl = 10s, .counter = 8}),
        command({"EVALSHA", kRaiseSha, "2", "r", "quorumlock:fence:{r}", token, "8", "7200000"}));
    EXPECT_EQ(written({.step = Step::extend, .ttl = 1ns}),
              command({"EVALSHA", kExtendSha, "1", "r", token, "1"}));
    EXPECT_EQ(written({.step = Step::extend, .by_text = true, .ttl = 1ns}),
              command({"EVAL", kExtendScript, "1", "r", token, "1"}));
    EXPECT_EQ(written({.step = Step::release, .ttl = 10s}),
              command({"EVALSHA", kReleaseSha, "1", "r", token}));
}

TEST_F(RedisCommandsTest, write_the_note_after_the_token) {
    const std::string value = std::string(token_.view()) + " 1 host7, pid 4711";
    const std::string_view note = std::string_view(value).substr(33);
    EXPECT_EQ(written({.step = Step::acquire, .ttl = 10s, .note = note}),
              command({"SET", "r", value, "NX", "PX", "10000"}));
    EXPECT_EQ(written({.step = Step::acquire, .reports_more = true, .ttl = 10s, .note = note}),
              command({"EVALSHA", kAcquireSha, "1", "r", value, "10000"}));
    EXPECT_EQ(split_value(value).token, token_.view());
    EXPECT_EQ(split_value(value).note, note);
}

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

TEST_F(RedisCommandsTest, repeat_bytes_only_for_the_same_question_and_wording) {
    const Token reader = token_.for_reader();
    const VoteCommand fenced{.step = Step::acquire,
                             .fence = true,
                             .resource = "a",
                             .token = &token_,
                             .ttl = 1s,
                             .proposal = {7, 1ms}};
    const VoteCommand plain{.step = Step::acquire, .resource = "a", .token = &token_, .ttl = 1s};
    const VoteCommand release{.resource = "a", .token = &token_};
    const VoteCommand readers_release{.resource = "a", .token = &reader};
    std::uint64_t questions = 0;
    const auto differs = [&](VoteCommand command, const auto& change) {
        command.question = ++questions;
        const std::string first(commands_.compose(command));
        EXPECT_EQ(commands_.compose(command), first);
        change(command);
        EXPECT_EQ(commands_.compose(command), RedisCommands(1h).compose(command));
        return commands_.compose(command) != first;
    };
    EXPECT_TRUE(differs(fenced, [](auto& c) { c.by_text = true; }));
    EXPECT_TRUE(differs(fenced, [](auto& c) { c.fence = false; }));
    EXPECT_TRUE(differs(fenced, [](auto& c) { c.judges = true; }));
    EXPECT_TRUE(differs(fenced, [](auto& c) { c.counter = 5; }));
    EXPECT_TRUE(differs(fenced, [](auto& c) { c.proposal.number = 8; }));
    EXPECT_TRUE(differs(fenced, [](auto& c) { c.proposal.max_lead = 2ms; }));
    EXPECT_TRUE(differs(fenced, [](auto& c) { c.restarts = true; }));
    EXPECT_TRUE(differs(plain, [](auto& c) { c.reports_more = true; }));
    EXPECT_TRUE(differs(plain, [](auto& c) { c.resource = "b", c.question += 100; }));
    EXPECT_TRUE(differs(release, [](auto& c) { c.deletion = Deletion::delex; }));
    EXPECT_TRUE(differs(readers_release, [](auto& c) { c.alone = true; }));

    VoteCommand again = fenced;
    again.question = ++questions;
    commands_.compose(again);
    commands_.count_from(123456);
    EXPECT_NE(commands_.compose(again).find("\r\n123456\r\n"), std::string_view::npos);
}

TEST_F(RedisCommandsTest, never_repeat_bytes_without_a_question) {
    for (const std::string_view name : {"first", "second"}) {
        EXPECT_NE(commands_.compose({.resource = name, .token = &token_}).find(name), name.npos);
        EXPECT_NE(commands_.compose_start({.resource = name}, 5).find(name), name.npos);
    }
}

TEST_F(RedisCommandsTest, repeat_a_counters_start_only_for_the_same_question_and_number) {
    for (const auto& [name, question, number] :
         {std::tuple("a", 1U, 5), {"a", 1U, 5}, {"a", 1U, 6}, {"b", 2U, 6}}) {
        const Ask ask{.resource = name, .number = question};
        EXPECT_EQ(commands_.compose_start(ask, number),
                  RedisCommands(1h).compose_start(ask, number));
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
