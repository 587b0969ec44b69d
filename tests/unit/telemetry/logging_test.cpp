// Events as lines of a log, with their levels and at a limited rate.
#include <quorumlock/telemetry/logging.h>

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

namespace quorumlock {
namespace {

using namespace std::chrono_literals;
using Lines = std::vector<std::string>;

class Logging : public ::testing::Test {
  protected:
    LoggingObserver observer(LogOptions options = {.least = LogLevel::debug}) {
        return LoggingObserver(
            [this](LogLevel level, std::string_view line) {
                lines_.push_back(std::string(log_level_name(level)) + ": " + std::string(line));
            },
            options);
    }
    template <class E>
    static E event(std::optional<Errc> error = std::nullopt, Nanos at = 100s) {
        E event;
        event.resource = "orders:42";
        event.at = Instant(at);
        event.duration = 1500us;
        event.error = error;
        return event;
    }

    Lines lines_;
};

TEST_F(Logging, says_what_happened_at_the_level_of_what_to_do) {
    auto log = observer();
    log.on_acquire(event<AcquireEvent>());
    auto refused = event<AcquireEvent>(Errc::contended);
    refused.cause = "held by host7";
    log.on_acquire(refused);
    log.on_acquire(event<AcquireEvent>(Errc::no_quorum));
    log.on_release(event<ReleaseEvent>(Errc::rejected_by_server));
    auto extend = event<ExtendEvent>(Errc::no_quorum);
    extend.renewal = true;
    log.on_extend(extend);
    EXPECT_EQ(lines_, (Lines{"debug: acquire orders:42: ok after 1.5 ms",
                             "debug: acquire orders:42: contended after 1.5 ms: held by host7",
                             "warning: acquire orders:42: no_quorum after 1.5 ms",
                             "error: release orders:42: rejected_by_server after 1.5 ms",
                             "warning: renewal orders:42: no_quorum after 1.5 ms"}));
}

TEST_F(Logging, warns_of_losses_and_of_runs_that_outlived_their_lease) {
    auto log = observer();
    auto hold = event<HoldEvent>(Errc::lost);
    hold.end = HoldEnd::lost;
    log.on_hold_end(hold);
    auto run = event<ExecuteEvent>();
    log.on_execute(run);
    run.ran = true;
    log.on_execute(run);
    run.held = true;
    log.on_execute(run);
    log.on_dropped(7);
    EXPECT_EQ(lines_, (Lines{"warning: hold orders:42: lost after 1.5 ms",
                             "debug: execute orders:42: contended after 1.5 ms",
                             "warning: execute orders:42: ran, and outlived its lock after 1.5 ms",
                             "debug: execute orders:42: ran after 1.5 ms",
                             "warning: 7 events were dropped: the observer is too slow"}));
}

TEST_F(Logging, a_single_reply_is_a_debug_line_even_if_it_has_failed) {
    auto answer = event<NodeAnswerEvent>();
    answer.node = "redis-1";
    answer.vote = NodeVote::unknown;
    answer.cause = "no reply in time";
    observer({.least = LogLevel::info}).on_node_answer(answer);
    observer().on_node_answer(answer);
    EXPECT_EQ(lines_,
              (Lines{"debug: node redis-1: acquire orders:42: outcome unknown after 1.5 ms: "
                     "no reply in time"}));
}

TEST_F(Logging, the_state_of_a_server_is_written_whatever_came_before) {
    auto log = observer({.lines_per_second = 1});
    log.on_acquire(event<AcquireEvent>(Errc::no_quorum));
    lines_.clear();
    auto lost = event<NodeStateEvent>(), back = event<NodeStateEvent>();
    lost.node = back.node = "redis-1";
    lost.cause = "connection refused";
    back.ready = true;
    log.on_node_state(lost);
    log.on_node_state(back);
    observer({.least = LogLevel::warning}).on_node_state(back);
    EXPECT_EQ(lines_, (Lines{"warning: redis-1 cannot vote: connection refused",
                             "info: redis-1 votes again after 1.5 ms"}));
}

TEST_F(Logging, writes_nothing_below_its_least_level) {
    auto log = observer({.least = LogLevel::error});
    log.on_acquire(event<AcquireEvent>(Errc::no_quorum));
    log.on_dropped(1);
    EXPECT_TRUE(lines_.empty());
}

TEST_F(Logging, is_bounded_in_each_second_and_says_what_it_held_back) {
    auto log = observer({.least = LogLevel::debug, .lines_per_second = 2});
    for (int i = 0; i < 5; ++i) log.on_acquire(event<AcquireEvent>(Errc::no_quorum, 100s));
    log.on_acquire(event<AcquireEvent>(Errc::no_quorum, 100s + 999ms));
    EXPECT_EQ(lines_.size(), 2U);
    log.on_acquire(event<AcquireEvent>(std::nullopt, 100s));  // each level has its own count
    EXPECT_EQ(lines_.size(), 3U);
    log.on_acquire(event<AcquireEvent>(Errc::no_quorum, 101s));
    ASSERT_EQ(lines_.size(), 4U);
    EXPECT_EQ(lines_[3],
              "warning: acquire orders:42: no_quorum after 1.5 ms (4 lines before this one were "
              "suppressed)");
}

TEST_F(Logging, a_lost_lock_is_written_whatever_came_before) {
    auto log = observer({.least = LogLevel::warning, .lines_per_second = 2});
    for (int i = 0; i < 5; ++i) log.on_acquire(event<AcquireEvent>(Errc::no_quorum));
    lines_.clear();
    auto hold = event<HoldEvent>(Errc::lost);
    hold.end = HoldEnd::lost;
    for (int i = 0; i < 3; ++i) log.on_hold_end(hold);
    EXPECT_EQ(lines_.size(), 3U);
    auto errors_only = observer({.least = LogLevel::error});
    errors_only.on_hold_end(hold);
    EXPECT_EQ(lines_.size(), 3U);
}

TEST_F(Logging, bytes_of_a_resource_cannot_break_a_line) {
    auto log = observer();
    auto acquire = event<AcquireEvent>();
    acquire.resource = std::string_view("a\nb\x7f\xff", 5);
    log.on_acquire(acquire);
    EXPECT_EQ(lines_, (Lines{"debug: acquire a\\x0ab\\x7f\\xff: ok after 1.5 ms"}));
}

}  // namespace
}  // namespace quorumlock
