// The bytes of each request that has a token.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <string_view>

#include "lib/nodes/redis/requests/request.h"
#include "lib/testing/virtual_env.h"

namespace quorumlock::nodes::requests {
namespace {

using resp::command;

class RedisRequests : public ::testing::Test {
  protected:
    RedisRequests() {
        subject.resource.assign("r");
        subject.token.hex.fill('f');
        subject.ttl = std::chrono::seconds(10);
    }
    std::string bytes(const auto& request) {
        Wire wire(commands, clock);
        request.encode(subject, wire);
        return std::string(wire.bytes());
    }

    testing::VirtualEnv env;
    ServerClock clock{env};
    RedisCommands commands{std::chrono::hours(1)};
    Subject subject;
    const std::string counter = "quorumlock:fence:{r}", wall = std::to_string(clock.own_seconds());
    const ScriptAcquire counting{.count = ScriptAcquire::Count::yes};
};

TEST_F(RedisRequests, of_a_writer) {
    const std::string_view token = subject.token.view();
    EXPECT_EQ(bytes(SetAcquire{}), command({"SET", "r", token, "NX", "PX", "10000"}));
    EXPECT_EQ(bytes(Repair{}), bytes(SetAcquire{}));
    EXPECT_EQ(bytes(ScriptAcquire{}), command({"EVALSHA", kAcquireSha, "1", "r", token, "10000"}));
    commands.count_from(5);
    for (const bool trusted : {false, true}) {
        clock.trust(trusted);
        EXPECT_EQ(bytes(counting), command({"EVALSHA", kAcquireSha, "2", "r", counter, token,
                                            "10000", wall, "5", trusted ? "1" : "0", "7200000"}));
    }
    EXPECT_EQ(bytes(Raise{.number = 8}),
              command({"EVALSHA", kRaiseSha, "2", "r", counter, token, "8", "7200000"}));
    EXPECT_EQ(bytes(Extend{}), command({"EVALSHA", kExtendSha, "1", "r", token, "10000"}));
    EXPECT_EQ(bytes(Release{}), command({"EVALSHA", kReleaseSha, "1", "r", token}));
}

TEST_F(RedisRequests, fall_back_to_their_text_once_and_keep_the_note) {
    subject.note.assign("1 host7, pid 4711");
    const std::string value = std::string(subject.token.view()) + " 1 host7, pid 4711";
    EXPECT_EQ(bytes(SetAcquire{}), command({"SET", "r", value, "NX", "PX", "10000"}));
    const ScriptAcquire again = ScriptAcquire{}.fallback().value();
    EXPECT_EQ(bytes(again), command({"EVAL", kAcquireScript, "1", "r", value, "10000"}));
    EXPECT_FALSE(again.fallback());
    EXPECT_EQ(split_value(value).token, subject.token.view());
    EXPECT_EQ(split_value(value).note, subject.note.view());
}

TEST_F(RedisRequests, of_a_reader) {
    subject.token = subject.token.for_reader();
    const std::string_view reader = subject.token.view();
    const std::string readers = "quorumlock:readers:{r}", writer = "quorumlock:writer:{r}";
    const std::string value = std::string(reader) + " readers";
    EXPECT_EQ(bytes(ScriptAcquire{}), command({"EVALSHA", kAcquireSharedSha, "4", "r", "r", readers,
                                               writer, value, "10000"}));
    EXPECT_EQ(bytes(counting), command({"EVALSHA", kAcquireSharedSha, "4", "r", counter, readers,
                                        writer, value, "10000", wall, "0", "0", "7200000"}));
    EXPECT_EQ(bytes(Raise{.number = 8}),
              command({"EVALSHA", kRaiseSharedSha, "2", "r", counter, reader, "8", "7200000"}));
    EXPECT_EQ(bytes(Extend{}),
              command({"EVALSHA", kSharedSha, "2", "r", readers, reader, "10000"}));
    EXPECT_EQ(bytes(Release{}), command({"EVALSHA", kSharedSha, "2", "r", readers, reader}));
    subject.note.assign("1 me");
    EXPECT_EQ(bytes(Repair{}), command({"EVAL", kAcquireSharedScript, "3", "r", "r", readers,
                                        value + " 1 me", "10000"}));
    subject.alone = true;
    EXPECT_EQ(bytes(Release{}), command({"EVALSHA", kReleaseSha, "1", "r", reader}));
}

}  // namespace
}  // namespace quorumlock::nodes::requests
