// Each hold is reported once, and as lost if its release shows a loss.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/handover.h>
#include <quorumlock/observer.h>
#include <quorumlock/telemetry/prometheus.h>

#include "tests/support/service_fixture.h"
#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

class HoldReports : public ::testing::Test {
  protected:
    struct Seen final : Observer {
        void on_hold_end(const HoldEvent& event) override {
            ends += std::string(hold_end_name(event.end)) + (event.removed ? " early;" : ";");
            duration = event.duration;
        }
        void on_gauges(const Gauges& gauges) override { held = gauges.held; }
        std::string ends;
        Nanos duration{0};
        std::size_t held = 0;
    };

    HoldReports() { world.open(); }
    Lock hold() { return world.try_acquire("r", 30s).value(); }
    Lock broken() {
        Lock lock = hold();
        node().forget("r");
        return lock;
    }
    ScriptedNode& node() { return *world.nodes[0]; }
    void set_connected(bool is_connected) {
        node().mode = is_connected ? ScriptedNode::Mode::normal : ScriptedNode::Mode::fail;
        node().change(is_connected, /*settled_now=*/true);
    }
    /// The loop is busy during `call`, and for `time` after it.
    void on_busy_loop(Nanos time, const std::function<void()>& call) {
        world.runner->run_in_loop(env::new_task([&] {
            call();
            world.env.skip(time);
        }));
        world.env.run();
    }
    std::string ends() {
        world.env.run();
        return std::exchange(seen->ends, {});
    }

    const std::shared_ptr<Seen> seen = std::make_shared<Seen>();
    ServiceWorld world{1, {.observer = seen}, /*fences=*/false, /*repeats=*/true};
};

TEST_F(HoldReports, each_kind_of_release_reports_the_loss_that_it_finds) {
    EXPECT_TRUE(fails_with(Errc::not_held, world.after(0s, broken().release())));
    EXPECT_EQ(ends(), "lost early;");
    EXPECT_EQ(node().log, (std::vector<std::string>{"acquire", "release"}));
    EXPECT_TRUE(fails_with(Errc::not_held, world.after(0s, broken().release_after(5s))));
    EXPECT_EQ(ends(), "lost early;");
    Lock lock = broken();
    EXPECT_TRUE(fails_with(Errc::lost, world.after(0s, detail::end_block(lock))));
    EXPECT_EQ(ends(), "lost early;");
    (void)broken().release();
    EXPECT_EQ(ends(), "lost early;") << "the handle is gone before the reply";
}

TEST_F(HoldReports, a_loss_that_is_known_is_not_reported_again) {
    Lock lock = broken();
    EXPECT_FALSE(world.after(0s, lock.extend(30s)));
    EXPECT_FALSE(world.after(0s, lock.release()));
    lock = {};
    EXPECT_EQ(ends(), "lost early;");
}

TEST_F(HoldReports, a_second_release_and_a_stale_token_are_not_losses) {
    Lock lock = hold();
    (void)lock.release();
    EXPECT_TRUE(fails_with(Errc::not_held, world.after(0s, lock.release())));
    EXPECT_TRUE(fails_with(Errc::not_held, world.after(0s, lock.release())));
    EXPECT_FALSE(world.after(0s, world.locks->release("r", lock.token())));
    lock = {};
    EXPECT_EQ(ends(), "released;");
}

TEST_F(HoldReports, the_services_own_release_by_token_is_not_a_loss_but_its_break_is) {
    Lock lock = hold();
    EXPECT_TRUE(world.after(0s, world.locks->release("r", lock.token())));
    EXPECT_TRUE(fails_with(Errc::not_held, world.after(0s, lock.release())));
    EXPECT_EQ(ends(), "released;");
    lock = hold();
    EXPECT_TRUE(world.after(0s, world.locks->break_lock("r", lock.token(), "operator")));
    EXPECT_TRUE(fails_with(Errc::not_held, world.after(0s, lock.release())));
    EXPECT_EQ(ends(), "lost early;");
}

TEST_F(HoldReports, a_release_that_is_retried_in_an_outage_is_not_a_loss) {
    Lock lock = hold();
    world.env.advance(2s);
    set_connected(false);
    auto releasing = lock.release_after(10s);
    world.env.advance(1s);
    EXPECT_EQ(seen->held, 0U);
    node().forget("r");
    set_connected(true);
    EXPECT_TRUE(fails_with(Errc::not_held, world.after(1s, std::move(releasing))));
    EXPECT_EQ(ends(), "released;");
    EXPECT_EQ(seen->duration, 2s) << "the hold has ended with the call";
}

TEST_F(HoldReports, a_release_without_a_reply_is_reported_too) {
    Lock first = hold();
    Lock second = world.try_acquire("other", 30s).value();
    node().mode = ScriptedNode::Mode::hang;
    EXPECT_TRUE(fails_with(Errc::no_quorum, world.after(10s, first.release())));
    auto releasing = second.release();
    (void)world.locks->close();
    EXPECT_TRUE(fails_with(Errc::closed, world.after(10s, std::move(releasing))));
    EXPECT_EQ(ends(), "released;released;");
}

TEST_F(HoldReports, a_lock_that_expires_in_a_pause_is_lost_before_its_timer_fires) {
    for (const bool releases : {false, true}) {
        Lock lock = hold();
        world.env.skip(29900ms);  // The server still has the key.
        if (releases) (void)lock.release();
        lock = {};
        EXPECT_EQ(ends(), "lost;");
    }
}

TEST_F(HoldReports, a_lock_that_is_given_up_in_time_is_not_lost_on_a_busy_loop) {
    Lock lock = hold();
    on_busy_loop(40s, [&] { lock = {}; });
    EXPECT_EQ(ends(), "dropped;");
    EXPECT_LE(seen->duration, 30s);
    lock = hold();
    on_busy_loop(40s, [&] { (void)lock.release_after(5s); });
    EXPECT_EQ(ends(), "released;");
    lock = hold();
    on_busy_loop(40s, [&] { lock.detach(); });
    EXPECT_EQ(ends(), "detached;");
    lock = hold();
    on_busy_loop(40s, [&] { EXPECT_TRUE(hand_over(lock)); });
    EXPECT_EQ(ends(), "detached;");
    lock = hold();
    on_busy_loop(40s, [&] { (void)world.locks->close_now(); });
    EXPECT_EQ(ends(), "closed;");
}

TEST_F(HoldReports, a_release_and_a_block_that_end_in_time_succeed_on_a_busy_loop) {
    for (const bool is_block : {false, true}) {
        Lock lock = hold();
        std::optional<Operation<void>> ending;
        on_busy_loop(40s, [&] { ending = is_block ? detail::end_block(lock) : lock.release(); });
        EXPECT_TRUE(ending->get());
        EXPECT_EQ(ends(), "released;");
    }
}

TEST_F(HoldReports, a_busy_loop_does_not_hide_a_loss_that_the_release_can_still_see) {
    Lock lock = broken();
    on_busy_loop(20s, [&] { (void)lock.release(); });
    EXPECT_EQ(ends(), "lost early;");
    lock = broken();
    on_busy_loop(20s, [&] { (void)lock.release_after(5s); });
    EXPECT_EQ(ends(), "lost early;");
}

TEST_F(HoldReports, a_detach_or_a_close_does_not_hide_an_expiry) {
    Lock lock = hold();
    world.env.skip(29900ms);
    lock.detach();
    EXPECT_EQ(ends(), "lost;");
    world.env.advance(1s);
    lock = hold();
    world.env.skip(29900ms);
    (void)world.locks->close();
    EXPECT_EQ(ends(), "lost;");
}

TEST_F(HoldReports, a_release_by_token_ends_the_hold_whatever_follows) {
    for (const bool renews : {true, false}) {
        Lock lock =
            world.after(0s, world.locks->acquire("r", {.ttl = 30s, .renew = renews})).value();
        world.env.advance(2s);
        EXPECT_TRUE(world.after(0s, world.locks->release("r", lock.token())));
        world.env.advance(40s);
        lock = {};
        EXPECT_EQ(ends(), "released;");
        EXPECT_EQ(seen->duration, 2s);
        EXPECT_EQ(seen->held, 0U);
    }
}

TEST_F(HoldReports, a_release_by_token_counts_from_its_call) {
    Lock lock = hold();
    on_busy_loop(40s, [&] { (void)world.locks->release("r", lock.token()); });
    EXPECT_EQ(ends(), "released;");
    lock = hold();
    on_busy_loop(0s, [&] {
        (void)world.locks->release("r", lock.token());
        (void)lock.release();
    });
    EXPECT_EQ(ends(), "released;");
    lock = hold();
    world.env.skip(29900ms);
    (void)world.locks->release("r", lock.token());
    EXPECT_EQ(ends(), "lost;");
}

TEST_F(HoldReports, a_release_by_token_that_fails_hides_no_loss) {
    Lock lock = broken();
    EXPECT_FALSE(world.after(0s, world.locks->release("r", lock.token())));
    world.env.advance(40s);
    EXPECT_EQ(ends(), "lost early;");
    lock = hold();
    set_connected(false);
    EXPECT_FALSE(world.after(15s, world.locks->release("r", lock.token())));
    set_connected(true);
    EXPECT_TRUE(world.after(0s, lock.extend(30s)));
    world.env.advance(40s);
    EXPECT_EQ(ends(), "lost;");
}

TEST_F(HoldReports, a_hold_goes_on_after_a_release_by_token_without_a_quorum) {
    for (const bool expires : {true, false}) {
        Lock lock = hold();
        set_connected(false);
        EXPECT_TRUE(
            fails_with(Errc::no_quorum, world.after(15s, world.locks->release("r", lock.token()))));
        set_connected(true);
        EXPECT_TRUE(lock.held());
        node().forget("r");
        if (!expires) {
            EXPECT_TRUE(fails_with(Errc::lost, world.after(0s, lock.extend(30s))));
        }
        world.env.advance(40s);
        EXPECT_EQ(ends(), expires ? "lost;" : "lost early;");
    }
}

TEST_F(HoldReports, a_release_by_token_that_succeeds_at_a_retry_is_a_release) {
    const Lock lock = hold();
    set_connected(false);
    Operation<void> release = world.locks->release("r", lock.token());
    world.env.advance(100ms);
    set_connected(true);
    EXPECT_TRUE(world.after(40s, std::move(release)));
    EXPECT_EQ(ends(), "released;");
}

TEST(HoldReportsWithMetrics, count_each_loss_and_print_the_first) {
    using ::testing::HasSubstr;
    const auto metrics = std::make_shared<PrometheusMetrics>();
    ServiceWorld world(3, {.observer = metrics});
    world.open();
    for (int i = 0; i < 2; ++i) {
        Lock lock = world.try_acquire("r").value();
        world.scripted.forget("r");
        EXPECT_FALSE(world.after(0s, lock.release()));
    }
    EXPECT_THAT(metrics->text(), HasSubstr("holds_total{outcome=\"lost\"} 2\n"));
    EXPECT_THAT(world.env.warnings, ::testing::ElementsAre(HasSubstr("\"r\" was lost")));
}

}  // namespace
}  // namespace quorumlock::testing
