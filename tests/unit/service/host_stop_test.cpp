// What a framework does before it closes the service. Rule R11.
#include <stop_token>
#include <string>

#include <gtest/gtest.h>

#include <quorumlock/election.h>

#include "lib/recipes/once.h"
#include "lib/service/handles/service_ref.h"
#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

struct HostWorld : ServiceWorld {
    HostWorld() : ServiceWorld(3, {}, true) { open(); }
    Lock take(const std::string& name) {
        return after(0s, locks->acquire(name, {.renew = true})).value();
    }
    Operation<void> await_releases(Nanos timeout) {
        return detail::ServiceRef(*locks).await_releases(timeout);
    }
    Operation<detail::JobTurn> job(const OnceOptions& options = {}) {
        return detail::begin_job(*locks, "job", 1h, options, {}, stopping.get_token());
    }
    std::stop_source stopping;
};

TEST(HostStop, waits_for_held_locks_and_refuses_nothing) {
    HostWorld world;
    Lock outer = world.take("outer");
    auto waiting = world.await_releases(1h);
    EXPECT_EQ(world.after(1min, world.await_releases(1min)).error().code(), Errc::timed_out);
    EXPECT_TRUE(world.after(1s, world.take("nested").release()));
    EXPECT_FALSE(waiting.done());
    EXPECT_TRUE(world.after(20ms, outer.release()));
    ASSERT_TRUE(waiting.done());
    EXPECT_TRUE(waiting.get());
}

TEST(HostStop, waits_for_the_next_lock_but_not_for_a_loop) {
    HostWorld world;
    Lock first = world.take("first");
    auto waiting = world.await_releases(1h);
    Lock second = world.take("second");
    EXPECT_TRUE(world.after(1s, first.release()));
    EXPECT_FALSE(waiting.done());
    const Lock third = world.take("third");
    EXPECT_TRUE(world.after(20ms, second.release()));
    EXPECT_TRUE(waiting.done());
}

TEST(HostStop, does_not_wait_for_a_leader) {
    HostWorld world;
    const Election election(*world.locks, "scheduler", {});
    ASSERT_TRUE(world.after(1s, world.locks->nodes()));
    EXPECT_TRUE(world.after(0s, world.await_releases(0s)));
    EXPECT_TRUE(election.leads());
}

TEST(HostStop, ends_a_standby) {
    for (const OnceOptions& options : {OnceOptions{}, OnceOptions{.key = "a"}}) {
        HostWorld world;
        auto running = world.after(1s, world.job(options)).value();
        auto early = world.job(options);
        ASSERT_TRUE(world.after(1s, world.locks->nodes()));
        world.stopping.request_stop();
        auto late = world.job(options);
        ASSERT_TRUE(world.after(10ms, world.locks->nodes()));
        ASSERT_TRUE(early.done() && late.done());
        EXPECT_EQ(early.get().error().code(), Errc::closed);
        EXPECT_EQ(late.get().error().code(), Errc::closed);
        EXPECT_TRUE(world.after(1s, running.end({.succeeded = true})));
        EXPECT_FALSE(world.after(1s, world.job(options)).value().must_run());
    }
}

TEST(HostStop, runs_a_job_that_nobody_else_runs) {
    HostWorld world;
    auto first = world.job({.key = "a"});
    world.stopping.request_stop();
    auto running = world.after(1s, std::move(first)).value();
    ASSERT_TRUE(running.must_run());
    auto queued = world.job({.key = "b"});
    ASSERT_TRUE(world.after(5s, world.locks->nodes()));
    ASSERT_FALSE(queued.done());
    EXPECT_TRUE(world.after(1s, running.end({.succeeded = true})));
    EXPECT_TRUE(world.after(1s, std::move(queued)).value().must_run());
}

}  // namespace
}  // namespace quorumlock::testing
