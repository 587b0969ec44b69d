// What the metrics show of a service in which no call ends.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/election.h>
#include <quorumlock/telemetry/prometheus.h>

#include "tests/support/metric_value.h"
#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

class LiveGauges : public ::testing::Test {
  protected:
    LiveGauges() : world_(3, {.observer = metrics_, .prefix = "app:"}), locks_(world_.open()) {}

    double value(const std::string& series) {
        world_.env.run();
        return metric_value(*metrics_, series);
    }
    double leader() { return value("leader{name=\"e\"}"); }

    const std::shared_ptr<PrometheusMetrics> metrics_ = std::make_shared<PrometheusMetrics>();
    ServiceWorld world_;
    LockService& locks_;
};

TEST_F(LiveGauges, an_idle_service_shows_that_it_has_lost_its_quorum) {
    EXPECT_EQ(value("nodes"), 3);
    EXPECT_EQ(value("quorum"), 2);
    EXPECT_EQ(value("nodes_ready"), 3);
    world_.nodes[0]->change(false, true);
    world_.nodes[1]->change(false, true);
    EXPECT_EQ(value("nodes_ready"), 1);
    world_.nodes[1]->change(true, true);
    EXPECT_EQ(value("nodes_ready"), 2);
}

TEST_F(LiveGauges, full_servers_are_not_ready_for_as_long_as_they_refuse_a_waiter) {
    for (ScriptedNode* node : {world_.nodes[0], world_.nodes[1]}) {
        node->mode = ScriptedNode::Mode::fail;
        node->cause = {CauseClass::no_space, "OOM"};
    }
    auto waiter = locks_.acquire("r", {.wait = 5min});
    for (int i = 0; i < 150; ++i) {
        world_.env.advance(2s);
        ASSERT_EQ(value("nodes_ready"), 1) << i;
    }
    EXPECT_FALSE(world_.after(32s, std::move(waiter)));
    EXPECT_EQ(value("nodes_ready"), 3) << "an idle service cannot know better";
}

TEST_F(LiveGauges, the_oldest_wait_grows_and_passes_to_the_next_waiter) {
    world_.set_all(ScriptedNode::Mode::refuse);
    auto first = locks_.acquire("a", {.wait = 100s});
    world_.env.advance(40s);
    auto second = locks_.acquire("b", {.wait = 100s});
    world_.env.advance(50s);
    EXPECT_EQ(value("oldest_wait_seconds"), 90);
    EXPECT_FALSE(world_.after(10s, std::move(first)));
    EXPECT_EQ(value("oldest_wait_seconds"), 60);
    EXPECT_FALSE(world_.after(40s, std::move(second)));
    EXPECT_EQ(value("oldest_wait_seconds"), 0);
}

TEST_F(LiveGauges, frequent_calls_do_not_hide_a_waiter) {
    world_.set_all(ScriptedNode::Mode::refuse);
    auto waiter = locks_.acquire("a", {.wait = 6s});
    for (int i = 0; i < 50; ++i) EXPECT_FALSE(world_.after(100ms, locks_.try_acquire("b")));
    EXPECT_EQ(value("oldest_wait_seconds"), 5);
    EXPECT_EQ(value("waits_total{outcome=\"contended\"}"), 0) << "a try is not a wait";
    EXPECT_FALSE(world_.after(1s, std::move(waiter)));
    EXPECT_EQ(value("waits_total{outcome=\"contended\"}"), 1);
}

TEST_F(LiveGauges, standbys_are_not_stuck_waiters) {
    const auto term = world_.try_acquire("e", 60s), run = world_.try_acquire("job", 60s);
    ASSERT_TRUE(term && run);
    const Election election(locks_, "e", {});
    auto job = detail::begin_job(locks_, "job", 1h, {.wait = 40s}, {});
    world_.env.advance(30s);
    EXPECT_EQ(value("waiting"), 2);
    EXPECT_EQ(value("oldest_wait_seconds"), 0);
    EXPECT_FALSE(world_.after(40s, std::move(job)));
    EXPECT_TRUE(election.leads());
    EXPECT_EQ(value("waits_total{outcome=\"contended\"}"), 0);
    EXPECT_EQ(value("wait_seconds_sum"), 0);
}

TEST_F(LiveGauges, leadership_follows_the_terms) {
    world_.set_all(ScriptedNode::Mode::refuse);
    Election election(locks_, "e", {});
    EXPECT_EQ(leader(), 0);
    world_.set_all(ScriptedNode::Mode::normal);
    world_.env.advance(1min);
    EXPECT_EQ(leader(), 1);
    world_.set_all(ScriptedNode::Mode::fail);
    world_.env.advance(1min);
    EXPECT_EQ(leader(), 0);
    election.resign();
    EXPECT_EQ(leader(), kNoSeries);
}

TEST_F(LiveGauges, other_candidates_of_the_process_do_not_hide_its_leader) {
    Election first(locks_, "e", {});
    EXPECT_EQ(leader(), 1);
    Election second(locks_, "e", {}), third(locks_, "e", {});
    EXPECT_EQ(leader(), 1);
    third.resign();
    EXPECT_EQ(leader(), 1);
    first.resign();
    world_.env.advance(1s);
    EXPECT_EQ(leader(), 1);
    second.resign();
    EXPECT_EQ(leader(), kNoSeries);
    EXPECT_TRUE(world_.try_acquire("e"));
    EXPECT_EQ(leader(), kNoSeries) << "a plain lock is not a term";
}

TEST_F(LiveGauges, an_election_that_has_failed_stays_visible) {
    world_.set_all(ScriptedNode::Mode::fail);
    for (ScriptedNode* node : world_.nodes) node->cause = {CauseClass::rejected, "WRONGPASS"};
    bool ended = false;
    const Election election(locks_, "e", {.on_end = [&](const Error&) { ended = true; }});
    world_.env.advance(1min);
    EXPECT_TRUE(ended);
    EXPECT_EQ(leader(), 0);
}

}  // namespace
}  // namespace quorumlock::testing
