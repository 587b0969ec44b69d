// How a service starts beside servers that seem new. Rule G11.
#include "tests/unit/service/guard_fixture.h"

namespace quorumlock::testing {
namespace {

using GuardProbation = GuardTest;

TEST_F(GuardProbation, the_first_try_waits_2_s_from_the_first_contact_without_a_warning) {
    env.advance(1h);
    Program& program = start();
    EXPECT_TRUE(finish(program->acquire("r")));
    EXPECT_EQ(took, 2s);
    EXPECT_THAT(program.warnings, ::testing::IsEmpty());
}

TEST_F(GuardProbation, several_new_servers_cost_the_same_and_all_vote) {
    add_server(), add_server();
    Program& program = start();
    const Lock lock = hold(program);
    EXPECT_EQ(took, 2s);
    env.run();
    EXPECT_EQ(lock.votes(), 3);
    EXPECT_THAT(program.warnings, ::testing::IsEmpty());
}

TEST_F(GuardProbation, a_service_does_not_wait_for_a_minority) {
    add_server(), add_server();
    use_once();
    server.restart();
    EXPECT_LT(seconds_until_lock(start()), 0.2);
}

TEST_F(GuardProbation, is_not_repeated_after_flushall_or_for_another_prefix) {
    use_once();
    server.run({"FLUSHALL"});
    EXPECT_EQ(seconds_until_lock(start()), 0);
    EXPECT_EQ(seconds_until_lock(start({.prefix = "shop:"})), 0);
}

TEST_F(GuardProbation, a_former_client_that_comes_in_time_starts_the_quarantine) {
    Program& former = start_and_use();
    former.is_cut_off = true;
    server.restart();
    auto acquiring = start()->acquire("r");
    env.advance(1s);
    former.is_cut_off = false;
    seconds_until_lock(former);
    EXPECT_THAT(error_of(std::move(acquiring)), ::testing::HasSubstr("may have lost locks"));
}

TEST_F(GuardProbation, an_old_server_with_an_old_snapshot_has_one_too) {
    use_once();
    server.save();
    server.restart();
    env.advance(1h);
    EXPECT_NEAR(seconds_until_lock(start()), 2, 0.01);
}

TEST_F(GuardProbation, a_caller_with_a_short_wait_keeps_half_of_it_and_goes_ahead_alone) {
    Program& hasty = start();
    const Lock lock = hold(hasty, {.wait = 600ms});
    EXPECT_EQ(took, 300ms);
    EXPECT_NEAR(seconds_until_lock(start()), 1.7, 0.01);
}

TEST_F(GuardProbation, a_program_that_went_ahead_learns_of_the_quarantine) {
    Program& former = start_and_use();
    former.is_cut_off = true;
    server.restart();
    Program& hasty = start();
    const Lock lock = hold(hasty, {.wait = 200ms});
    former.is_cut_off = false;
    ASSERT_FALSE(finish(former->acquire("s", {.wait = 1500ms})));
    env.advance(1s);
    EXPECT_THAT(error_of(hasty->acquire("s")), ::testing::HasSubstr("may have lost locks"));
}

TEST_F(GuardProbation, a_try_fails_in_time_if_the_server_stops_meanwhile) {
    auto acquiring = start()->acquire("r");
    env.advance(1s);
    server.stop();
    EXPECT_EQ(finish(std::move(acquiring)).error().code(), Errc::no_quorum);
    EXPECT_LE(took, 6s);
}

TEST_F(GuardProbation, begins_again_if_the_server_restarts_meanwhile) {
    auto acquiring = start()->acquire("r", {.wait = 1min});
    env.advance(1s);
    server.restart();
    EXPECT_TRUE(finish(std::move(acquiring)));
    EXPECT_GE(took, 2s);
    EXPECT_LT(took, 3s);
}

TEST_F(GuardProbation, a_close_does_not_wait_for_it) {
    quit(start());
    EXPECT_EQ(took, 0s);
}

}  // namespace
}  // namespace quorumlock::testing
