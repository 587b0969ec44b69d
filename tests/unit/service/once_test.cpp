// A job that runs once in each period. Rules O1 to O6.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <unistd.h>

#include <deque>
#include <stdexcept>
#include <system_error>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/jobs.h>
#include <quorumlock/testing/conformance/support.h>
#include <quorumlock/testing/scripted_node.h>
#include <quorumlock/testing/virtual_time.h>

#include "lib/recipes/stored_run.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;
using Mode = ScriptedNode::Mode;

class OnceTest : public ::testing::Test {
  protected:
    Result<Once> once(bool succeeds = true) {
        return locks.once("job", 24h, [&, succeeds] {
            ++calls;
            return succeeds;
        });
    }
    /// Returns how many nodes have this record.
    int marked(const std::string& name = "job") {
        int count = 0;
        for (int i = 0; i < nodes.size(); ++i) count += nodes[i].marks.contains(name) ? 1 : 0;
        return count;
    }
    Operation<detail::JobTurn> begin(const OnceOptions& options = {}, Nanos period = 24h) {
        return detail::begin_job(locks, "job", period, options);
    }
    bool runs_with(const std::string& key) {
        return locks.once("job", 24h, [] {}, {.key = key}).value().ran;
    }
    /// Calls the job with a period of a minute, a minute from now.
    bool runs_next_minute(const OnceOptions& options = {}) {
        time.advance(1min);
        const bool ran = locks
                             .once(
                                 "job", 1min, [] {}, options)
                             .value()
                             .ran;
        time.run();
        return ran;
    }
    void set_clock_back(int node, Nanos by) {
        time.run();
        for (auto& [name, mark] : nodes[node].marks) mark.until += by;
    }
    JobHistory history() { return job_history(locks, "job").get().value(); }
    /// Sets the mode of a majority of the nodes.
    void set_most(Mode mode) { nodes[1].mode = nodes[2].mode = mode; }

    VirtualTime time;
    ScriptedNodes nodes{3};
    LockService locks = time.open({.nodes = nodes.factories()}).value();
    int calls = 0;
};

TEST_F(OnceTest, calls_the_function_once_in_a_period) {
    const auto first = once();
    time.advance(3h);
    const auto second = once();
    ASSERT_TRUE(first && second);
    EXPECT_EQ(calls, 1);
    EXPECT_TRUE(first->ran);
    EXPECT_FALSE(second->ran);
    EXPECT_THAT(second->run.by, HasSubstr("pid " + std::to_string(getpid())));
    EXPECT_EQ(second->run.started / 1ms, first->run.started / 1ms);
    EXPECT_LE(second->run.counts_for, 17h) << "20 h, so that a machine may be early the next day";
    EXPECT_TRUE(locks.once("another job", 24h, [] {})->ran);
    time.advance(17h);
    EXPECT_TRUE(once()->ran);
}

TEST_F(OnceTest, calls_it_again_after_a_failure) {
    EXPECT_EQ(once(false)->run.counts_for, 0s);
    EXPECT_THROW((void)locks.once("job", 24h, [] { throw std::runtime_error("x"); }),
                 std::runtime_error);
    EXPECT_TRUE(once()->ran);
}

TEST_F(OnceTest, one_node_that_knows_of_the_run_is_enough_and_the_others_are_marked) {
    ASSERT_TRUE(once());
    nodes[0].marks.clear();
    nodes[1].marks.clear();
    EXPECT_FALSE(once()->ran);
    time.run();
    EXPECT_EQ(marked(), 3);
    EXPECT_EQ(marked("job#quorumlock:success"), 3);
}

// A server whose clock was set back keeps a record for too long.
TEST(OnceRecord, that_has_ended_counts_as_none_and_hides_no_other) {
    VirtualTime time;
    ScriptedNodes nodes(3);
    ServiceOptions options;
    options.nodes = nodes.factories();
    options.node_timeout = 10s;
    LockService locks = time.open(options).value();
    const auto last_run = [&] {
        nodes[0].marks["job"] = {time.now() + 1s, "1 a"};
        auto asked = locks.last_run("job");
        time.skip(2s);  // before the answers arrive
        return asked.get();
    };
    EXPECT_EQ(last_run().value(), std::nullopt);
    ASSERT_TRUE(locks.record_run("job", {"b", 2s, 10h}).get());
    const auto run = last_run().value();
    ASSERT_TRUE(run);
    EXPECT_EQ(run->by, "b");
    nodes[1].next = nodes[2].next = {Mode::fail};
    EXPECT_TRUE(fails_with(Errc::no_quorum, last_run()));
}

TEST_F(OnceTest, does_not_run_while_less_than_a_majority_can_answer) {
    nodes[1].next = nodes[2].next = {Mode::normal, Mode::fail};
    const auto result = locks.once("job", 24h, [&] { ++calls; }, {.wait = 0s});
    ASSERT_TRUE(fails_with(Errc::no_quorum, result));
    EXPECT_THAT(result.error().message(), HasSubstr("only 1 of 3 nodes could say"));
    EXPECT_EQ(calls, 0);
}

TEST_F(OnceTest, says_that_a_run_was_not_recorded_by_a_majority) {
    const auto result = locks.once("job", 24h, [&] { set_most(Mode::fail); });
    ASSERT_TRUE(fails_with(Errc::no_quorum, result));
    EXPECT_THAT(result.error().message(), HasSubstr("only 1 of 3 nodes recorded it"));
}

TEST_F(OnceTest, does_not_run_if_the_lease_ended_before_the_job_began) {
    ScriptedNodes dead(1);
    dead.set_all(Mode::hang);
    ServiceOptions options;
    options.nodes = dead.factories();
    options.node_timeout = 100ms;
    LockService alarm = time.open(options).value();
    for (int i = 0; i < nodes.size(); ++i) nodes[i].next = {Mode::normal, Mode::hang};
    alarm.try_acquire("x").then([&](auto) {
        for (int i = 0; i < nodes.size(); ++i) nodes[i].wake();
    });
    const auto result =
        locks.once("job", 24h, [&] { ++calls; }, {.ttl = 50ms, .wait = 0s, .renew = false});
    EXPECT_TRUE(fails_with(Errc::expired, result));
    EXPECT_EQ(calls, 0);
}

TEST_F(OnceTest, reports_that_the_lock_was_lost_while_the_job_ran) {
    const auto result = locks.once("job", 24h, [&] { time.skip(1min); });
    EXPECT_TRUE(fails_with(Errc::lost, result));
    EXPECT_FALSE(once()->ran) << "it ran all the same";
}

TEST_F(OnceTest, a_run_that_counts_for_longer_is_not_replaced_by_a_shorter_one) {
    ASSERT_TRUE(locks.record_run("job", {"a", 1s, 10h}).get());
    ASSERT_TRUE(locks.record_run("job", {"b", 2s, 5h}).get());
    const auto run = locks.last_run("job").get();
    ASSERT_TRUE(run && *run);
    EXPECT_EQ((*run)->by, "a");
    EXPECT_EQ((*run)->started, 1s);
}

TEST_F(OnceTest, a_standby_skips_however_long_the_run_took) {
    auto first = begin({}, 1min).get().value();
    auto standby = begin({}, 1min);
    time.advance(3min);
    EXPECT_GT(first.end({.succeeded = true}).get()->run.counts_for, 0s) << "0 is for a failure";
    EXPECT_FALSE(standby.get()->must_run());
    EXPECT_TRUE(begin({}, 1min).get()->must_run());
}

TEST_F(OnceTest, a_takeover_does_not_skip_the_next_period) {
    auto first = begin({}, 1min).get().value();
    auto standby = begin({}, 1min);
    time.advance(40s);
    ASSERT_TRUE(first.end({}).get());
    ASSERT_TRUE(standby.get()->end({.succeeded = true}).get());
    time.advance(9s);
    EXPECT_FALSE(begin({}, 1min).get()->must_run());
    time.advance(2s);
    EXPECT_TRUE(begin({}, 1min).get()->must_run());
}

TEST_F(OnceTest, last_run_does_not_report_a_run_that_was_too_slow_to_count) {
    ASSERT_TRUE(locks.once("job", 1h, [&] { time.advance(55min); }));
    EXPECT_FALSE(locks.last_run("job").get().value());
    EXPECT_TRUE(begin({}, 1h).get()->must_run());
}

TEST_F(OnceTest, a_run_from_record_run_counts_and_joins_the_history) {
    ASSERT_TRUE(locks.record_run("job", {"old", 1s, 20h}).get());
    EXPECT_EQ(history().last_success.value().by, "old");
    EXPECT_EQ(once()->run.by, "old");
    EXPECT_FALSE(once()->ran);
    time.advance(21h);
    ASSERT_EQ(history().runs.size(), 1U);
    EXPECT_EQ(history().last_success.value().by, "old");
    EXPECT_TRUE(once()->ran);
}

TEST_F(OnceTest, repeats_the_record_and_the_read_after_an_outage) {
    nodes[1].next = nodes[2].next = {Mode::normal, Mode::fail};
    auto turn = begin().get().value();
    set_most(Mode::fail);
    auto ended = turn.end({.succeeded = true});
    time.advance(10s);
    set_most(Mode::normal);
    EXPECT_TRUE(is_ok(ended.get()));
    EXPECT_EQ(marked(), 3);
}

TEST_F(OnceTest, repeats_the_record_of_the_start_after_an_outage) {
    nodes[1].next = nodes[2].next = std::deque(4, Mode::normal);  // The lock, and three reads.
    set_most(Mode::fail);
    const auto turn = begin().get().value();
    time.advance(2s);
    EXPECT_EQ(marked("job#quorumlock:last"), 1);
    set_most(Mode::normal);
    time.advance(200ms);
    EXPECT_EQ(marked("job#quorumlock:last"), 3);
}

TEST_F(OnceTest, gives_up_at_once_if_the_servers_forbid_the_records) {
    nodes[1].cause = nodes[2].cause = {CauseClass::rejected, "NOPERM"};
    nodes[1].next = nodes[2].next = {Mode::normal, Mode::fail};
    EXPECT_TRUE(fails_with(Errc::no_quorum, once()));
}

TEST_F(OnceTest, a_standby_bears_every_short_outage_but_not_two_minutes) {
    nodes.set_all(Mode::refuse);
    auto standby = begin();
    for (int i = 0; i < 6; ++i) {  // Most slices of its wait end in an outage.
        nodes.set_all(Mode::fail);
        time.advance(50s);
        nodes.set_all(Mode::refuse);
        time.advance(11s);
    }
    EXPECT_FALSE(standby.done());
    nodes.set_all(Mode::fail);
    const Instant outage = time.now();
    EXPECT_TRUE(fails_with(Errc::no_quorum, standby.get()));
    EXPECT_GE(time.now() - outage, 2min - 1s);
    EXPECT_LE(time.now() - outage, 3min + 1s);
}

TEST_F(OnceTest, options_leave_renewal_and_waiting_on) {
    const auto long_job = [&](Lock& lock) {
        time.advance(1min);
        return lock.held();
    };
    locks.acquire("a", {.ttl = 5s}).get()->detach();
    EXPECT_GT(locks.once("a", 24h, long_job, {.ttl = 1s})->run.counts_for, 0s);
    locks.acquire("b", {.ttl = 5s}).get()->detach();
    EXPECT_GT(locks.once("b", 24h, long_job, AcquireOptions{.ttl = 1s})->run.counts_for, 0s);
    locks.acquire("c", {.ttl = 5s}).get()->detach();
    EXPECT_TRUE(fails_with(Errc::contended, locks.once("c", 24h, long_job, {.wait = 0s})));
}

TEST_F(OnceTest, an_error_code_is_a_failure_and_none_is_a_success) {
    const auto run = [&](auto value) {
        return locks.once("job", 24h, [=] { return value; }).value();
    };
    EXPECT_EQ(run(std::make_error_code(std::errc::io_error)).run.counts_for, 0s);
    EXPECT_EQ(run(std::errc::io_error).run.counts_for, 0s);
    EXPECT_TRUE(run(std::error_code()).ran);
    EXPECT_FALSE(once()->ran);
    static_assert(detail::AmbiguousValue<int> && !detail::AmbiguousValue<bool>);
}

TEST_F(OnceTest, runs_once_for_each_key_while_the_key_is_remembered) {
    const std::string long_key(255, '}');
    for (int i = 0; i < 50; ++i) EXPECT_TRUE(runs_with("payment " + std::to_string(i)));
    EXPECT_TRUE(runs_with(long_key + "a"));
    EXPECT_TRUE(runs_with(long_key + "b"));
    for (const auto& [name, mark] : nodes[0].marks) EXPECT_LE(mark.text.size(), 280U) << name;
    EXPECT_TRUE(once()->ran) << "a run with a key does not count for a caller without";
    time.advance(23h);
    EXPECT_FALSE(runs_with("payment 0"));
    EXPECT_FALSE(runs_with(long_key + "a"));
    time.advance(1h + 1s);
    EXPECT_TRUE(runs_with("payment 0"));
    EXPECT_EQ(history().runs.front().key, "payment 0");
}

TEST_F(OnceTest, a_key_that_is_done_does_not_wait_for_the_lock) {
    ASSERT_TRUE(runs_with("a"));
    const auto other = begin({.key = "b"}).get();
    EXPECT_FALSE(begin({.wait = 0s, .key = "a"}).get()->must_run());
}

TEST_F(OnceTest, keeps_the_last_runs_in_bounded_space_and_well_past_the_period) {
    ASSERT_TRUE(once());
    for (int code = 1; code <= 30; ++code) {
        auto turn = begin({.again = true}).get().value();
        time.advance(1s);
        ASSERT_TRUE(turn.end({.exit_code = code}).get());
    }
    EXPECT_EQ(nodes[0].marks.size(), JobHistory::kMaxRuns + 4);
    time.advance(27h);
    EXPECT_FALSE(history().overdue());
    time.advance(8 * 24h);
    const JobHistory seen = history();
    ASSERT_EQ(seen.runs.size(), JobHistory::kMaxRuns);
    EXPECT_EQ(seen.runs.front().exit_code, 30);
    EXPECT_EQ(seen.runs.back().exit_code, 19);
    EXPECT_EQ(seen.last_failure.value().duration, 1s);
    EXPECT_EQ(seen.last_success.value().age / 1h, 27 + 8 * 24);
    EXPECT_TRUE(seen.overdue() && seen.failing());
    time.advance(2 * 24h);
    EXPECT_TRUE(history().runs.empty());
}

TEST_F(OnceTest, a_run_that_lost_its_lock_is_abandoned_and_replaces_no_later_run) {
    auto paused = begin({.renew = false}).get().value();
    EXPECT_EQ(history().runs.at(0).outcome, RunOutcome::running);
    time.advance(21h);
    EXPECT_EQ(history().runs.at(0).outcome, RunOutcome::abandoned);
    ASSERT_TRUE(begin().get()->end({.succeeded = true, .exit_code = 0}).get());
    EXPECT_EQ(history().last_failure.value().outcome, RunOutcome::abandoned);
    time.advance(1h);
    EXPECT_TRUE(fails_with(Errc::lost, paused.end({.succeeded = true}).get()));
    EXPECT_THAT(nodes[0].marks["job#quorumlock:success"].text, HasSubstr("succeeded 0"));
}

TEST_F(OnceTest, a_server_whose_clock_was_set_back_does_not_decide) {
    ASSERT_TRUE(once());
    set_clock_back(0, 10h);
    time.advance(21h);
    EXPECT_TRUE(once()->ran);
    time.run();
    EXPECT_EQ(nodes[0].marks["job#quorumlock:success"].text,
              nodes[1].marks["job#quorumlock:success"].text);
}

TEST_F(OnceTest, a_shorter_period_applies_from_an_extra_run) {
    ASSERT_TRUE(once());
    EXPECT_FALSE(runs_next_minute());
    ASSERT_TRUE(runs_next_minute({.again = true}));
    EXPECT_FALSE(once()->ran);
    EXPECT_TRUE(runs_next_minute());
    EXPECT_EQ(history().runs.at(2).counts_for, 0s);
    for (int i = 0; i < 15; ++i) EXPECT_TRUE(runs_next_minute()) << i;
}

TEST_F(OnceTest, a_majority_replaces_the_run_of_a_key_although_no_clock_agrees) {
    ASSERT_TRUE(runs_next_minute({.key = "k"}));
    auto earlier = nodes[0].marks["job#quorumlock:key=k"];
    detail::StoredRun run = detail::stored_run_in(earlier).value_or(detail::StoredRun{});
    run.started += 1h;
    earlier = detail::mark_of(run, earlier.until);
    time.advance(1s);
    ASSERT_TRUE(runs_next_minute({.key = "k"}));
    nodes[0].marks["job#quorumlock:key=k"] = earlier;
    set_clock_back(0, 1h);
    time.advance(1s);
    EXPECT_TRUE(runs_next_minute({.key = "k"}));
}

TEST_F(OnceTest, a_lost_run_of_a_key_with_a_larger_number_replaces_no_run) {
    ASSERT_TRUE(runs_next_minute());
    const auto snapshot = nodes[0].marks;
    ASSERT_TRUE(runs_next_minute() && runs_next_minute({.key = "k"}));
    nodes[0].mode = Mode::fail;
    nodes[1].marks = nodes[2].marks = snapshot;
    time.advance(1min);
    ASSERT_TRUE(runs_with("k"));
    nodes[0].mode = Mode::normal;
    nodes[1].marks.erase("job#quorumlock:key=k");
    for (int i = 0; i < 2; ++i) EXPECT_FALSE(runs_next_minute({.key = "k"}));
}

TEST_F(OnceTest, the_history_shows_only_the_last_run_of_a_key_as_counting) {
    ASSERT_TRUE(runs_with("k") && runs_with("other"));
    OnceOptions extra{.key = "k"};
    extra.again = true;
    ASSERT_TRUE(runs_next_minute(extra));
    EXPECT_GT(history().runs.at(1).counts_for, 0s);
    EXPECT_EQ(history().runs.at(2).counts_for, 0s);
}

TEST_F(OnceTest, an_extra_run_replaces_a_plain_record_whose_clock_is_ahead) {
    ASSERT_TRUE(locks.record_run("job", {"old", 90 * 365 * 24h, 20h}).get());
    ASSERT_TRUE(runs_next_minute({.again = true}));
    EXPECT_TRUE(locks.last_run("job").get().value());
    EXPECT_TRUE(runs_next_minute());
}

TEST_F(OnceTest, a_plain_record_whose_clock_is_behind_counts) {
    const Nanos first = locks.once("job", 1min, [] {}).value().run.started;
    ASSERT_TRUE(locks.record_run("job", {"old", first - 1h, 90s}).get());
    EXPECT_FALSE(runs_next_minute());
    for (int i = 0; i < 15; ++i) ASSERT_TRUE(runs_next_minute());
    ASSERT_TRUE(locks.record_run("job", {"no clock", 0s, 90s}).get());
    EXPECT_FALSE(runs_next_minute());
}

TEST_F(OnceTest, only_a_run_that_counts_for_the_same_callers_replaces_another) {
    ASSERT_TRUE(once());
    ASSERT_TRUE(begin({.again = true}, 1min).get()->end({}).get());
    ASSERT_TRUE(runs_next_minute({.key = "k"}));
    EXPECT_FALSE(runs_next_minute());
}

TEST_F(OnceTest, a_run_stays_replaced_after_later_failures) {
    ASSERT_TRUE(once());
    ASSERT_TRUE(begin({.again = true}, 1min).get()->end({.counts_anyway = true}).get());
    ASSERT_TRUE(begin({.again = true}, 1min).get()->end({}).get());
    EXPECT_TRUE(runs_next_minute());
}

TEST_F(OnceTest, a_server_that_was_suspended_skips_no_run) {
    for (const int missed : {1, 15}) {
        ASSERT_TRUE(runs_next_minute());
        const auto suspended = nodes[0].marks;
        for (int i = 0; i < missed; ++i) ASSERT_TRUE(runs_next_minute());
        nodes[0].marks = suspended;
        set_clock_back(0, 1h);
        if (missed > 1) {  // On Redis, a read replaces all its records, except the plain one.
            std::erase_if(nodes[0].marks, [](const auto& each) { return each.first != "job"; });
        }
        EXPECT_TRUE(runs_next_minute()) << missed;
        EXPECT_LT(nodes[1].marks["job"].until, time.now() + 1min) << "the wrong expiry has spread";
    }
}

TEST_F(OnceTest, a_larger_number_from_before_a_loss_of_data_replaces_no_run) {
    ASSERT_TRUE(runs_next_minute());
    auto earlier = nodes[0].marks["job#quorumlock:success"];
    // Its runner's clock was far ahead.
    detail::StoredRun run = detail::stored_run_in(earlier).value_or(detail::StoredRun{});
    run.number += 1'000'000;
    run.started += 1h;
    earlier = detail::mark_of(run, earlier.until);
    time.advance(1min);
    ASSERT_TRUE(once()->ran);
    time.run();
    nodes[0].marks["job#quorumlock:success"] = earlier;
    EXPECT_FALSE(runs_next_minute());
}

TEST_F(OnceTest, a_larger_number_that_a_snapshot_has_lost_replaces_no_run) {
    ASSERT_TRUE(runs_next_minute());
    const auto snapshot = nodes[0].marks;
    ASSERT_TRUE(runs_next_minute() && runs_next_minute());
    nodes[0].mode = Mode::fail;
    nodes[1].marks = nodes[2].marks = snapshot;
    time.advance(1min);
    ASSERT_TRUE(once()->ran);
    nodes[0].mode = Mode::normal;
    EXPECT_FALSE(runs_next_minute());
}

TEST_F(OnceTest, a_wrong_clock_does_not_decide_after_its_server_has_missed_a_failure) {
    ASSERT_TRUE(runs_next_minute());
    const auto suspended = nodes[0].marks;
    ASSERT_TRUE(begin({.again = true}).get()->end({}).get());
    time.run();
    nodes[0].marks = suspended;
    set_clock_back(0, 1h);
    EXPECT_TRUE(runs_next_minute());
}

TEST_F(OnceTest, the_machines_clocks_decide_between_two_servers) {
    nodes[2].mode = Mode::fail;
    ASSERT_TRUE(runs_next_minute());
    set_clock_back(0, 1h);
    EXPECT_TRUE(runs_next_minute());
    set_clock_back(0, -1h);
    EXPECT_FALSE(once()->ran);
}

TEST_F(OnceTest, waits_for_a_majority_before_it_skips) {
    ASSERT_TRUE(runs_next_minute());
    nodes[1].next = nodes[2].next = {Mode::normal, Mode::fail};
    EXPECT_FALSE(begin({.wait = 0s}).get().value().must_run()) << "unless it cannot wait";
    set_clock_back(0, 1h);
    nodes[1].next = nodes[2].next = {Mode::normal, Mode::fail, Mode::fail, Mode::fail};
    EXPECT_TRUE(runs_next_minute());
}

TEST_F(OnceTest, skips_by_a_minority_if_no_majority_returns) {
    ASSERT_TRUE(runs_next_minute());
    set_most(Mode::fail);
    nodes[1].next = nodes[2].next = {Mode::normal};
    EXPECT_FALSE(begin({.wait = 5s}).get().value().must_run());
}

TEST_F(OnceTest, restores_a_record_by_its_name) {
    ASSERT_TRUE(runs_with("k"));
    const std::string name = "job#quorumlock:key=k";
    EXPECT_EQ(detail::job_of_record(name), "job");
    nodes[0].marks.clear();
    nodes[0].next = {Mode::normal, Mode::fail};
    EXPECT_TRUE(fails_with(Errc::no_quorum, detail::restore_record(locks, name).get()));
    EXPECT_TRUE(is_ok(detail::restore_record(locks, name).get()));
    EXPECT_EQ(marked(name), 3);
}

TEST_F(OnceTest, a_dropped_standby_stops_and_a_dropped_turn_fails) {
    std::optional first(begin().get());
    (void)begin();
    first.reset();
    time.advance(1s);
    ASSERT_EQ(history().runs.size(), 1U);
    EXPECT_EQ(history().runs[0].outcome, RunOutcome::failed);
    EXPECT_EQ(locks.stats().leases + locks.stats().operations, 0U);
}

TEST_F(OnceTest, refuses_what_cannot_be) {
    EXPECT_EQ(locks.once("job", 0s, [] {}).error().code(), Errc::invalid_argument);
    EXPECT_TRUE(fails_with(Errc::invalid_argument, begin({.key = std::string(257, 'k')}).get()));
    EXPECT_TRUE(fails_with(Errc::invalid_argument, begin({.wait = -2s}).get()));
    EXPECT_TRUE(fails_with(Errc::invalid_argument, begin({.shared = true}).get()));
    EXPECT_EQ(locks.record_run("job", {"", 0s, 1h}).get().error().code(), Errc::invalid_argument);
    EXPECT_EQ(locks.record_run("job", {"a", 0s, 0s}).get().error().code(), Errc::invalid_argument);
    EXPECT_EQ(locks.acquire("quorumlock:done:x").get().error().code(), Errc::invalid_argument);
}

}  // namespace
}  // namespace quorumlock::testing
