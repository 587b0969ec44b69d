#include "lib/nodes/redis/redis_commands.h"

#include <gtest/gtest.h>

#include <string>

#include "lib/resp/writer.h"
#include "tests/sim/redis/sha1.h"

namespace quorumlock::nodes {
namespace {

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
