// One fault at a time on the simulated cluster, whatever the seeds of its random worlds draw. Rules
// A10, G1, G7, N5 and N15.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/handover.h>

#include "tests/sim/cluster/cluster_judge.h"
#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {
namespace {

/// "b" is in shard 0, and "a" in shard 2.
class SimulatedCluster : public ::testing::Test {
  protected:
    static constexpr std::size_t kBacklog = 16;

    explicit SimulatedCluster(const std::string& other_nodes = "") : plan_(draw(other_nodes)) {
        stage_.on_request = [this](SimServer&, const auto& words) {
            if (words[0] != "PING" && words[0] != "INFO") ++requests_;
        };
        stage_.services[0]->open();
        pass(2 * kSecond);
    }
    ~SimulatedCluster() override {
        stage_.close();
        EXPECT_TRUE(stage_.services[0]->dismantle());
    }
    static Plan draw(const std::string& other_nodes) {
        Plan plan = Drill::draw_plan(1, SimCluster::kServers, 1);
        for (NodePlan& node : plan.nodes) node.server = plan.nodes[0].server;
        plan.processes[0].options.max_backlog = kBacklog;
        plan.uri = "redis+cluster://10.0.0.0,10.0.0.3" + other_nodes;
        return plan;
    }

    LockService& locks() { return stage_.services[0]->locks(); }
    void pass(Time time) { stage_.run_until(stage_.world.now() + time, nullptr); }
    void after(Time delay, std::function<void()> action) {
        stage_.at(stage_.world.now() + delay, std::move(action));
    }
    template <class T>
    Result<T> await(Operation<T> operation) {
        std::optional<Result<T>> result;
        operation.then([&result](Result<T> its) { result = std::move(its); });
        while (!result) pass(kMilli);
        return *std::move(result);
    }
    Lock acquire(const std::string& name, const AcquireOptions& options = {}) {
        return await(locks().acquire(name, options)).value();
    }
    bool is_locked(const std::string& name) {
        SimServer& server = cluster_.server(cluster_.owner(hash_slot(name)));
        return server.redis().key(name, server.wall()) != nullptr;
    }
    void tell_all() {
        for (int member = 0; member < SimCluster::kMembers; ++member) cluster_.learn(member);
    }
    void break_connections(SimServer& server) {
        for (const auto& link : stage_.network.links()) {
            if (link->node() == server.index() && link->has_client()) link->break_now();
        }
    }
    void refuse_connections(SimServer& server, Time length) {
        const std::string address = Stage::address_of(server.index());
        break_connections(server);
        stage_.network.add_address(address, 6379, nullptr, false);
        after(length, [this, address, &server] {
            stage_.network.add_address(address, 6379, &server, false);
        });
    }
    void restart(int member) {
        cluster_.server(member).crash(/*host=*/false);
        pass(300 * kMilli);
        cluster_.set_starting(member, true);
        cluster_.server(member).start_again(/*keep_data=*/true);
        after(2 * kSecond, [this, member] { cluster_.set_starting(member, false); });
    }
    /// Returns the requests in the next 40 s, after which none may follow.
    int requests_until_quiet() {
        requests_ = 0;
        pass(40 * kSecond);
        const int sent = std::exchange(requests_, 0);
        pass(2 * kMinute);
        EXPECT_EQ(requests_, 0);
        EXPECT_EQ(stage_.services[0]->pending_undos(), 0U);
        return sent;
    }

    const Plan plan_;
    Stage stage_{plan_, false};
    SimCluster cluster_{stage_, Random(1)};
    ClusterJudge judge_{plan_, stage_, cluster_};  ///< It feeds the replicas.
    int requests_ = 0;
};

// ---- releases ----

TEST_F(SimulatedCluster, a_release_that_waits_in_a_planned_failover_reaches_the_successor) {
    Lock lock = acquire("b");
    cluster_.server(0).redis().state.pauses_writes = true;
    after(1'500 * kMilli, [this] {
        cluster_.promote(0, stage_.world.now());
        tell_all();
        cluster_.server(0).resume_writes();
    });
    EXPECT_TRUE(await(detail::end_block(lock)));
    pass(2 * kSecond);
    EXPECT_FALSE(is_locked("b"));
    EXPECT_TRUE(await(stage_.services[0]->close()));
    stage_.services[0]->abandon();
}

TEST_F(SimulatedCluster, a_refused_release_follows_its_slot_and_precedes_the_next_acquire) {
    std::optional<Lock> lock = acquire("b");
    cluster_.set_starting(0, true);
    lock.reset();
    pass(50 * kMilli);
    cluster_.set_starting(0, false);
    cluster_.open_slot(hash_slot("b"), 1);
    while (cluster_.move_a_key(hash_slot("b"))) {
    }
    cluster_.close_slot(hash_slot("b"));
    tell_all();
    ASSERT_TRUE(is_locked("b"));
    EXPECT_TRUE(await(locks().acquire("b")));
}

TEST_F(SimulatedCluster, a_release_outlasts_members_that_disagree) {
    std::optional<Lock> lock = acquire("b");
    cluster_.server(0).redis().state.cluster->owners.replace(0, 1);
    lock.reset();
    pass(3 * kSecond);
    ASSERT_TRUE(is_locked("b"));
    tell_all();
    pass(kSecond);
    EXPECT_FALSE(is_locked("b"));
}

TEST_F(SimulatedCluster, a_release_between_members_that_disagree_is_paced_and_ends_with_its_ttl) {
    std::optional<Lock> lock = acquire("b");
    cluster_.server(0).redis().state.cluster->owners.replace(0, 1);
    lock.reset();
    EXPECT_LE(requests_until_quiet(), 33 * 4 * 12);
}

TEST_F(SimulatedCluster, the_rounds_of_a_failed_release_leave_one_undo) {
    Lock lock = acquire("b");
    cluster_.set_starting(0, true);
    EXPECT_FALSE(await(lock.release()));
    pass(kSecond);
    EXPECT_EQ(stage_.services[0]->pending_undos(), 1U);
    EXPECT_LE(requests_until_quiet(), 33 * 4 * 2);
}

TEST_F(SimulatedCluster, a_release_waits_for_an_owner_of_its_slot) {
    std::optional<Lock> lock = acquire("b");
    cluster_.set_owner(hash_slot("b"), kNoMember);
    tell_all();
    lock.reset();
    pass(10 * kSecond);
    cluster_.set_owner(hash_slot("b"), 0);
    tell_all();
    pass(kSecond);
    EXPECT_FALSE(is_locked("b"));
}

TEST_F(SimulatedCluster, a_release_follows_its_slots_new_owner_within_one_question_for_the_map) {
    for (Time phase = 0; phase < 500 * kMilli; phase += 100 * kMilli) {
        std::optional<Lock> lock = acquire("b");
        cluster_.set_owner(hash_slot("b"), kNoMember);
        tell_all();
        lock.reset();
        pass(3 * kSecond + phase);
        cluster_.set_owner(hash_slot("b"), 0);
        tell_all();
        pass(320 * kMilli);
        ASSERT_FALSE(is_locked("b")) << phase;
    }
}

TEST_F(SimulatedCluster, nothing_waits_forever_for_a_slot_without_an_owner) {
    std::optional<Lock> lock = acquire("b");
    pass(3 * kSecond);  // The lock has a note now, whose removal has no time limit either.
    cluster_.set_owner(hash_slot("b"), kNoMember);
    tell_all();
    EXPECT_FALSE(await(lock->extend(std::chrono::seconds(30))));
    lock.reset();
    EXPECT_LE(requests_until_quiet(), 36 * 4 + 10);
}

TEST_F(SimulatedCluster, a_release_for_an_importing_member_that_is_down_ends_with_its_ttl) {
    std::optional<Lock> lock = acquire("b");
    cluster_.open_slot(hash_slot("b"), 1);
    while (cluster_.move_a_key(hash_slot("b"))) {
    }
    refuse_connections(cluster_.server(1), 50 * kSecond);
    lock.reset();
    pass(45 * kSecond);
    EXPECT_EQ(stage_.services[0]->pending_undos(), 0U);
}

TEST_F(SimulatedCluster, more_releases_than_a_member_keeps_all_arrive) {
    std::vector<Lock> held;
    while (held.size() < 12 * kBacklog)
        held.push_back(acquire("{b}" + std::to_string(held.size())));
    refuse_connections(cluster_.server(0), 10 * kSecond);
    pass(kSecond);
    for (Lock& lock : held) (void)detail::end_block(lock);
    pass(12 * kSecond);
    for (const Lock& lock : held) EXPECT_FALSE(is_locked(std::string(lock.resource())));
}

TEST_F(SimulatedCluster, a_release_by_token_succeeds_although_the_lock_has_a_new_holder) {
    Lock lock = acquire("b");
    lock.detach();
    // The call is repeated only when all shards are back, long after the node's own undo.
    refuse_connections(cluster_.server(0), 500 * kMilli);
    refuse_connections(cluster_.server(2), 3 * kSecond);
    after(2 * kSecond, [this] {
        ASSERT_FALSE(is_locked("b"));
        stage_.watcher = nullptr;
        cluster_.server(0).execute({"SET", "b", std::string(32, 'a')});
    });
    EXPECT_TRUE(await(locks().release("b", lock.token())));
}

// ---- adoptions and restarts ----

TEST_F(SimulatedCluster, adoptions_outlast_a_short_outage_of_their_shard) {
    for (int round = 0; round < 8; ++round) {
        // A brace without its partner defeats any hash tag that is added to the name.
        const std::string name = (round % 2 == 0 ? "job" : "job{") + std::to_string(round);
        std::vector<Lock> both = await(locks().acquire_all({"a" + name, name})).value();
        const std::string text = hand_over(both).value();
        const int member = cluster_.owner(hash_slot(name));
        refuse_connections(cluster_.server(member), 1'500 * kMilli);
        const auto adopted = await(adopt_all(locks(), text));
        EXPECT_TRUE(adopted) << name << ": " << adopted.error().to_string();
        pass(10 * kSecond);
    }
}

TEST_F(SimulatedCluster, a_restart_refuses_new_locks_and_adoptions_only_in_its_own_shard) {
    Lock sent = acquire("b");
    const std::string text = hand_over(sent).value();
    restart(0);
    pass(3 * kSecond);
    EXPECT_TRUE(shows_quarantine(await(adopt(locks(), text)).error()));
    EXPECT_TRUE(shows_quarantine(await(locks().acquire("{b}2")).error()));
    EXPECT_TRUE(await(locks().acquire("a")));
    pass(kMinute + 2 * kSecond);
    EXPECT_TRUE(await(locks().acquire("{b}2")));
}

TEST_F(SimulatedCluster, a_lock_survives_a_restart_and_a_reconnect_during_the_quarantine) {
    Path& path = stage_.network.path(0, 0);
    // The holder asks for its key every 25 ms. If none of these requests is open when the
    // connection ends, the next one waits for the new connection.
    for (Time phase = 0; phase < 40 * kMilli; phase += 8 * kMilli) {
        const Lock lock = acquire("b");
        restart(0);
        pass(1'500 * kMilli + phase);
        break_connections(cluster_.server(0));
        pass(path.base + path.jitter);
        const Time base = std::exchange(path.base, 30 * kMilli);
        pass(kSecond);
        path.base = base;
        pass(5 * kSecond);
        EXPECT_TRUE(lock.held());
        pass(kMinute);
    }
}

TEST_F(SimulatedCluster, a_holder_restores_the_key_that_a_failover_has_lost) {
    const Time synced = stage_.world.now();
    const Lock lock = acquire("b", {.renew = true});
    cluster_.promote(0, synced);
    tell_all();
    ASSERT_FALSE(is_locked("b"));
    pass(2 * kMinute);
    EXPECT_TRUE(lock.held());
    EXPECT_TRUE(is_locked("b"));
}

TEST_F(SimulatedCluster, a_try_for_more_slots_than_its_service_has_left_is_contended_in_an_outage) {
    const std::vector<Lock> held = await(locks().acquire_slots("b", 3, 2)).value();
    refuse_connections(cluster_.server(0), kSecond);
    pass(100 * kMilli);
    EXPECT_EQ(await(locks().acquire_slots("b", 3, 2)).error().code(), Errc::contended);
    pass(2 * kSecond);
}

// ---- jobs ----

class SimulatedClusterOfThree : public SimulatedCluster {
  protected:
    SimulatedClusterOfThree() : SimulatedCluster(" redis://10.0.0.1 redis://10.0.0.2") {}
    Result<detail::JobTurn> begin(const std::string& job) {
        return await(detail::begin_job(locks(), job, std::chrono::seconds(1), {.wait = Nanos{0}}));
    }
};

TEST_F(SimulatedClusterOfThree, a_failover_quarantines_only_the_jobs_of_its_own_shard) {
    for (const char* job : {"{a}", "{b}"}) EXPECT_TRUE(await(begin(job)->end({.succeeded = true})));
    cluster_.promote(0, stage_.world.now());
    tell_all();
    refuse_connections(*stage_.servers[1], kMinute);
    EXPECT_FALSE(begin("{b}"));
    pass(2 * kSecond);
    auto untouched = begin("{a}");
    ASSERT_TRUE(untouched) << untouched.error().to_string();
    EXPECT_TRUE(untouched->must_run());
    EXPECT_TRUE(await(untouched->end({.succeeded = true})));
}

// ---- the checker ----

TEST_F(SimulatedClusterOfThree, a_wait_is_excused_only_if_its_last_try_was_too_short) {
    const auto is_excused = [&](Errc code, const char* cause) {
        Totals totals;
        Verdict verdict(stage_.world);
        const ClusterCall call{.names = {"b"}, .wait = std::chrono::seconds(1)};
        Serving(plan_, judge_.troubles, totals, verdict)
            .failed(*stage_.processes[0], call,
                    {code, "", {{"cluster", NodeVote::unknown, cause}}});
        EXPECT_EQ(totals.excuses["a last try is too short"], verdict.broken() ? 0 : 1);
        return !verdict.broken();
    };
    EXPECT_TRUE(is_excused(Errc::timed_out, "no answer within 10 ms"));
    EXPECT_FALSE(is_excused(Errc::timed_out, "no answer within 800 ms"));
    EXPECT_FALSE(is_excused(Errc::timed_out, "connection refused"));
    EXPECT_FALSE(is_excused(Errc::no_quorum, "no answer within 10 ms"));
}

}  // namespace
}  // namespace quorumlock::sim
