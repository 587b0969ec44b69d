// A server's loss and its return are one event each, with or without calls.
#include <gmock/gmock.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/observer.h>
#include <quorumlock/telemetry/logging.h>

#include "tests/support/handshake_world.h"
#include "tests/unit/service/redis_service_fixture.h"

namespace quorumlock::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::StartsWith;

/// The lines of a LoggingObserver with its defaults.
struct DefaultLog {
    std::vector<std::string> take() { return std::exchange(*lines, {}); }

    const std::shared_ptr<std::vector<std::string>> lines =
        std::make_shared<std::vector<std::string>>();
    const std::shared_ptr<Observer> observer = std::make_shared<LoggingObserver>(
        [to = lines](LogLevel, std::string_view line) { to->emplace_back(line); });
};

class NodeStates : public ::testing::Test {
  protected:
    static constexpr const char* kLost = "node2 cannot vote: connection refused";

    NodeStates() {
        world_.open({.observer = log_.observer});
        world_.meet(0);
        world_.meet(1);
    }
    ScriptedNode& third() { return world_.scripted[2]; }
    void stop() {
        third().mode = ScriptedNode::Mode::fail;
        third().change(/*ready_now=*/false, /*settled_now=*/true);
    }
    void start() {
        third().mode = ScriptedNode::Mode::normal;
        world_.meet(2);
    }
    void refuse(CauseClass kind, const char* text) {
        third().mode = ScriptedNode::Mode::fail;
        third().cause = {kind, text};
    }
    Lock hold(const char* name = "r") {
        auto call = world_.locks->acquire(name, {.ttl = 3s, .renew = true});
        world_.env.advance(200ms);
        return call.get().value();
    }
    void lock_and_release() {
        auto release = hold("other").release();
        world_.env.run();
        EXPECT_TRUE(release.get());
    }
    std::vector<std::string> after(Nanos time) {
        world_.env.run();
        world_.env.advance(time);
        return log_.take();
    }

    DefaultLog log_;
    HandshakeWorld world_;
};

TEST_F(NodeStates, an_idle_service_reports_the_loss_and_the_return) {
    start();
    EXPECT_THAT(after(1min), IsEmpty());
    stop();
    EXPECT_THAT(after(1s), ElementsAre(kLost));
    EXPECT_THAT(after(9s), IsEmpty());
    start();
    EXPECT_THAT(after(1h), ElementsAre(StartsWith("node2 votes again after 10")));
}

TEST_F(NodeStates, calls_report_the_loss_at_once_and_only_once) {
    start();
    stop();
    lock_and_release();
    EXPECT_THAT(after(0s), ElementsAre(kLost));
    for (int i = 0; i < 1'000; ++i) lock_and_release();
    EXPECT_THAT(after(0s), IsEmpty());
}

TEST_F(NodeStates, a_reconnect_that_costs_no_vote_is_not_reported) {
    start();
    stop();
    EXPECT_THAT(after(900ms), IsEmpty());
    start();
    EXPECT_THAT(after(1h), IsEmpty());
}

TEST_F(NodeStates, a_server_that_is_down_at_the_start_is_reported) {
    stop();
    EXPECT_THAT(after(1s), ElementsAre(kLost));
}

TEST_F(NodeStates, a_server_that_connects_last_is_not_lost) {
    third().mode = ScriptedNode::Mode::fail;
    lock_and_release();
    EXPECT_THAT(after(1500ms), IsEmpty());
    start();
    EXPECT_THAT(after(1h), IsEmpty());
}

TEST_F(NodeStates, a_first_attempt_that_never_ends_is_reported) {
    EXPECT_THAT(after(10s), ElementsAre(kLost));
}

TEST_F(NodeStates, a_flapping_server_is_reported_once_a_minute_and_ends_with_its_true_state) {
    start();
    std::vector<std::string> lines;
    for (int i = 0; i < 22; ++i) {
        stop();
        lines.append_range(after(2s));
        start();
        lines.append_range(after(2s));
    }
    const auto back = StartsWith("node2 votes again");
    EXPECT_THAT(lines, ElementsAre(kLost, back, kLost, back));
    stop();
    EXPECT_THAT(after(1min), ElementsAre(kLost));
}

TEST_F(NodeStates, a_long_loss_is_reported_even_just_after_a_short_one) {
    start();
    stop();
    EXPECT_THAT(after(2s), ElementsAre(kLost));
    start();
    (void)after(2s);
    stop();
    EXPECT_THAT(after(6s), ElementsAre(kLost));
}

TEST_F(NodeStates, a_restarted_server_is_back_when_its_quarantine_ends) {
    start();
    stop();
    EXPECT_THAT(after(5s), ElementsAre(kLost));
    world_.servers[2] = {.run_id = "new", .started = world_.env.now(), .restarted = true};
    start();
    lock_and_release();
    EXPECT_THAT(after(55s), IsEmpty());
    EXPECT_THAT(after(10s), ElementsAre(StartsWith("node2 votes again")));
}

TEST_F(NodeStates, a_full_server_is_back_only_when_it_accepts_an_acquire) {
    start();
    const Lock renewed = hold();
    refuse(CauseClass::no_space, "OOM");
    lock_and_release();
    EXPECT_THAT(after(0s), ElementsAre("node2 cannot vote: OOM"));
    third().mode = ScriptedNode::Mode::normal;
    EXPECT_THAT(after(5min), IsEmpty()) << "a full server extends a lock too";
    lock_and_release();
    EXPECT_THAT(after(0s), ElementsAre(StartsWith("node2 votes again")));
}

TEST_F(NodeStates, renewals_show_a_refusal_and_its_end) {
    start();
    const Lock renewed = hold();
    refuse(CauseClass::no_space, "NOREPLICAS");
    EXPECT_THAT(after(1s), ElementsAre("node2 cannot vote: NOREPLICAS"));
    third().mode = ScriptedNode::Mode::normal;
    EXPECT_THAT(after(1min), ElementsAre(StartsWith("node2 votes again")));
}

TEST_F(NodeStates, a_new_connection_ends_a_refusal) {
    start();
    refuse(CauseClass::not_primary, "READONLY");
    lock_and_release();
    EXPECT_THAT(after(0s), ElementsAre("node2 cannot vote: READONLY"));
    start();
    EXPECT_THAT(after(0s), ElementsAre(StartsWith("node2 votes again")));
}

TEST_F(NodeStates, a_close_reports_nothing) {
    start();
    const Lock lock = hold();
    stop();
    auto closing = world_.locks->close_now();
    EXPECT_THAT(after(1min), IsEmpty());
    EXPECT_TRUE(closing.get());
}

using RedisStates = RedisServiceTest;

/// The node gives up its silent connection after a while, and counts as ready during the reconnect.
TEST_F(RedisStates, a_frozen_server_is_back_only_when_it_replies) {
    DefaultLog log;
    open({.observer = log.observer});
    log.take();
    env.on_sent = [](FakeConnection&) {};
    env.advance(20s);
    EXPECT_THAT(log.take(), ElementsAre(StartsWith("10.0.0.1:6379 cannot vote: no answer for")));
    env.advance(5min);
    EXPECT_THAT(log.take(), IsEmpty());
    resume_server();
    env.advance(1min);
    EXPECT_THAT(log.take(), ElementsAre(StartsWith("10.0.0.1:6379 votes again")));
}

}  // namespace
}  // namespace quorumlock::testing
