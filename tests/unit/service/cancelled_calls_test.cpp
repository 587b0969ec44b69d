// The error of a cancelled call says what was cancelled.
#include <gtest/gtest.h>

#include <stop_token>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/election.h>

#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

TEST(CancelledCalls, only_an_acquire_says_that_it_is_one) {
    ServiceWorld world(1, {}, /*fences=*/true);
    LockService& locks = world.open();
    world.set_all(ScriptedNode::Mode::refuse);
    std::stop_source stop;
    auto lock = locks.acquire("r", {.wait = 60s}, stop.get_token());
    auto turn = detail::begin_job(locks, "report", 1h, {}, stop.get_token());
    auto change = observe_leader(locks, "boss", "", stop.get_token());
    world.env.run();
    stop.request_stop();
    world.env.advance(1s);
    EXPECT_EQ(lock.get().error().message(), "r: the acquire was cancelled");
    EXPECT_EQ(turn.get().error().message(), "report: the call was cancelled before the job began");
    EXPECT_EQ(change.get().error().message(), "the wait for a change of the leader was cancelled");
}

}  // namespace
}  // namespace quorumlock::testing
