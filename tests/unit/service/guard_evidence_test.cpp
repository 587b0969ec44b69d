// How programs learn that a server may have lost locks, and that it has not. Rules G1, G10 and G12.
#include "tests/unit/service/guard_fixture.h"

namespace quorumlock::testing {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

using GuardEvidence = GuardTest;

TEST_F(GuardEvidence, a_snapshot_warns_a_program_that_starts_after_the_restart) {
    use_once();
    server.save();
    server.restart();
    env.advance(20s);
    EXPECT_NEAR(seconds_until_lock(start()), kAfterRestart - 20, kTolerance);
    EXPECT_EQ(seconds_until_lock(start()), 0);
}

TEST_F(GuardEvidence, an_idle_program_warns_those_that_start_after_an_empty_restart) {
    start_and_use();
    server.restart();
    EXPECT_NEAR(seconds_until_lock(start()), kAfterRestart, kTolerance);
}

TEST_F(GuardEvidence, a_failover_is_dated_once_for_all_programs) {
    use_once();
    server.fail_over();
    quit(start());
    env.advance(30s);
    EXPECT_NEAR(seconds_until_lock(start()), kAfterFailover - 30, kTolerance);
}

TEST_F(GuardEvidence, an_evicted_mark_does_not_hide_a_failover) {
    use_once();
    server.run({"DEL", server.kMarkKey});
    server.fail_over();
    EXPECT_NEAR(seconds_until_lock(start()), kAfterFailover, kTolerance);
}

TEST_F(GuardEvidence, a_quarantine_outlasts_its_mark) {
    use_once();
    server.save();
    server.restart();
    quit(start());
    env.advance(10s);
    server.run({"DEL", GuardedServer::kMarkKey});
    EXPECT_NEAR(seconds_until_lock(start()), kAfterRestart - 10, kTolerance);
}

TEST_F(GuardEvidence, a_former_replica_has_one_quarantine_however_often_its_mark_is_evicted) {
    for (const bool first_program_stays : {true, false}) {
        server.fail_over();
        Program& first = start();
        if (!first_program_stays) quit(first);
        env.advance(80s);
        quit(first_program_stays ? first : start());
        for (int eviction = 0; eviction < 2; ++eviction) {
            server.run({"DEL", GuardedServer::kMarkKey});
            Program& later = start();
            EXPECT_LT(seconds_until_lock(later), 3) << first_program_stays;
            quit(later);
        }
    }
}

TEST_F(GuardEvidence, a_program_with_short_locks_hides_no_restart_from_the_others) {
    use_once();
    server.save();
    server.restart();
    env.advance(10s);
    Program& first = start({.max_ttl = 1s});
    env.advance(5s);
    quit(first);
    EXPECT_NEAR(seconds_until_lock(start()), kAfterRestart - 15, kTolerance);
}

TEST_F(GuardEvidence, a_new_program_waits_for_a_majority_of_several_servers_that_has_failed_over) {
    add_server(), add_server();
    use_once();
    servers[1].fail_over();
    EXPECT_EQ(seconds_until_lock(start()), 0);
    servers[2].fail_over();
    EXPECT_NEAR(seconds_until_lock(start()), kAfterFailover, kTolerance);
}

TEST_F(GuardEvidence, servers_that_all_restart_from_snapshots_are_not_a_first_start) {
    add_server(), add_server();
    use_once();
    for (GuardedServer& each : servers) each.save(), each.restart();
    EXPECT_NEAR(seconds_until_lock(start()), kAfterRestart, kTolerance);
}

TEST_F(GuardEvidence, a_late_program_restarts_no_quarantine) {
    Program& late = start_and_use();
    late.is_cut_off = true;
    server.fail_over();
    seconds_until_lock(start());
    late.is_cut_off = false;
    EXPECT_LT(seconds_until_lock(late), 1);
    EXPECT_EQ(seconds_until_lock(start()), 0);
}

TEST_F(GuardEvidence, is_kept_until_a_server_without_its_replicas_accepts_the_mark) {
    start_and_use();
    server.restart();
    server.redis.state.no_replicas = true;
    env.advance(10s);
    EXPECT_EQ(server.mark(), "");
    server.redis.state.no_replicas = false;
    EXPECT_GE(seconds_until_lock(start()), kAfterRestart - 10);
}

TEST_F(GuardEvidence, a_full_server_gets_its_mark_when_it_has_room) {
    use_once();
    server.save();
    server.restart();
    server.redis.state.out_of_memory = true;
    start();
    env.advance(5s);
    server.redis.state.out_of_memory = false;
    env.advance(1s);
    EXPECT_THAT(server.mark(), ::testing::StartsWith(server.redis.run_id() + " - restart"));
}

TEST_F(GuardEvidence, a_program_that_takes_locks_puts_the_mark_back_after_flushall) {
    Program& program = start_and_use();
    const std::string mark = server.mark();
    server.run({"FLUSHALL"});
    env.advance(2min);
    EXPECT_EQ(seconds_until_lock(program), 0);
    EXPECT_EQ(server.mark(), mark);
}

TEST_F(GuardEvidence, a_program_that_may_not_use_the_mark_judges_by_what_it_has_seen) {
    server.forbids_mark = true;
    Program& program = start();
    EXPECT_EQ(seconds_until_lock(program), 0);
    env.advance(5s);
    server.restart();
    EXPECT_NEAR(seconds_until_lock(program), kAfterRestart, kTolerance);
}

TEST_F(GuardEvidence, garbage_in_the_key_is_replaced_and_another_type_is_left_alone) {
    server.run({"SET", server.kMarkKey, std::string(5000, '\xff')});
    EXPECT_NEAR(seconds_until_lock(start()), 2, 0.01);
    EXPECT_THAT(server.mark(), HasSubstr(" - open "));
    server.redis.plant_list(server.kMarkKey, server.wall());
    Program& program = start();
    EXPECT_EQ(seconds_until_lock(program), 0);
    EXPECT_THAT(finish(program->nodes()).value().at(0).cause,
                HasSubstr("quorumlock:restarts:mark cannot be used"));
}

TEST_F(GuardEvidence, a_huge_date_costs_one_quarantine) {
    const std::string mark = server.redis.run_id() + " - restart 9223372036854775807";
    server.run({"SET", server.kMarkKey, mark});
    EXPECT_NEAR(seconds_until_lock(start()), kAfterRestart, kTolerance);
    EXPECT_EQ(seconds_until_lock(start()), 0);
}

TEST_F(GuardEvidence, a_clock_that_is_set_back_costs_a_healthy_server_nothing) {
    use_once();
    server.clock_shift = -1h;
    EXPECT_TRUE(finish(start()->acquire("r", {.fence = false})));
    EXPECT_EQ(took, 0s);
}

TEST_F(GuardEvidence, a_clock_that_is_set_back_does_not_prolong_a_quarantine_for_running_programs) {
    Program& program = start_and_use();
    server.restart();
    env.advance(30s);
    server.clock_shift = -1h;
    EXPECT_TRUE(finish(program->acquire("r", {.wait = 2h, .fence = false})));
    EXPECT_LT(took, 33s);
    EXPECT_TRUE(finish(start()->acquire("s", {.wait = 2h, .fence = false})));
    EXPECT_LT(took, 63s);
}

TEST_F(GuardEvidence, off_has_no_quarantine_and_no_mark) {
    Program& program = start_and_use({.restart_guard = RestartGuard::off});
    server.restart();
    EXPECT_LT(seconds_until_lock(program), 1);
    EXPECT_EQ(server.mark(), "");
}

TEST_F(GuardEvidence, a_try_fails_at_once_with_the_time_left_and_the_ways_out) {
    Program& program = start_and_use();
    server.restart();
    env.advance(2s);
    for (Program* const each : {&program, &start()}) {
        EXPECT_THAT(error_of((*each)->acquire("r")),
                    AllOf(HasSubstr("may have lost locks"),
                          ::testing::ContainsRegex("no new ones for [0-9.]+ s more"),
                          HasSubstr("nodes --end-quarantine"), HasSubstr("to off\n")));
        EXPECT_EQ(took, 0s);
        EXPECT_THAT(finish((*each)->nodes())->front().cause, HasSubstr("to off"));
    }
}

// ---- an operator ends the quarantine ----

class GuardEnd : public GuardTest {
  protected:
    void restart_with_all_data() {
        server.save();
        server.restart();
        env.advance(3s);
    }
};

TEST_F(GuardEnd, running_programs_follow_within_about_a_second_and_new_ones_at_once) {
    Program& program = start_and_use();
    restart_with_all_data();
    server.end_quarantine();
    EXPECT_LT(seconds_until_lock(program), 1.3);
    EXPECT_EQ(seconds_until_lock(start()), 0);
}

TEST_F(GuardEnd, is_not_undone_by_a_program_that_was_away) {
    Program& away = start_and_use();
    away.is_cut_off = true;
    restart_with_all_data();
    quit(start());
    server.end_quarantine();
    away.is_cut_off = false;
    EXPECT_LT(seconds_until_lock(away), 1);
    EXPECT_EQ(seconds_until_lock(start()), 0);
}

TEST_F(GuardEnd, does_not_outlast_the_next_restart) {
    Program& program = start_and_use();
    restart_with_all_data();
    server.end_quarantine();
    restart_with_all_data();
    EXPECT_NEAR(seconds_until_lock(program), kAfterRestart - 3, kTolerance);
}

TEST_F(GuardEnd, a_deleted_mark_is_not_an_end) {
    Program& program = start_and_use();
    restart_with_all_data();
    server.run({"FLUSHALL"});
    env.advance(2s);
    EXPECT_FALSE(finish(program->acquire("r")));
    EXPECT_NEAR(seconds_until_lock(start()), kAfterRestart - 5, kTolerance);
}

TEST_F(GuardEnd, the_mark_is_lossy_once_a_holder_has_had_to_restore_its_key) {
    Program& program = start_and_use();
    const Lock saved = hold(program);
    restart_with_all_data();
    EXPECT_THAT(server.mark(), ::testing::Not(HasSubstr("lossy")));
    server.end_quarantine();
    env.advance(2s);
    server.save();
    const Lock unsaved = finish(program->acquire("s")).value();
    server.restart();
    env.advance(2s);
    EXPECT_THAT(server.mark(), HasSubstr("lossy"));
}

TEST_F(GuardEnd, the_mark_is_lossy_once_a_holder_has_met_an_earlier_holders_key) {
    Program& program = start_and_use();
    Lock saved = hold(program);
    server.save();
    ASSERT_TRUE(finish(saved.release()));
    const Lock unsaved = hold(program);
    server.restart();
    env.advance(2s);
    EXPECT_THAT(server.mark(), HasSubstr("lossy"));
}

// ---- the price for a healthy server ----

using GuardSpeed = GuardTest;

TEST_F(GuardSpeed, a_connect_to_a_known_server_takes_one_round_trip) {
    use_once();
    server.round_trips = 0;
    Program& program = start();
    env.advance(3s);
    EXPECT_EQ(server.round_trips, 1);
    EXPECT_TRUE(finish(program->nodes()).value().at(0).ready);
}

TEST_F(GuardSpeed, steady_locks_send_no_command_for_the_guard) {
    const auto commands_with = [this](RestartGuard guard) {
        Program& program = start_and_use({.restart_guard = guard});
        server.commands = 0;
        for (int i = 0; i < 200; ++i) {
            Lock lock = hold(program);
            EXPECT_TRUE(finish(lock.extend(30s)) && finish(lock.release()));
            env.advance(100ms);
        }
        const int commands = server.commands;
        quit(program);
        return commands;
    };
    EXPECT_EQ(commands_with(RestartGuard::automatic), commands_with(RestartGuard::off));
}

TEST_F(GuardSpeed, a_program_stops_reading_the_mark_when_the_quarantine_is_over) {
    Program& program = start_and_use();
    const auto commands_in_a_minute = [this] {
        server.commands = 0;
        env.advance(1min);
        return server.commands;
    };
    const int idle = commands_in_a_minute();
    server.restart();
    seconds_until_lock(program);
    env.advance(2s);
    EXPECT_LE(commands_in_a_minute(), idle + 1);
}

}  // namespace
}  // namespace quorumlock::testing
