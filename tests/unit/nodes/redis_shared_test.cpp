#include "lib/nodes/redis/redis_commands.h"

#include <gtest/gtest.h>

#include <string>

#include "lib/resp/writer.h"
#include "tests/sim/redis/sha1.h"

namespace quorumlock::nodes {
namespace {

using namespace std::chrono_literals;

std::string encoded(std::initializer_list<std::string_view> words) {
    std::string out;
    resp::append_command(out, words);
    return out;
}

TEST(RedisShared, writes_each_step_of_a_reader) {
    Token token;
    token.hex.fill('a');
    token = token.for_reader();
    const std::string_view reader = token.view();
    RedisCommands commands(1h);
    const auto written = [&](VoteCommand command) {
        command.resource = "r";
        command.token = &token;
        return std::string(commands.compose(command));
    };
    const std::string readers = "quorumlock:readers:{r}", writer = "quorumlock:writer:{r}",
                      counter = "quorumlock:fence:{r}";
    const std::string value = std::string(reader) + " readers";
    EXPECT_EQ(
        written({.step = Step::acquire, .ttl = 10s}),
        encoded({"EVALSHA", kAcquireSharedSha, "4", "r", "r", readers, writer, value, "10000"}));
    EXPECT_EQ(written({.step = Step::acquire, .ttl = 10s, .note = "1 me"}),
              encoded({"EVALSHA", kAcquireSharedSha, "4", "r", "r", readers, writer,
                       value + " 1 me", "10000"}));
    EXPECT_EQ(
        written({.step = Step::acquire, .by_text = true, .fence = true, .ttl = 10s, .counter = 7}),
        encoded({"EVAL", kAcquireSharedScript, "4", "r", counter, readers, writer, value, "10000",
                 "7", "0", "1", "7200000"}));
    EXPECT_EQ(
        written({.step = Step::acquire, .fence = true, .judges = true, .ttl = 10s, .counter = 7}),
        encoded({"EVALSHA", kAcquireSharedSha, "4", "r", counter, readers, writer, value, "10000",
                 "7", "0", "0", "7200000"}));
    EXPECT_EQ(written({.step = Step::repair, .ttl = 10s}),
              encoded({"EVALSHA", kAcquireSharedSha, "3", "r", "r", readers, value, "10000"}));
    EXPECT_EQ(written({.step = Step::raise, .ttl = 10s, .counter = 8}),
              encoded({"EVALSHA", kRaiseSharedSha, "2", "r", counter, reader, "8", "7200000"}));
    EXPECT_EQ(written({.step = Step::extend, .ttl = 1ns}),
              encoded({"EVALSHA", kSharedSha, "2", "r", readers, reader, "1"}));
    EXPECT_EQ(written({.step = Step::release, .ttl = 10s}),
              encoded({"EVALSHA", kSharedSha, "2", "r", readers, reader}));
}

// All keys of a resource are in the same hash slot, and no two resources share their readers.
TEST(RedisShared, keys_are_beside_the_lock) {
    EXPECT_EQ(readers_key("a"), "quorumlock:readers:{a}");
    EXPECT_EQ(readers_key("{a}"), "quorumlock:readers::{a}");
    EXPECT_EQ(writer_key("x{a}y"), "quorumlock:writer::x{a}y");
    EXPECT_NE(mark_key("a"), mark_key("{a}")) << "one job would take the other for done";
}

TEST(RedisShared, scripts_know_the_token_of_all_readers) {
    for (const std::string_view script : {kAcquireSharedScript, kSharedScript}) {
        EXPECT_NE(script.find(kReaders.view()), std::string_view::npos);
    }
}

TEST(RedisShared, calls_scripts_by_their_sha_1) {
    for (const auto& [script, expected] :
         {std::pair(kAcquireSharedScript, kAcquireSharedSha),
          std::pair(kRaiseSharedScript, kRaiseSharedSha), std::pair(kSharedScript, kSharedSha)}) {
        EXPECT_EQ(sim::sha1_hex(script), expected);
    }
}

}  // namespace
}  // namespace quorumlock::nodes
