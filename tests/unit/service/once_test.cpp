// A job that runs at most once in a period. Rules O1 to O3.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <unistd.h>

#include <stdexcept>

#include <quorumlock/testing/conformance/support.h>
#include <quorumlock/testing/scripted_node.h>
#include <quorumlock/testing/virtual_time.h>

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
    int marked() {
        int count = 0;
        for (int i = 0; i < nodes.size(); ++i) count += static_cast<int>(nodes[i].marks.size());
        return count;
    }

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
    // The acquire succeeds, and the request for the mark hangs.
    nodes[0].next = {Mode::normal, Mode::hang};
    EXPECT_FALSE(once()->ran);
    time.run();
    EXPECT_EQ(marked(), 3);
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
    const auto result = once();
    ASSERT_TRUE(fails_with(Errc::no_quorum, result));
    EXPECT_THAT(result.error().message(), HasSubstr("only 1 of 3 nodes could say"));
    EXPECT_EQ(calls, 0);
}

TEST_F(OnceTest, says_that_a_run_was_not_recorded_by_a_majority) {
    const auto result =
        locks.once("job", 24h, [&] { nodes[1].next = nodes[2].next = {Mode::fail}; });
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
    const auto result = locks.once("job", 24h, [&] { ++calls; }, {.ttl = 50ms});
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

TEST_F(OnceTest, refuses_what_cannot_be) {
    EXPECT_EQ(locks.once("job", 0s, [] {}).error().code(), Errc::invalid_argument);
    EXPECT_EQ(locks.record_run("job", {"", 0s, 1h}).get().error().code(), Errc::invalid_argument);
    EXPECT_EQ(locks.record_run("job", {"a", 0s, 0s}).get().error().code(), Errc::invalid_argument);
    EXPECT_EQ(locks.acquire("quorumlock:done:x").get().error().code(), Errc::invalid_argument);
}

}  // namespace
}  // namespace quorumlock::testing
