// An IP address that moves to the successor of its primary. Rule N16.
#include <gmock/gmock.h>

#include "tests/unit/service/redis_service_fixture.h"

namespace quorumlock::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

class MovingAddress : public RedisServiceTest {
  protected:
    static constexpr const char* kReplica = "role:slave\r\nmaster_host:h\r\nmaster_port:1\r\n";
    static constexpr const char* kNoReplicas = "-NOREPLICAS Not enough good replicas\r\n";

    const char* reply_to(const std::string& command) override {
        const bool is_write = !command.ends_with("PING") && command.find("KILL") == command.npos;
        if (refusal != nullptr && is_write && std::stoul(command) <= last_refusing) return refusal;
        return command.ends_with("PING") ? "" : RedisServiceTest::reply_to(command);
    }
    /// The open connections stay with the former server.
    void move_address() {
        last_refusing = env.connections.size();
        redis.run_id = "run-2";
    }
    Lock hold_and_renew(Nanos ttl, const std::string& name = "job") {
        auto acquiring = locks->acquire(name, {.ttl = ttl, .renew = true, .fence = false});
        env.run();
        return acquiring.get().value();
    }
    Error failure_of_a_try() {
        auto acquiring = locks->try_acquire("r", kTry);
        env.advance(10s);
        return acquiring.get().error();
    }
    /// Returns how many connections a waiter opens in that time.
    std::size_t connections_within(Nanos time) {
        const std::size_t before = env.connections.size();
        EXPECT_EQ(time_to_succeed(locks->acquire("r", {.wait = time, .fence = false})), -1);
        return env.connections.size() - before;
    }

    const char* refusal = nullptr;
    std::size_t last_refusing = SIZE_MAX;  ///< Later connections lead to the successor.
};

// ---- a former primary that is a replica ----

TEST_F(MovingAddress, a_running_program_takes_a_replica_for_a_failover) {
    open();
    refusal = "-READONLY You can't write against a read only replica.\r\n";
    redis.replication = kReplica;
    for (int i = 0; i < 2; ++i) EXPECT_EQ(failure_of_a_try().code(), Errc::no_quorum);
}

TEST_F(MovingAddress, a_new_program_fails_at_once_on_a_replica_and_allows_for_a_failover) {
    redis.replication = kReplica;
    open();
    auto acquiring = locks->try_acquire("r", kTry);
    env.run();
    ASSERT_TRUE(acquiring.done());
    const Error error = acquiring.get().error();
    EXPECT_EQ(error.code(), Errc::rejected_by_server);
    EXPECT_THAT(error.message(), AllOf(HasSubstr("failover"), Not(HasSubstr("will not help"))));
}

TEST_F(MovingAddress, a_member_of_a_cluster_stays_a_wrong_configuration) {
    open();
    refusal = "-MOVED 1 10.0.0.2:6379\r\n";
    const Error error = failure_of_a_try();
    EXPECT_EQ(error.code(), Errc::rejected_by_server);
    EXPECT_THAT(error.message(), HasSubstr("retrying will not help"));
}

// ---- a former primary that replies NOREPLICAS ----

TEST_F(MovingAddress, a_program_follows_it_from_a_primary_that_refuses_writes) {
    open({.restart_guard = RestartGuard::off});  // Otherwise the successor is quarantined.
    refusal = kNoReplicas;
    move_address();
    const auto took = time_to_succeed(locks->acquire("r", {.wait = 5s, .fence = false}));
    EXPECT_THAT(took, AllOf(::testing::Ge(0), ::testing::Le(1'000)));
}

TEST_F(MovingAddress, a_holder_follows_it_shortly_before_its_lock_expires) {
    for (Nanos moves_after = 20s; moves_after <= 27s; moves_after += 1s) {
        redis.run_id = "run-1";
        refusal = nullptr;
        open();
        const Lock lock = hold_and_renew(30s);
        refusal = kNoReplicas;
        last_refusing = SIZE_MAX;
        env.advance(moves_after);
        move_address();
        env.advance(20s);
        EXPECT_TRUE(lock.held()) << moves_after / 1s;
    }
}

TEST_F(MovingAddress, without_a_successor_a_program_connects_seldom) {
    open();
    refusal = kNoReplicas;
    EXPECT_LE(connections_within(60s), 14u);
    EXPECT_TRUE(env.connections.front()->alive());

    // Then no question could show a successor.
    redis.instead["INFO"] = "-NOPERM no\r\n";
    open();
    EXPECT_EQ(connections_within(60s), 0u);
}

TEST_F(MovingAddress, without_a_successor_a_holder_of_many_locks_connects_once_a_second_at_most) {
    open();
    std::vector<Lock> held;
    for (Nanos ttl = 5s; ttl < 15s; ttl += 100ms)
        held.push_back(hold_and_renew(ttl, std::to_string(ttl.count())));
    const std::size_t before = env.connections.size();
    refusal = kNoReplicas;
    env.advance(10s);
    EXPECT_THAT(env.connections.size() - before, AllOf(::testing::Ge(2u), ::testing::Le(10u)));
}

TEST_F(MovingAddress, without_a_successor_a_holder_keeps_its_connection_and_its_lock) {
    open();
    const Lock lock = hold_and_renew(30s);
    refusal = kNoReplicas;
    redis.accepts = false;  // The server is full, for example.
    env.advance(28s);
    refusal = nullptr;
    env.advance(30s);
    EXPECT_TRUE(lock.held());
}

}  // namespace
}  // namespace quorumlock::testing
