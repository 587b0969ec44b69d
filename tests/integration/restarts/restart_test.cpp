// One holder with default options, on servers with default settings that are killed and started
// again. Rules G3, G4 and G5.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/integration/support/five_redis.h"
#include "tests/support/fault_proxy.h"
#include "tests/support/free_port.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

class Restarts : public ::testing::Test {
  protected:
    void start(int count) { servers_ = start_servers(count, {.config = {kDefaultSave}}); }
    RedisServer& server(int i) { return *servers_[static_cast<std::size_t>(i)]; }
    LockService open(ServiceOptions options = for_short_ttls()) {
        return service_on(uris_of(servers_), std::move(options));
    }
    /// What a program gets that starts now.
    std::string new_client_tries(const std::string& name,
                                 ServiceOptions options = for_short_ttls()) {
        LockService service = open(std::move(options));
        const auto lock = service.try_acquire(name, {.ttl = 1s}).get();
        return lock ? "granted" : errc_name(lock.error().code());
    }
    bool gets_key(int i, const std::string& name) {
        return eventually([&] { return server(i).command({"EXISTS", name}) == "1"; });
    }

    static constexpr const char* kDefaultSave = "save 3600 1 300 100 60 10000";
    std::vector<std::unique_ptr<RedisServer>> servers_;
};

}  // namespace

// ---- a first start ----

TEST_F(Restarts, new_servers_with_one_down_say_what_to_do) {
    start(3);
    server(2).kill9();
    LockService service = open();
    const auto lock = service.try_acquire("r").get();
    ASSERT_TRUE(fails_with(Errc::no_quorum, lock));
    EXPECT_TRUE(says(lock.error(), {"start the missing ones, or try again in"}));
    server(2).restart();
    EXPECT_TRUE(is_ok(service.acquire("r", {.ttl = 10s, .wait = 20s}).get()));
}

TEST_F(Restarts, later_clients_find_the_first_start_in_the_record) {
    start(5);
    ASSERT_EQ(new_client_tries("first"), "granted");
    server(0).kill9();
    server(1).kill9();
    EXPECT_EQ(new_client_tries("second"), "granted");
}

// The holder has exited, as after `quorumlock acquire`, so nobody puts the key back.
TEST_F(Restarts, a_quick_rolling_restart_is_not_a_first_start) {
    start(3);
    {
        LockService service = open();
        auto lock = service.try_acquire("r", {.ttl = 60s}).get();
        ASSERT_TRUE(is_ok(lock));
        (void)lock->detach();
    }
    server(0).restart();
    server(1).restart();
    EXPECT_EQ(new_client_tries("r"), "no_quorum");
    server(2).kill9();
    EXPECT_EQ(new_client_tries("r"), "no_quorum");
    server(2).restart();
    EXPECT_EQ(new_client_tries("r"), "no_quorum") << "a client has passed the record on";
}

TEST_F(Restarts, a_record_from_a_snapshot_says_nothing_about_this_process) {
    start(3);
    ASSERT_EQ(new_client_tries("first"), "granted");
    for (int i = 0; i < 3; ++i) server(i).stop();  // Each saves its data.
    for (int i = 0; i < 2; ++i) server(i).restart();
    ASSERT_EQ(server(0).command({"EXISTS", "quorumlock:restarts"}), "1");
    EXPECT_EQ(new_client_tries("second"), "no_quorum");
    server(2).restart();
    EXPECT_EQ(new_client_tries("second"), "no_quorum") << "the snapshots rule a first start out";
}

TEST_F(Restarts, without_a_record_each_client_must_see_all_new_servers) {
    start(3);
    for (int i = 0; i < 3; ++i) {
        ASSERT_EQ(server(i).command({"ACL", "SETUSER", "default", "resetkeys", "~orders:*",
                                     "~quorumlock:fence:{orders:*"}),
                  "OK");
    }
    EXPECT_EQ(new_client_tries("orders:1"), "granted");
    server(2).kill9();
    EXPECT_EQ(new_client_tries("orders:2"), "no_quorum");
}

TEST_F(Restarts, clients_with_a_small_max_ttl_wait_for_the_locks_of_others) {
    start(3);
    ServiceOptions brief = for_short_ttls(), lasting = for_short_ttls();
    brief.max_ttl = 1s;
    lasting.max_ttl = 1h;
    LockService running = open(brief);
    ASSERT_TRUE(is_ok(running.nodes().get()));
    ASSERT_TRUE(is_ok(open(lasting).try_acquire("r", {.ttl = 1h}).get()));
    server(0).restart();
    EXPECT_TRUE(
        eventually([&] { return info_of(running, server(0).label()).quarantined > 59min; }));
    server(1).restart();
    LockService later = open(brief);
    EXPECT_TRUE(eventually([&] { return info_of(later, server(1).label()).quarantined > 59min; }));
    EXPECT_TRUE(
        says(later.try_acquire("r").get().error(), {"larger max_ttl", "quorumlock:restarts"}));
}

TEST_F(Restarts, a_large_max_ttl_alone_costs_other_clients_nothing) {
    start(3);
    ServiceOptions lasting;
    lasting.max_ttl = 24h;
    ASSERT_EQ(new_client_tries("r", lasting), "granted");
    LockService service = open();
    const auto lock = service.try_acquire("long", {.ttl = 24h}).get();
    ASSERT_TRUE(is_ok(lock));
    server(0).restart();
    LockService later = open();
    const auto quarantine = [&] { return info_of(later, server(0).label()).quarantined; };
    ASSERT_TRUE(eventually([&] { return quarantine() > 0s; }));
    EXPECT_LT(quarantine(), 62s);
}

// ---- holders put their keys back ----

TEST_F(Restarts, keys_come_back_without_a_renewal_and_are_no_votes) {
    start(3);
    LockService service = open();
    auto writer = service.try_acquire("w", {.ttl = 60s}).get();
    auto one = service.try_acquire("r", {.ttl = 60s, .shared = true}).get();
    auto two = service.try_acquire("r", {.ttl = 60s, .shared = true}).get();
    ASSERT_TRUE(writer && one && two);
    for (int i = 0; i < 3; ++i) {
        server(i).restart();
        ASSERT_TRUE(gets_key(i, "w"));
        ASSERT_TRUE(gets_key(i, "quorumlock:readers:{r}"));
    }
    // Like a client that knows no quarantine.
    EXPECT_EQ(new_client_tries("w", unguarded()), "contended");
    EXPECT_EQ(new_client_tries("r", unguarded()), "contended");
    EXPECT_TRUE(fails_with(Errc::no_quorum, writer->extend(60s).get()));
    EXPECT_TRUE(fails_with(Errc::no_quorum, one->extend(60s).get()));
    EXPECT_TRUE(writer->held());
    for (auto* lock : {&writer, &one, &two}) EXPECT_TRUE(is_ok((*lock)->release().get()));
    for (int i = 0; i < 3; ++i) {
        EXPECT_TRUE(eventually([&] { return server(i).command({"EXISTS", "w", "r"}) == "0"; }));
    }
}

TEST_F(Restarts, a_key_that_the_others_vouch_for_is_still_no_vote_in_the_quarantine) {
    start(3);
    LockService service = open();
    auto lock = service.try_acquire("r", {.ttl = 60s}).get();
    ASSERT_TRUE(is_ok(lock));
    for (int i = 0; i < 3; ++i) ASSERT_TRUE(gets_key(i, "r"));
    server(0).restart();
    ASSERT_TRUE(gets_key(0, "r"));
    // Rule H4 asks for a round that begins after the holder has seen the key.
    for (int round = 0; round < 20; ++round) ASSERT_TRUE(is_ok(lock->extend(60s).get()));
    server(1).kill9();
    EXPECT_TRUE(fails_with(Errc::no_quorum, lock->extend(60s).get()));
}

TEST_F(Restarts, more_locks_than_the_backlog_come_back) {
    start(1);
    ServiceOptions options = for_short_ttls();
    options.max_backlog = 16;
    LockService service = open(options);
    std::vector<Result<Lock>> locks;
    locks.reserve(100);
    for (int i = 0; i < 100; ++i) {
        locks.push_back(service.try_acquire(std::to_string(i), {.ttl = 60s}).get());
    }
    server(0).restart();
    EXPECT_TRUE(eventually([&] {
        return server(0).command({"EVAL", "return #redis.call('KEYS', '[0-9]*')", "0"}) == "100";
    }));
}

TEST_F(Restarts, a_key_from_an_old_snapshot_gets_the_rest_of_its_time) {
    start(1);
    LockService service = open();
    auto lock = service.try_acquire("r", {.ttl = 20s}).get();
    ASSERT_TRUE(is_ok(lock));
    ASSERT_EQ(server(0).command({"SAVE"}), "OK");
    ASSERT_TRUE(is_ok(lock->extend(60s).get()));
    server(0).restart();
    EXPECT_TRUE(eventually([&] { return std::stol(server(0).command({"PTTL", "r"})) > 20'000; }));
}

TEST_F(Restarts, a_holder_that_comes_too_late_to_the_only_server_has_lost_its_lock) {
    start(1);
    FaultProxy way(server(0).port());
    LockService service = service_on({way.uri()});
    auto taken = service.try_acquire("taken", {.ttl = 60s}).get();
    auto used = service.try_acquire("used", {.ttl = 60s}).get();
    ASSERT_TRUE(taken && used);
    way.forward_to(free_port());
    server(0).restart();
    LockService other = open();  // It takes the server for a new one.
    const auto theirs = other.acquire("taken", {.ttl = 60s, .wait = 20s}).get();
    ASSERT_TRUE(is_ok(theirs));
    auto brief = other.acquire("used", {.ttl = 60s, .wait = 20s}).get();
    ASSERT_TRUE(brief && is_ok(brief->release().get()));
    way.forward_to(server(0).port());
    EXPECT_TRUE(eventually([&] { return !taken->held() && !used->held(); }));
}

// The command's break takes a fencing token. Any other break leaves nothing but a missing key.
TEST_F(Restarts, only_a_break_that_has_counted_outlasts_a_restart_of_the_only_server) {
    start(1);
    LockService service = open(), other = open();
    Lock counted = service.try_acquire("counted", {.ttl = 60s}).get().value();
    Lock traceless = service.try_acquire("traceless", {.ttl = 60s}).get().value();
    for (const Lock* lock : {&counted, &traceless}) {
        ASSERT_TRUE(is_ok(other.break_lock(lock->resource(), lock->token(), "operator").get()));
    }
    ASSERT_TRUE(is_ok(other.try_acquire("counted").get().value().release().get()));
    server(0).stop();  // It saves its data.
    server(0).restart();
    EXPECT_TRUE(eventually([&] { return !counted.held(); }));
    EXPECT_TRUE(eventually([&] { return server(0).command({"EXISTS", "counted"}) == "0"; }));
    EXPECT_TRUE(gets_key(0, "traceless"));
    EXPECT_TRUE(is_ok(traceless.extend(60s).get()));
}

}  // namespace quorumlock::testing
