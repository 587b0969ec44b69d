// What real servers show of their past, and what a client makes of it. Rules G8 and F10.
#include <chrono>
#include <cstdint>
#include <string>

#include "tests/integration/support/five_redis.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class ServerHistory : public ::testing::Test {
  protected:
    static RedisOptions keeping_its_file_in(const TempDir& dir) {
        return {.config = {"dir " + dir.file("."), "repl-diskless-sync-delay 0",
                           "user app on >pw ~* &* +@all -@dangerous"}};
    }
    void replicate_to(RedisServer& replica) {
        replica.command({"REPLICAOF", "127.0.0.1", std::to_string(server.port())});
        for (const char* value : {"by the file", "by the stream"}) {
            server.command({"SET", "k", value});
            ASSERT_TRUE(eventually([&] { return replica.command({"GET", "k"}) == value; }));
        }
    }
    static std::string cause_under_strict(const RedisServer& of) {
        ServiceOptions options;
        options.restart_guard = RestartGuard::strict;
        options.connect_timeout = 30s;
        return LockService::open({of.uri()}, options)->nodes().get()->front().cause;
    }

    TempDir files;
    RedisServer server{keeping_its_file_in(files)};
};

TEST_F(ServerHistory, a_primary_that_has_served_a_replica_restarts_like_any_other) {
    RedisServer replica;
    replicate_to(replica);
    replica.stop();
    server.command({"SAVE"});
    server.restart();
    ASSERT_EQ(server.command({"EXISTS", "k"}), "1");
    const std::string cause = cause_under_strict(server);
    EXPECT_TRUE(cause.starts_with("started recently")) << cause;
}

TEST_F(ServerHistory, a_promotion_counts_also_after_the_statistics_were_reset) {
    RedisServer replica;
    replicate_to(replica);
    replica.command({"REPLICAOF", "NO", "ONE"});
    replica.command({"CONFIG", "RESETSTAT"});
    const std::string cause = cause_under_strict(replica);
    EXPECT_TRUE(cause.starts_with("was promoted")) << cause;
}

TEST_F(ServerHistory, a_promotion_counts_also_right_after_the_first_sync) {
    server.command({"CONFIG", "SET", "repl-ping-replica-period", "3600"});
    server.command({"SET", "k", "v"});
    RedisServer replica({.replica_of = server.port()});
    ASSERT_TRUE(eventually([&] { return replica.command({"GET", "k"}) == "v"; }));
    replica.command({"REPLICAOF", "NO", "ONE"});
    const std::string cause = cause_under_strict(replica);
    EXPECT_TRUE(cause.starts_with("was promoted")) << cause;
}

TEST_F(ServerHistory, without_info_a_snapshot_brings_no_fencing_token_back) {
    const auto next_fence = [this] {
        auto locks = LockService::open({"redis://app:pw@" + server.label()});
        auto lock = locks->acquire("r", {.wait = 60s}).get();
        const std::uint64_t fence = lock.value().fence();
        (void)lock->release().get();
        return fence;
    };
    next_fence();
    server.command({"SAVE"});
    const std::uint64_t last = next_fence();
    server.restart();
    ASSERT_EQ(server.command({"EXISTS", "quorumlock:fence:{r}"}), "1");
    EXPECT_GT(next_fence(), last);
}

}  // namespace
}  // namespace quorumlock::testing
