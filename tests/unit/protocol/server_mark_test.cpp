// The text of a server's mark, and what a client changes in it. Rules G10 to G12.
#include "lib/protocol/server_mark.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <string_view>

namespace quorumlock::protocol {
namespace {

using namespace std::chrono_literals;

ServerMark mark_of(std::string_view text) { return ServerMark::parse(text).value(); }

TEST(ServerMark, reads_what_it_writes) {
    const ServerMark mark{{"a", "h"}, ServerMark::State::failover, 7ms, true, true, 9ms, "b"};
    EXPECT_EQ(mark.text(), "a h failover 7 granted lossy ended=9 former=b");
    EXPECT_EQ(mark_of(mark.text()), mark);
    for (const char* text : {"a - probation 0", "a - open 1 granted", "a h restart 2 lossy",
                             "a - probation 9 restart=2", "a h probation 9 failover=2"})
        EXPECT_EQ(mark_of(text).text(), text);
    EXPECT_EQ(mark_of("a - open 1").server.history, "");
}

TEST(ServerMark, garbage_is_not_a_mark) {
    for (const char* text : {"", "a", "a - open", "a - closed 1", "a - open x", "a - open -1",
                             "a - open 1.5", "a - open 99999999999999999999", "   "})
        EXPECT_FALSE(ServerMark::parse(text)) << text;
}

TEST(ServerMark, ignores_flags_that_it_does_not_understand) {
    EXPECT_EQ(mark_of("a - restart 1 later=5 ended ended=x lossy").text(), "a - restart 1 lossy");
}

TEST(ServerMark, a_huge_date_does_not_overflow) {
    const ServerMark mark = mark_of("a - failover 9223372036854775807");
    EXPECT_GT(mark.since, 24h * 365 * 90);
    EXPECT_EQ(mark.quarantine_end(24h) - mark.since, 24h + 15s);
}

TEST(ServerMark, an_operators_end_notes_grants_and_is_never_before_the_loss) {
    const ServerMark mark = mark_of("a - restart 5000");
    EXPECT_EQ(ended_at(mark, 8s).text(), "a - restart 5000 granted ended=8000");
    EXPECT_EQ(ended_at(mark, 1s).text(), "a - restart 5000 granted ended=5000");
}

TEST(ServerMark, a_merge_keeps_what_either_side_knows) {
    const struct {
        const char *stored, *own;
        bool is_stored;
        const char* both;
    } rows[] = {
        {"open 5 granted", "probation 5", true, "open 5 granted"},
        {"restart 9 lossy", "open 5 granted", true, "restart 9 granted lossy"},
        {"restart 5", "restart 5 lossy", true, "restart 5 lossy"},
        {"restart 5", "failover 5 former=b", true, "failover 5 former=b"},
        {"restart 5 granted ended=7", "restart 5", true, "restart 5 granted ended=7"},
        // FLUSHALL has removed the mark, and a client that knows less has written it again.
        {"open 9 granted", "restart 5", true, "restart 5 granted"},
        {"probation 9", "restart 5 granted ended=7", true, "restart 5 granted ended=7"},
        // Another client has corrected the date, or has undone the end.
        {"restart 5", "restart 9", true, "restart 5"},
        {"restart 8 granted", "restart 5 granted ended=7", true, "restart 8 granted"},
        // Only an operator ends a quarantine early.
        {"failover 9", "failover 5 granted", true, "failover 9 granted"},
        {"probation 9 restart=2", "restart 5", true, "restart 5"},
        // The server has refused this client's later date.
        {"restart 5", "restart 9", false, "restart 9"},
        {"restart 5 granted ended=7", "restart 9", false, "restart 9 granted"},
        {"restart 5 granted ended=10", "restart 9", false, "restart 9 granted ended=10"},
    };
    const std::string server = "a - ";
    for (const auto& row : rows) {
        const OwnMark own{mark_of(server + row.own), row.is_stored};
        EXPECT_EQ(merged(mark_of(server + row.stored), own).text(), server + row.both)
            << "row " << &row - rows + 1;
    }
}

/// It is second 1000, the process "new" has started at second 980, and a quarantine lasts 60 s.
class NextMark : public ::testing::Test {
  protected:
    MarkDecision decide(std::string_view stored) const {
        return next_mark(ServerMark::parse(stored), own, seen);
    }
    std::string after(std::string_view stored) const {
        const MarkDecision next = decide(stored);
        if (next.need == MarkDecision::Need::has_served) return "has it served?";
        if (next.need == MarkDecision::Need::has_lost) return "has it lost locks?";
        if (next.need == MarkDecision::Need::is_over) return "is that over?";
        return next.need == MarkDecision::Need::replicas ? "has it replicas?" : next.mark.text();
    }
    void promote(Sighting::Replicas replicas = {}) {
        seen.server.history = "h";
        seen.was_replica = true;
        seen.started = 1s;
        seen.replicas = replicas;
    }
    void knew_predecessor_until(Nanos time) { seen.predecessor = {"old", time}; }

    Sighting seen{.server = {"new", ""},
                  .now = 1000s,
                  .started = 980s,
                  .span = 60s,
                  .has_lost = false,
                  .is_over = false};
    std::optional<OwnMark> own;
};

// ---- evidence ----

TEST_F(NextMark, a_settled_mark_of_this_server_needs_no_question_and_no_change) {
    for (const char* text :
         {"new - open 5000 granted", "new - restart 980000", "new - restart 5 granted"})
        EXPECT_EQ(after(text), text);
}

TEST_F(NextMark, the_mark_of_another_process_shows_a_restart_at_the_servers_start) {
    EXPECT_EQ(after("old - open 5000 granted"), "new - restart 980000");
}

TEST_F(NextMark, the_mark_of_another_history_shows_a_failback) {
    promote();
    EXPECT_EQ(after("new - open 5000 granted"), "new h failover 1000000 former=new");
    EXPECT_EQ(after("new g restart 5000"), "new h failover 1000000 former=new");
}

TEST_F(NextMark, a_server_that_has_forgotten_its_history_keeps_its_mark) {
    EXPECT_EQ(after("new h open 5000 granted"), "new h open 5000 granted");
}

TEST_F(NextMark, a_former_replica_shows_a_failover_even_without_any_mark) {
    promote();
    EXPECT_EQ(after(""), "new h failover 1000000 lossy");
}

TEST_F(NextMark, a_promotion_is_dated_by_the_oldest_replica_or_else_the_first_contact) {
    promote({.oldest = 70s});
    EXPECT_EQ(after("old - open 5000"), "new h failover 930000 former=old");
    seen.replicas = {.are_hidden = true};
    EXPECT_EQ(after("old - open 5000"), "new h failover 1000000 former=old");
    seen.replicas.reset();
    EXPECT_EQ(after("old - open 5000"), "has it replicas?");
}

TEST_F(NextMark, hidden_replicas_and_no_mark_cost_only_the_probation) {
    promote({.are_hidden = true});
    seen.has_served = false;
    EXPECT_EQ(after(""), "new h probation 1000000");
    knew_predecessor_until(995s);
    EXPECT_EQ(after(""), "new h failover 1000000 lossy");
}

TEST_F(NextMark, a_client_that_knew_a_predecessor_dates_the_loss_by_its_first_contact) {
    knew_predecessor_until(970s);
    EXPECT_EQ(after(""), "new - restart 1000000 lossy");
    EXPECT_EQ(after("old - open 5000"), "new - restart 1000000");
    promote({.oldest = 20s});
    EXPECT_EQ(after("old - open 5000"), "new h failover 980000 former=old");
}

TEST_F(NextMark, a_former_client_corrects_a_server_that_was_taken_for_new) {
    knew_predecessor_until(970s);
    EXPECT_EQ(after("new - probation 999000"), "new - restart 999000 lossy");
    EXPECT_EQ(after("new - open 990000 granted"), "new - restart 990000 granted lossy");
}

TEST_F(NextMark, a_late_client_restarts_no_quarantine) {
    knew_predecessor_until(900s);
    EXPECT_EQ(after("new - restart 910000"), "new - restart 910000 granted");
}

TEST_F(NextMark, a_predecessor_that_has_granted_locks_later_moves_the_date) {
    knew_predecessor_until(990s);
    EXPECT_EQ(after("new - restart 980000"), "new - restart 990000");
    EXPECT_EQ(after("new - restart 5000"), "new - restart 990000 granted")
        << "its first quarantine was over";
    knew_predecessor_until(1005s);
    EXPECT_EQ(after("new - restart 980000"), "new - restart 1000000");
}

TEST_F(NextMark, a_client_that_was_away_for_long_starts_no_quarantine_on_a_server_in_use) {
    seen.started = 500s;
    knew_predecessor_until(490s);
    EXPECT_EQ(after(""), "has it served?");
    seen.has_served = true;
    EXPECT_LT(decide("").mark.quarantine_end(seen.span), seen.now);
    seen.has_served = false;
    EXPECT_EQ(after(""), "new - restart 1000000 lossy");
}

TEST_F(NextMark, a_restart_within_15_s_of_a_promotion_counts_as_a_failover) {
    EXPECT_EQ(after("old h failover 965001"), "new - failover 980000 lossy");
    EXPECT_EQ(after("old h failover 965000"), "new - restart 980000 lossy");
    EXPECT_EQ(after("old h failover 970000 granted ended=975000"), "new - restart 980000");
}

TEST_F(NextMark, a_date_far_ahead_of_the_servers_clock_is_set_to_now) {
    EXPECT_EQ(after("new - restart 1010000"), "new - restart 1010000");
    EXPECT_EQ(after("new - restart 1010001"), "new - restart 1000000");
    EXPECT_EQ(after("new - probation 9223372036854775807"), "new - probation 1000000");
}

TEST_F(NextMark, a_client_puts_back_the_mark_that_it_remembers) {
    own = {mark_of("new - restart 985000 lossy"), /*is_stored=*/true};
    EXPECT_EQ(after(""), "new - restart 985000 lossy");
    EXPECT_EQ(after("new - open 980000 granted"), "new - restart 985000 granted lossy");
    own->mark.server.run_id = "old";
    EXPECT_EQ(after("new - open 980000 granted"), "new - open 980000 granted");
}

TEST_F(NextMark, must_be_stored_if_later_clients_would_take_the_server_for_new) {
    seen.has_served = false;
    EXPECT_TRUE(decide("").must_be_stored);
    EXPECT_TRUE(decide("new - probation 5000").must_be_stored);
    knew_predecessor_until(970s);
    EXPECT_TRUE(decide("").must_be_stored);
    EXPECT_TRUE(decide("new - probation 999000").must_be_stored);
    EXPECT_FALSE(decide("old - open 5000").must_be_stored);
    EXPECT_FALSE(decide("new - open 990000").must_be_stored);
    promote();
    EXPECT_FALSE(decide("").must_be_stored) << "its history warns them";
}

// ---- a mark that has gone missing ----

TEST_F(NextMark, a_memo_keeps_the_quarantine_of_a_young_server) {
    seen.has_served = true;
    seen.has_lost.reset();
    seen.is_over.reset();
    EXPECT_EQ(after(""), "has it lost locks?");
    seen.has_lost = true;
    EXPECT_EQ(after(""), "is that over?");
    seen.is_over = false;
    EXPECT_EQ(after(""), "new - restart 980000 lossy");
    seen.is_over = true;
    EXPECT_EQ(after(""), "new - open 980000 granted");
    seen.has_lost.reset();
    seen.started = 940s;
    EXPECT_EQ(after(""), "new - open 940000 granted") << "an old server is not asked";
}

TEST_F(NextMark, a_memo_starts_no_quarantine_on_a_promoted_server_that_hides_its_replicas) {
    promote({.are_hidden = true});
    seen.has_lost = true;
    seen.has_served = false;
    EXPECT_EQ(after(""), "new h probation 1000000");
}

TEST_F(NextMark, a_memo_spares_a_server_another_probation) {
    seen.has_served = false;
    seen.is_over.reset();
    EXPECT_EQ(after(""), "is that over?");
    seen.is_over = true;
    EXPECT_EQ(after(""), "new - open 980000 granted");
}

TEST_F(NextMark, a_memo_spares_a_former_replica_another_quarantine_unless_somebody_knows_more) {
    promote();
    seen.has_served = seen.is_over = true;
    EXPECT_EQ(after(""), "new h open 1000 granted");
    EXPECT_EQ(after("old - open 5000"), "new h failover 1000000 former=old");
    knew_predecessor_until(995s);
    EXPECT_EQ(after(""), "new h failover 1000000 lossy");
}

TEST_F(NextMark, the_first_client_after_a_quarantine_writes_the_mark) {
    EXPECT_EQ(after("new - restart 940001"), "new - restart 940001");
    EXPECT_EQ(after("new - restart 940000"), "new - restart 940000 granted");
}

// ---- the probation ----

TEST_F(NextMark, a_process_has_one_probation_from_the_first_contact) {
    for (const char* stored : {"", "garbage"}) {
        seen.has_served.reset();
        EXPECT_EQ(after(stored), "has it served?");
        seen.has_served = false;
        EXPECT_EQ(after(stored), "new - probation 1000000");
        seen.has_served = true;
        EXPECT_EQ(after(stored), "new - open 980000 granted");
    }
}

TEST_F(NextMark, a_server_whose_quarantine_would_be_over_gets_the_probation) {
    seen.has_served = false;
    seen.started = 940s;
    EXPECT_EQ(after("old - open 5000"), "new - probation 1000000 restart=940000");
    promote({.oldest = 75s});
    EXPECT_EQ(after("old - open 5000"), "new h probation 1000000 former=old failover=925000");
}

TEST_F(NextMark, a_client_with_short_locks_leaves_the_date_of_a_loss_to_those_with_long_ones) {
    const std::string probation = "new - probation 1000000 restart=980000";
    seen.span = 5s;
    seen.has_served = true;
    EXPECT_EQ(after("old - open 5000"), "new - open 980000 granted restart=980000");
    seen.has_served = false;
    EXPECT_EQ(after("old - open 5000"), probation);
    EXPECT_EQ(after(probation), probation);
    seen.has_waited = true;
    const std::string open = "new - open 1000000 granted restart=980000";
    EXPECT_EQ(after(probation), open);
    seen.has_waited = false;
    seen.span = 60s;
    EXPECT_EQ(after(probation), "new - restart 980000");
    EXPECT_EQ(after(open), "new - restart 980000 granted");
}

TEST_F(NextMark, the_probation_ends_after_2_s_by_the_clock_of_the_server_or_the_client) {
    EXPECT_EQ(after("new - probation 998001"), "new - probation 998001");
    EXPECT_EQ(after("new - probation 998000"), "new - open 998000 granted");
    seen.has_waited = true;
    EXPECT_EQ(after("new - probation 1005000"), "new - open 1005000 granted");
}

TEST_F(NextMark, a_caller_that_goes_ahead_leaves_the_probation_to_the_others) {
    seen.goes_ahead = true;
    EXPECT_EQ(after("new - probation 999000"), "new - probation 999000 granted");
    EXPECT_EQ(after("new - restart 999000"), "new - restart 999000");
}

// ---- what an operator may end ----

TEST_F(NextMark, only_a_client_that_saw_the_predecessor_afterwards_undoes_an_end) {
    const char* const ended = "new - restart 980000 granted ended=990000";
    knew_predecessor_until(990s);
    EXPECT_EQ(after(ended), ended);
    knew_predecessor_until(991s);
    EXPECT_EQ(after(ended), "new - restart 991000 granted lossy");
}

TEST_F(NextMark, the_end_of_another_processs_quarantine_does_not_count) {
    EXPECT_EQ(after("old - restart 970000 granted ended=975000"), "new - restart 980000");
}

TEST_F(NextMark, is_lossy_unless_the_predecessors_mark_shows_that_it_had_all_locks) {
    EXPECT_FALSE(decide("old - restart 920000").mark.lossy);
    EXPECT_TRUE(decide("old - restart 920001").mark.lossy) << "its quarantine was running";
    EXPECT_FALSE(decide("old - probation 978000 granted").mark.lossy);
    EXPECT_TRUE(decide("old - probation 978001").mark.lossy) << "its probation was running";
    knew_predecessor_until(970s);
    EXPECT_FALSE(decide("old - open 5000").mark.lossy);
    EXPECT_TRUE(decide("older - open 5000").mark.lossy);
    EXPECT_TRUE(decide("").mark.lossy);
}

TEST_F(NextMark, a_member_with_a_history_from_its_file_and_no_mark_may_be_a_successor) {
    seen.server.history = "h";
    EXPECT_EQ(after(""), "has it served?");
    seen.in_cluster = true;
    EXPECT_EQ(after(""), "new h failover 980000 lossy");
    EXPECT_EQ(after("old - open 5000"), "new h restart 980000");
}

TEST_F(NextMark, a_promoted_member_of_a_cluster_is_not_lossy_for_lack_of_a_mark) {
    seen.in_cluster = true;
    knew_predecessor_until(970s);
    EXPECT_TRUE(decide("").mark.lossy) << "it has restarted";
    promote();
    EXPECT_EQ(after(""), "new h failover 1000000");
}

}  // namespace
}  // namespace quorumlock::protocol
