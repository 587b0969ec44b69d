// Lost votes are restored, so that one server after the other may lose its data. Rule H1.
#include <cstdint>

#include "tests/integration/support/five_redis.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

using RepairTest = FiveRedis;

TEST_F(RepairTest, an_extension_puts_back_what_two_nodes_have_lost) {
    LockService service = service_on(uris());
    auto lock = service.acquire("r", {.ttl = kLongTtl}).get();
    ASSERT_TRUE(is_ok(lock));
    ASSERT_TRUE(eventually([&] { return holding("r") == 5; }));
    for (int i : {1, 3}) ASSERT_EQ(server(i).command({"DEL", "r"}), "1");
    ASSERT_TRUE(is_ok(lock->extend(kLongTtl).get()));
    EXPECT_TRUE(eventually([&] { return lock->votes() == 5; }));
    for (int i = 0; i < kNodes; ++i) {
        EXPECT_EQ(server(i).command({"GET", "r"}), lock->token()) << i;
        EXPECT_GT(std::stol(server(i).command({"PTTL", "r"})), 15'000) << i;
    }
    // With five votes, the lock survives the loss of two other servers.
    for (int i : {0, 2}) server(i).kill9();
    EXPECT_TRUE(is_ok(lock->extend(kLongTtl).get()));
    ASSERT_TRUE(is_ok(lock->release().get()));
    EXPECT_TRUE(clean("r"));
}

TEST_F(RepairTest, what_another_holds_is_left_alone) {
    LockService service = service_on(uris());
    auto lock = service.acquire("r", {.ttl = kLongTtl}).get();
    ASSERT_TRUE(is_ok(lock));
    ASSERT_TRUE(eventually([&] { return holding("r") == 5; }));
    ASSERT_EQ(server(1).command({"SET", "r", "foreign"}), "OK");
    ASSERT_EQ(server(2).command({"DEL", "r"}), "1");
    ASSERT_TRUE(is_ok(lock->extend(kLongTtl).get()));
    EXPECT_TRUE(eventually([&] { return has(2, "r"); }));
    EXPECT_EQ(server(1).command({"GET", "r"}), "foreign");
    ASSERT_TRUE(is_ok(lock->release().get()));
    EXPECT_EQ(server(1).command({"GET", "r"}), "foreign");
}

namespace {

/// How a lock that five servers granted loses two of them.
enum class Lost : std::uint8_t { deleted, frozen };

class RepairLostVotes : public FiveRedis, public ::testing::WithParamInterface<Lost> {
  protected:
    /// Servers 3 and 4 run, but do not have the key.
    void lose_two(Lock& lock) {
        for (int i : {3, 4}) {
            if (GetParam() == Lost::frozen) {
                server(i).freeze();
            } else {
                ASSERT_EQ(server(i).command({"DEL", "r"}), "1");
            }
        }
        if (GetParam() == Lost::deleted) {
            ASSERT_EQ(holding("r"), 3);
            return;
        }
        // The other three are extended until the key has expired on these two.
        const Stopwatch watch;
        ASSERT_TRUE(eventually([&] {
            (void)lock.extend(kTtl).get();
            return watch.elapsed() > kTtl + 100ms;
        }));
        ASSERT_TRUE(lock.held());
        ASSERT_EQ(lock.votes(), 3);
        for (int i : {3, 4}) server(i).resume();
    }

    static constexpr auto kTtl = 2s;
};

}  // namespace

// Four of five servers lose it in total. Without repairing, the third would cost the lock.
TEST_P(RepairLostVotes, come_back_and_two_servers_restarted_empty_do_not_cost_the_lock) {
    ServiceOptions options = for_short_ttls();
    options.max_ttl = kTtl;  // the quarantine lasts a good second longer
    LockService service = service_on(uris(), options);
    auto lock = service.acquire("r", {.ttl = kTtl, .renew = false}).get();
    ASSERT_TRUE(is_ok(lock));
    ASSERT_TRUE(eventually([&] { return holding("r") == 5; }));
    ASSERT_NO_FATAL_FAILURE(lose_two(*lock));
    const auto extend = [&] { return is_ok(lock->extend(kTtl).get()); };
    // An extension returns after three votes, and the next one counts them anew.
    const auto all_extend = [&] {
        return extend() && eventually([&] { return lock->votes() == 5; }, 500ms);
    };
    if (GetParam() == Lost::deleted) {
        ASSERT_TRUE(eventually(extend));
        EXPECT_TRUE(eventually([&] { return holding("r") == 5; })) << "by the next extension";
    }
    // A server that was resumed is not asked until a probe has reached it.
    ASSERT_TRUE(eventually(all_extend));
    for (int i : {0, 1}) {
        server(i).restart();
        ASSERT_TRUE(eventually([&] { return extend() && lock->votes() == 4; }));
        ASSERT_TRUE(eventually(all_extend, 20s)) << "repaired when it may vote";
        ASSERT_TRUE(lock->held()) << "after server " << i;
    }
    EXPECT_EQ(holding("r"), 5);
    EXPECT_FALSE(lock->lost().stop_requested());
    EXPECT_TRUE(is_ok(lock->release().get()));
    EXPECT_TRUE(clean("r"));
}

INSTANTIATE_TEST_SUITE_P(Lost, RepairLostVotes, ::testing::Values(Lost::deleted, Lost::frozen),
                         [](const auto& tested) {
                             return tested.param == Lost::frozen ? "frozen" : "deleted";
                         });

// Three of five servers lose it in total. Without repairing, the third would cost the lock.
TEST_F(RepairTest, servers_restarted_empty_one_by_one_do_not_cost_the_lock) {
    ServiceOptions options = for_short_ttls();
    options.max_ttl = 2s;  // the quarantine lasts a good second longer
    LockService service = service_on(uris(), options);
    auto lock = service.acquire("r", {.ttl = 2s, .renew = true}).get();
    ASSERT_TRUE(is_ok(lock));
    ASSERT_TRUE(eventually([&] { return holding("r") == 5; }));
    for (int i : {0, 1, 2}) {
        server(i).restart();
        ASSERT_TRUE(eventually([&] { return lock->votes() == 4; }));
        ASSERT_TRUE(eventually([&] { return lock->votes() == 5; }, 20s))
            << "repaired when it may vote";
        ASSERT_TRUE(lock->held()) << "after server " << i;
    }
    EXPECT_EQ(holding("r"), 5);
    EXPECT_FALSE(lock->lost().stop_requested());
    EXPECT_TRUE(is_ok(lock->release().get()));
}

}  // namespace quorumlock::testing
