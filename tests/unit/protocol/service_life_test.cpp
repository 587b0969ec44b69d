#include "lib/protocol/service_life.h"

#include <gtest/gtest.h>

namespace quorumlock::protocol {
namespace {

using LifeState = ServiceLife::State;
using LifeStep = ServiceLife::Step;

ServiceLife life_in(LifeState state) {
    ServiceLife life;
    if (life.state() != state) life.on_connected();
    if (life.state() != state) life.on_close(/*may_linger=*/true);
    if (life.state() != state) life.on_calls_ended(/*has_work=*/state <= LifeState::lingering);
    if (life.state() != state) life.on_drained();
    EXPECT_EQ(life.state(), state);
    return life;
}

TEST(ServiceLife, a_close_in_each_state) {
    using enum ServiceLife::State;
    const struct {
        LifeState from;
        bool may_linger;
        LifeStep step;
        LifeState to;
    } rows[] = {
        {connecting, true, LifeStep::end_calls, ending_calls},
        {connecting, false, LifeStep::end_calls, ending_calls},
        {running, true, LifeStep::end_calls, ending_calls},
        {running, false, LifeStep::end_calls, ending_calls},
        {ending_calls, true, LifeStep::wait, ending_calls},
        {ending_calls, false, LifeStep::wait, ending_calls},
        {draining_with_work, true, LifeStep::drain, draining_with_work},
        {draining_with_work, false, LifeStep::end_calls, ending_calls},
        {lingering, true, LifeStep::drain, draining_with_work},
        {lingering, false, LifeStep::end_calls, ending_calls},
        {draining, true, LifeStep::wait, draining},
        {draining, false, LifeStep::wait, draining},
        {closed, true, LifeStep::reply, closed},
        {closed, false, LifeStep::reply, closed},
    };
    for (const auto& row : rows) {
        SCOPED_TRACE(&row - rows);
        ServiceLife life = life_in(row.from);
        EXPECT_EQ(life.on_close(row.may_linger), row.step);
        EXPECT_EQ(life.state(), row.to);
        life.on_connected();
        EXPECT_FALSE(life.is_open()) << "a late connection reopens it";
    }
}

TEST(ServiceLife, it_ends_only_after_its_work_has_ended_and_that_release_is_drained) {
    ServiceLife life = life_in(LifeState::ending_calls);
    life.on_calls_ended(/*has_work=*/true);
    EXPECT_TRUE(life.keeps_locks());
    life.on_drained();
    EXPECT_TRUE(life.keeps_locks());
    EXPECT_EQ(life.on_close(/*may_linger=*/false), LifeStep::end_calls);
    life.on_calls_ended(/*has_work=*/false);
    EXPECT_FALSE(life.keeps_locks() || life.is_closed());
    life.on_drained();
    EXPECT_TRUE(life.is_closed());
}

}  // namespace
}  // namespace quorumlock::protocol
