// During the quarantine of the only server, holders continue and nobody else gets a lock. Rule G7.
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/election.h>
#include <quorumlock/handover.h>

#include "tests/integration/restarts/programs.h"
#include "tests/support/fault_proxy.h"
#include "tests/support/free_port.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

class OnlyServer : public ::testing::Test {
  protected:
    void SetUp() override { ASSERT_TRUE(all_become_ready(rival)); }

    /// The rival reaches the new process first. No call of the holder notices the restart.
    void restart_ahead_of_the_holder() {
        way.forward_to(free_port());
        server.restart();
        ASSERT_TRUE(is_reported(server));
        way.forward_to(server.port());
    }
    bool has(const std::string& key) { return server.command({"EXISTS", key}) == "1"; }
    bool gets(const std::string& key) {
        return eventually([&] { return has(key); }, 30s);
    }
    /// Asks as a program that ignores the quarantine.
    bool admits_a_reader(const std::string& name) {
        LockService careless = service_on({server.uri()}, unguarded());
        return has(name) && careless.acquire(name, {.wait = 10s, .shared = true}).get();
    }
    Lock take(const std::string& name, AcquireOptions options = {}) {
        options.ttl = 60s;
        return holder.try_acquire(name, options).get().value();
    }

    RedisServer server;
    FaultProxy way{server.port()};
    LockService holder = open_service({way.uri()});
    LockService rival = open_service({server.uri()});
};

/// For tests that outlast the quarantine.
class OnlyServerInBrief : public OnlyServer {
  protected:
    static constexpr auto kTtl = 5s;

    OnlyServerInBrief() {
        holder = service_on({way.uri()}, with_max_ttl(kTtl));
        rival = service_on({server.uri()}, with_max_ttl(kTtl));
    }
    bool quarantine_ends() {
        return eventually([&] { return info_of(rival, server.label()).ready; }, 30s);
    }
};

}  // namespace

TEST_F(OnlyServer, a_try_fails_at_once_and_names_the_two_ways_out) {
    ServiceOptions options = patient();
    options.outage_grace = 30s;
    LockService running = service_on({server.uri()}, options);
    ASSERT_TRUE(is_ok(running.try_acquire("before").get()));
    server.restart();
    ASSERT_TRUE(eventually([&] { return info_of(running, server.label()).quarantined > 0s; }));
    LockService later = open_service({server.uri()});
    for (LockService* service : {&running, &later}) {
        const Stopwatch watch;
        const auto lock = service->try_acquire("r", {.ttl = 60s}).get();
        EXPECT_LT(watch.elapsed(), 15s) << "the call has used its outage_grace";
        ASSERT_EQ(outcome_of(lock), "quarantined");
        const std::string& message = lock.error().message();
        for (const char* words : {"may have lost locks", "grants no new ones for ",
                                  "nodes --end-quarantine", "restart_guard"}) {
            EXPECT_TRUE(message.contains(words)) << words << " is not in: " << message;
        }
        EXPECT_LT(message.size(), 280U) << message;
    }
}

TEST_F(OnlyServerInBrief, every_kind_of_holder_outlasts_the_quarantine) {
    const AcquireOptions renewed{.ttl = kTtl, .wait = 20s, .renew = true};
    AcquireOptions reading = renewed, unfenced = renewed;
    reading.shared = true;
    unfenced.fence = false;
    LockService second = service_on({way.uri()}, with_max_ttl(kTtl));
    std::vector<Lock> locks = holder.acquire_slots("pool", 3, 2, renewed).get().value();
    locks.push_back(second.acquire_slot("pool", 3, renewed).get().value());
    locks.push_back(holder.acquire("plain", renewed).get().value());
    locks.push_back(holder.acquire("unfenced", unfenced).get().value());
    for (LockService* each : {&holder, &holder, &second})
        locks.push_back(each->acquire("read", reading).get().value());
    const Election election(holder, "leader", {.ttl = kTtl});
    ASSERT_TRUE(eventually([&] { return election.leads(); }));
    const std::uint64_t term = election.term();
    auto waiting = rival.acquire("plain", {.ttl = kTtl, .wait = 120s});

    ASSERT_NO_FATAL_FAILURE(restart_ahead_of_the_holder());
    ASSERT_TRUE(quarantine_ends());
    for (const Lock& lock : locks) EXPECT_TRUE(lock.held()) << lock.resource();
    EXPECT_TRUE(election.leads());
    EXPECT_EQ(election.term(), term);
    for (const char* name : {"unfenced", "read", "leader"})
        EXPECT_EQ(outcome_of(rival.try_acquire(name).get()), "contended") << name;
    EXPECT_EQ(outcome_of(rival.acquire_slot("pool", 3).get()), "contended");
    EXPECT_FALSE(waiting.done());

    const std::uint64_t fence = locks[3].fence();
    for (Lock& lock : locks) EXPECT_TRUE(is_ok(lock.release().get())) << lock.resource();
    EXPECT_GT(waiting.get().value().fence(), fence);
}

TEST_F(OnlyServerInBrief, a_job_that_ends_in_the_quarantine_does_not_run_again) {
    const OnceOptions options{.ttl = kTtl, .wait = 60s};
    const auto job = [&](Lock& lock) {
        restart_ahead_of_the_holder();
        return gets("job") && lock.held();
    };
    const Result<Once> first = holder.once("job", 1h, job, options);
    ASSERT_TRUE(is_ok(first));
    EXPECT_TRUE(first->ran);
    EXPECT_GT(first->run.counts_for, 0s);
    ASSERT_TRUE(quarantine_ends());
    const Result<Once> second = rival.once(
        "job", 1h, [](Lock&) { return true; }, options);
    ASSERT_TRUE(is_ok(second));
    EXPECT_FALSE(second->ran);
}

TEST_F(OnlyServer, a_holder_extends_and_releases_but_the_name_stays_closed) {
    Lock lock = take("r");
    ASSERT_NO_FATAL_FAILURE(restart_ahead_of_the_holder());
    ASSERT_TRUE(gets("r"));
    EXPECT_TRUE(is_ok(lock.extend(60s).get()));
    EXPECT_TRUE(is_ok(lock.release().get()));
    EXPECT_FALSE(has("r"));
    EXPECT_EQ(outcome_of(holder.try_acquire("r").get()), "quarantined");
}

TEST_F(OnlyServer, a_delayed_release_keeps_the_lock_for_its_delay) {
    Lock lock = take("r");
    ASSERT_NO_FATAL_FAILURE(restart_ahead_of_the_holder());
    ASSERT_TRUE(gets("r"));
    ASSERT_TRUE(is_ok(lock.release_after(30s).get()));
    const long left_ms = std::stol(server.command({"PTTL", "r"}));
    EXPECT_GT(left_ms, 0);
    EXPECT_LE(left_ms, 31'000);
}

TEST_F(OnlyServer, calls_that_began_before_the_key_was_back_succeed) {
    Lock delayed = take("delayed"), downgraded = take("downgraded"), released = take("released");
    way.forward_to(free_port());
    server.restart();
    ASSERT_TRUE(is_reported(server));
    ASSERT_TRUE(eventually([&] { return !info_of(holder, way.label()).ready; }));
    Operation<void> calls[] = {delayed.release_after(2min), downgraded.downgrade(),
                               released.release()};
    way.forward_to(server.port());
    for (Operation<void>& call : calls) EXPECT_TRUE(is_ok(call.get()));
    EXPECT_GT(std::stol(server.command({"PTTL", "delayed"})), 60'000);
    EXPECT_TRUE(admits_a_reader("downgraded"));
    EXPECT_FALSE(has("released"));
}

TEST_F(OnlyServer, a_writer_becomes_a_reader) {
    Lock lock = take("r");
    ASSERT_NO_FATAL_FAILURE(restart_ahead_of_the_holder());
    ASSERT_TRUE(gets("r"));
    const std::uint64_t fence = lock.fence();
    ASSERT_TRUE(is_ok(lock.downgrade().get()));
    EXPECT_GT(lock.fence(), fence);
    EXPECT_TRUE(admits_a_reader("r"));
    EXPECT_TRUE(is_ok(lock.extend(60s).get()));
    EXPECT_EQ(outcome_of(rival.try_acquire("r", {.shared = true}).get()), "quarantined");
    EXPECT_TRUE(is_ok(lock.release().get()));
}

TEST_F(OnlyServer, a_break_stops_a_holder_of_any_kind) {
    std::vector<Lock> locks;
    locks.push_back(take("plain"));
    locks.push_back(take("unfenced", {.fence = false}));
    locks.push_back(take("read", {.shared = true}));
    ASSERT_NO_FATAL_FAILURE(restart_ahead_of_the_holder());
    for (Lock& lock : locks) {
        const std::string name(lock.resource());
        ASSERT_TRUE(gets(name));
        ASSERT_TRUE(is_ok(lock.extend(60s).get())) << name;
        EXPECT_TRUE(is_ok(rival.break_lock(name, lock.token(), "operator").get())) << name;
        EXPECT_TRUE(fails_with(Errc::lost, lock.extend(60s).get())) << name;
        EXPECT_FALSE(lock.held()) << name;
    }
}

TEST_F(OnlyServer, an_adoption_is_a_new_lock) {
    Lock lock = take("r");
    const std::string text = hand_over(lock).value();
    ASSERT_EQ(server.command({"SAVE"}), "OK");
    ASSERT_NO_FATAL_FAILURE(restart_ahead_of_the_holder());
    ASSERT_TRUE(has("r"));
    EXPECT_EQ(outcome_of(adopt(rival, text).get()), "quarantined");
}

TEST_F(OnlyServer, a_second_restart_in_the_quarantine_costs_no_lock) {
    Lock writer = take("w"), reader = take("r", {.shared = true});
    for (int restart = 0; restart < 2; ++restart) {
        ASSERT_NO_FATAL_FAILURE(restart_ahead_of_the_holder());
        ASSERT_TRUE(gets("w") && gets("r"));
        for (Lock* lock : {&writer, &reader}) EXPECT_TRUE(is_ok(lock->extend(60s).get()));
    }
}

TEST_F(OnlyServer, holders_continue_after_a_promotion) {
    Lock kept = take("kept");
    RedisServer replica({.replica_of = server.port()});
    ASSERT_TRUE(eventually([&] { return replica.command({"EXISTS", "kept"}) == "1"; }));
    ASSERT_EQ(replica.command({"REPLICAOF", "NO", "ONE"}), "OK");
    Lock missed = take("missed");
    server.kill9();
    EXPECT_EQ(new_program_tries({replica.uri()}, "missed"), "quarantined");
    way.forward_to(replica.port());
    ASSERT_TRUE(eventually([&] { return replica.command({"EXISTS", "missed"}) == "1"; }));
    for (Lock* lock : {&kept, &missed}) EXPECT_TRUE(is_ok(lock->extend(60s).get()));
}

// The snapshot's counter equals the holder's fencing token, and its key is gone.
TEST_F(OnlyServer, a_snapshot_in_which_the_lock_has_expired_does_not_stop_its_holder) {
    Lock lock = take("r");
    ASSERT_EQ(server.command({"DEL", "r"}), "1");
    ASSERT_EQ(server.command({"SAVE"}), "OK");
    ASSERT_NO_FATAL_FAILURE(restart_ahead_of_the_holder());
    ASSERT_TRUE(gets("r"));
    EXPECT_TRUE(is_ok(lock.extend(60s).get()));
}

TEST(OnlyServerThatIsFull, still_renews_the_locks_in_its_snapshot) {
    RedisServer server({.config = {"maxmemory 1"}});
    ASSERT_EQ(server.command({"CONFIG", "SET", "maxmemory", "0"}), "OK");
    LockService service = open_service({server.uri()});
    Lock lock = service.try_acquire("r", {.ttl = 60s}).get().value();
    ASSERT_EQ(server.command({"SAVE"}), "OK");
    server.restart();
    ASSERT_TRUE(eventually([&] { return info_of(service, server.label()).quarantined > 0s; }));
    EXPECT_TRUE(is_ok(lock.extend(60s).get()));
}

}  // namespace quorumlock::testing
