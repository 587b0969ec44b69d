// Fencing numbers with real servers. Rules F1 to F6.
#include <algorithm>
#include <cstdint>
#include <string>

#include "tests/integration/support/five_redis.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

const std::string kCounter = "quorumlock:fence:{r}";

/// The number of scripts that the servers have run since they started.
long scripts_run(const std::vector<std::unique_ptr<RedisServer>>& servers) {
    long sum = 0;
    const std::string mark = "cmdstat_evalsha:calls=";
    for (const auto& server : servers) {
        const std::string stats = server->command({"INFO", "commandstats"});
        const auto at = stats.find(mark);
        if (at != std::string::npos) sum += std::stol(stats.substr(at + mark.size()));
    }
    return sum;
}

class FenceTest : public ::testing::TestWithParam<int> {};

}  // namespace

TEST_P(FenceTest, grow_with_every_grant_also_when_a_server_loses_its_data) {
    const auto servers = start_servers(GetParam());
    // Two services, because the numbers come from the servers and not from a client.
    LockService one = service_on(uris_of(servers));
    LockService other = service_on(uris_of(servers));
    std::uint64_t last = 0;
    for (std::size_t i = 0; i < 30; ++i) {
        auto lock = (i % 2 == 0 ? one : other).acquire("r", {.ttl = 30s, .wait = 30s}).get();
        ASSERT_TRUE(is_ok(lock));
        EXPECT_GT(lock->fence(), last) << "grant " << i;
        last = lock->fence();
        ASSERT_TRUE(is_ok(lock->release().get()));
        if (i % 3 == 2) {
            ASSERT_EQ(servers[i % servers.size()]->command({"FLUSHALL"}), "OK");
        }
    }
}

INSTANTIATE_TEST_SUITE_P(Servers, FenceTest, ::testing::Values(1, 3, 5));

// Rules F2 and F4. With two servers, both must reach the number, so the number of scripts is always
// the same.
TEST(Fences, need_a_second_round_only_where_the_counters_stand_apart) {
    const auto servers = start_servers(2);
    const auto wall = std::chrono::system_clock::now().time_since_epoch();
    // A second ahead, so that the counters do not seem older than the servers' start.
    const std::uint64_t now =
        std::chrono::duration_cast<std::chrono::microseconds>(wall + 1s).count();
    ASSERT_EQ(servers[0]->command({"SET", kCounter, std::to_string(now - 100)}), "OK");
    ASSERT_EQ(servers[1]->command({"SET", kCounter, std::to_string(now)}), "OK");
    LockService service = service_on(uris_of(servers));
    ASSERT_TRUE(all_become_ready(service));  // The first contact runs a script too.
    const auto scripts_of_an_acquire = [&](const std::string& resource, std::uint64_t fence) {
        const long before = scripts_run(servers);
        auto lock = service.try_acquire(resource, {.ttl = 30s}).get();
        const long after = scripts_run(servers);
        EXPECT_TRUE(is_ok(lock));
        if (!lock) return 0L;
        EXPECT_TRUE(fence == 0 || lock->fence() == fence) << lock->fence();
        EXPECT_TRUE(is_ok(lock->release().get()));
        return after - before;
    };
    EXPECT_EQ(scripts_of_an_acquire("r", now + 1), 3) << "the one that is behind is raised";
    EXPECT_EQ(scripts_of_an_acquire("r", now + 2), 2);
    EXPECT_EQ(scripts_of_an_acquire("r", now + 3), 2);
}

// Rule F7. A busy machine may delay any question beyond its proposal, but not every one.
TEST(Fences, a_new_name_needs_no_second_round) {
    const auto servers = start_servers(2);
    LockService service = service_on(uris_of(servers));
    int in_one_round = 0;
    for (int i = 0; i < 1000 && in_one_round < 20; ++i) {
        const long before = scripts_run(servers);
        auto lock = service.try_acquire("fresh" + std::to_string(i), {.ttl = 30s}).get();
        ASSERT_TRUE(is_ok(lock));
        if (scripts_run(servers) - before <= 2) ++in_one_round;
        ASSERT_TRUE(is_ok(lock->release().get()));
    }
    EXPECT_EQ(in_one_round, 20);
}

// Rule F9. In between, another client uses a name, or still holds it.
TEST(Fences, new_names_need_no_script_and_known_ones_still_count) {
    const auto servers = start_servers(2);
    LockService service = service_on(uris_of(servers)), other = service_on(uris_of(servers));
    int names = 0;
    const auto lock_until_no_script_runs = [&] {
        for (int i = 0; i < 10'000; ++i) {
            const long before = scripts_run(servers);
            auto lock = service.try_acquire("fresh" + std::to_string(++names)).get();
            const bool plain = lock && scripts_run(servers) == before;
            if (lock) (void)lock->release().get();
            if (plain) return true;
        }
        return false;
    };
    auto held = other.try_acquire("r").get();
    ASSERT_TRUE(is_ok(held));
    ASSERT_TRUE(lock_until_no_script_runs());
    EXPECT_TRUE(fails_with(Errc::contended, service.try_acquire("r").get()));
    ASSERT_TRUE(lock_until_no_script_runs());
    held = other.try_acquire("s").get();  // The service remembers "r".
    ASSERT_TRUE(is_ok(held));
    ASSERT_TRUE(is_ok(held->release().get()));
    auto next = service.try_acquire("s").get();
    ASSERT_TRUE(is_ok(next));
    EXPECT_GT(next->fence(), held->fence());
}

// Rule F4
TEST(Fences, a_name_leaves_its_counter_for_two_minutes) {
    const auto servers = start_servers(3);
    LockService service = service_on(uris_of(servers));
    auto lock = service.try_acquire("r").get();
    ASSERT_TRUE(is_ok(lock));
    for (const auto& server : servers) {
        ASSERT_TRUE(eventually([&] { return server->command({"EXISTS", kCounter}) == "1"; }));
        const long life_ms = std::stol(server->command({"PTTL", kCounter}));
        EXPECT_GT(life_ms, 0);
        EXPECT_LT(life_ms, 125'000);
    }
}

TEST(Fences, a_counter_of_another_type_is_one_clear_error_and_leaves_no_key) {
    RedisServer server;
    LockService service = service_on({server.uri()});
    for (const std::vector<std::string>& foreign :
         {std::vector<std::string>{"RPUSH", kCounter, "x"},
          {"SET", kCounter, "x"},
          {"SET", kCounter, "1.5"},
          {"SET", kCounter, "00000000000000007"},
          {"SET", kCounter, "9007199254740991"}}) {
        ASSERT_FALSE(server.command(foreign).starts_with("-"));
        auto lock = service.try_acquire("r").get();
        ASSERT_FALSE(lock.has_value()) << foreign.back();
        ASSERT_EQ(lock.error().nodes().size(), 1U);
        EXPECT_EQ(lock.error().nodes()[0].vote, NodeVote::failed) << "certainly not applied";
        EXPECT_TRUE(says(lock.error(), {"QLFENCE", "quorumlock:fence:"}));
        EXPECT_EQ(server.command({"EXISTS", "r"}), "0");
        // An acquire without a fence is not affected.
        auto without = service.try_acquire("r", {.fence = false}).get();
        ASSERT_TRUE(is_ok(without));
        EXPECT_EQ(without->fence(), 0U);
        EXPECT_TRUE(is_ok(without->release().get()));
        ASSERT_EQ(server.command({"DEL", kCounter}), "1");
    }
}

TEST(Fences, a_full_server_refuses_and_leaves_no_key) {
    RedisServer server;
    LockService service = service_on({server.uri()});
    ASSERT_TRUE(is_ok(service.nodes().get()));
    ASSERT_EQ(server.command({"CONFIG", "SET", "maxmemory", "1"}), "OK");
    auto lock = service.try_acquire("r").get();
    ASSERT_FALSE(lock.has_value());
    EXPECT_TRUE(says(lock.error(), {"OOM", "maxmemory"}));
    EXPECT_EQ(report_of(lock.error(), server.label()).vote, NodeVote::failed);
    EXPECT_EQ(server.dbsize(), "0") << "no counter either";
}

// The user may not write the counter. The lock's key must not stay behind.
TEST(Fences, a_user_that_may_not_write_the_counter_gets_no_lock) {
    RedisServer server;
    ASSERT_EQ(server.command({"ACL", "SETUSER", "locker", "on", ">pw", "~r", "+@all"}), "OK");
    LockService service = service_on({"redis://locker:pw@" + server.label()});
    auto lock = service.try_acquire("r").get();
    ASSERT_TRUE(fails_with(Errc::rejected_by_server, lock));
    EXPECT_TRUE(says(lock.error(), {"quorumlock:fence:*"}));
    EXPECT_EQ(server.dbsize(), "0");
}

// The permissions of docs/operations/permissions.md.
TEST(Fences, need_no_more_than_the_documented_rights) {
    RedisServer server;
    ASSERT_EQ(server.command({"ACL",
                              "SETUSER",
                              "locks",
                              "on",
                              ">pw",
                              "resetkeys",
                              "~r",
                              "~quorumlock:fence:*",
                              "-@all",
                              "+ping",
                              "+set",
                              "+get",
                              "+incr",
                              "+del",
                              "+pttl",
                              "+pexpire",
                              "+time",
                              "+evalsha",
                              "+eval",
                              "+script|load",
                              "+client",
                              "+info",
                              "~quorumlock:restarts*"}),
              "OK");
    LockService service = service_on({"redis://locks:pw@" + server.label()});
    auto lock = service.try_acquire("r", {.ttl = 30s}).get();
    ASSERT_TRUE(is_ok(lock));
    EXPECT_GT(lock->fence(), 0U);
    EXPECT_TRUE(is_ok(lock->extend(40s).get()));
    EXPECT_TRUE(is_ok(service.inspect("r").get()));
    EXPECT_TRUE(is_ok(lock->release().get()));
    EXPECT_EQ(info_of(service, server.label()).cause, "");
}

}  // namespace quorumlock::testing
