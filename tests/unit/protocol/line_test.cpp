// When it is a waiter's turn in the line, and its ticket. Rules U1 to U4.
#include "lib/protocol/line.h"

#include <bit>

#include <gtest/gtest.h>

#include "lib/protocol/line_clock.h"

namespace quorumlock::protocol {
namespace {

using namespace std::chrono_literals;

/// Three nodes, which all ring its bell.
class InLine : public ::testing::Test {
  protected:
    void enter() { line.on_entering(NodeSet::first(3), NodeSet::first(3), now); }
    void reply(Line::Reply same) {
        same.asked = now;
        for (int node = 0; node < 3; ++node) line.on_reply(node, same, now);
    }
    void stand_behind(int others) {
        enter();
        reply({.ahead = others, .added = true});
    }

    Instant now{1000s};
    Line line{3};
};

TEST_F(InLine, a_minority_neither_stops_nor_calls_a_waiter) {
    enter();
    line.on_reply(0, {.ahead = 1}, now);
    EXPECT_FALSE(line.waits());
    line.on_reply(1, {.ahead = 1}, now);
    EXPECT_TRUE(line.waits());
    line.on_bell(0, now);
    EXPECT_TRUE(line.waits());
    EXPECT_EQ(line.enters_at(), now + 10ms) << "the other bells may be lost";
    line.on_bell(1, now);
    EXPECT_FALSE(line.waits());
    EXPECT_FALSE(line.confirmed(now));
}

TEST_F(InLine, a_minority_neither_raises_nor_lowers_the_floor) {
    enter();
    line.on_reply(0, {.floor = 2}, now);
    line.on_reply(1, {.floor = 2}, now);
    line.on_reply(2, {.floor = 0}, now);
    EXPECT_EQ(line.floor(), 2);
    line.on_reply(1, {.floor = 0}, now);
    line.on_reply(0, {.floor = 3}, now);
    EXPECT_EQ(line.floor(), 0);
}

TEST_F(InLine, a_node_that_lacks_a_waiter_does_not_give_its_permits_away) {
    enter();
    line.on_reply(0, {.ahead = 5}, now);
    line.on_reply(1, {.ahead = 1}, now);
    EXPECT_EQ(line.ahead(), 5);
    line.on_reply(2, {.ahead = 1}, now);
    EXPECT_EQ(line.ahead(), 1);
}

TEST_F(InLine, a_reader_that_only_some_nodes_let_pass_enters_on_all) {
    line.assume_behind();
    enter();
    line.on_reply(0, {.added = true, .passing = true}, now);
    EXPECT_GT(line.enters_at(), now);
    line.on_reply(1, {.ahead = 1, .added = true, .passing = true}, now);
    EXPECT_EQ(line.enters_at(), now);
}

TEST_F(InLine, a_waiter_with_a_floor_notices_a_roll_call) {
    enter();
    reply({.floor = 2, .added = true});
    ASSERT_FALSE(line.waits());
    enter();
    reply({.added = true});
    EXPECT_TRUE(line.waits());
}

TEST_F(InLine, a_waiter_without_bells_looks_again_soon_when_it_gets_a_floor) {
    line.on_moved(now);
    now += 2s;
    line.on_entering(NodeSet::first(3), {}, now);
    reply({.floor = 4});
    ASSERT_FALSE(line.waits());
    EXPECT_EQ(line.enters_at(), now + 3ms);
}

TEST_F(InLine, bells_make_a_called_waiter_check_its_place_at_once) {
    enter();
    reply({.added = true});
    line.on_bell(0, now);
    EXPECT_TRUE(line.confirmed(now));
    line.on_bell(1, now);
    EXPECT_FALSE(line.confirmed(now));
    EXPECT_EQ(line.enters_at(), now);
}

TEST_F(InLine, an_outdated_reply_still_shows_a_roll_call) {
    stand_behind(2);
    enter();
    for (int node = 0; node < 3; ++node) line.on_outdated_reply(node, {.added = true}, now);
    reply({});
    EXPECT_TRUE(line.waits());
}

TEST_F(InLine, a_bell_that_overtakes_the_reply_counts) {
    line.assume_behind();
    enter();
    line.on_bell(0, now);
    reply({.ahead = 1});
    line.on_bell(1, now);
    EXPECT_FALSE(line.waits());
}

TEST_F(InLine, without_a_quorum_of_lines_a_waiter_asks_for_the_lock) {
    stand_behind(5);
    line.on_failed(0, now);
    EXPECT_TRUE(line.waits());
    line.on_failed(1, now);
    EXPECT_FALSE(line.waits());
}

TEST_F(InLine, after_a_roll_call_the_first_place_counts_only_later) {
    stand_behind(5);
    enter();
    reply({.added = true});
    EXPECT_TRUE(line.waits());
    ASSERT_EQ(line.enters_at(), now + 50ms);
    now += 50ms;
    enter();
    reply({});
    EXPECT_FALSE(line.waits());
}

TEST_F(InLine, the_first_renews_the_lease_only_if_somebody_follows) {
    stand_behind(0);
    EXPECT_EQ(line.enters_at(), now + 5s);
    reply({.rival = now});
    EXPECT_LE(2 * (line.enters_at() - now), line.take_lease());
}

TEST_F(InLine, any_follower_notices_a_dead_head_within_two_seconds) {
    stand_behind(10'000);
    EXPECT_LT(line.take_lease() + (line.peeks_at() - now), 1950ms);
}

TEST_F(InLine, a_wrong_ticket_says_nothing_about_the_permits_ahead) {
    enter();
    reply({.wrong_ticket = true, .rival = now});
    EXPECT_TRUE(line.waits());
    EXPECT_GT(line.ahead(), 1000);
    reply({.ahead = 2});
    EXPECT_EQ(line.ahead(), 2);
}

TEST_F(InLine, a_lone_waiter_keeps_its_turn_while_it_corrects_its_ticket) {
    enter();
    reply({.wrong_ticket = true});
    EXPECT_FALSE(line.waits());
    EXPECT_FALSE(line.refuted());
    EXPECT_LE(line.enters_at(), now + 10ms);
}

TEST_F(InLine, a_reply_that_a_bell_has_overtaken_still_refutes_the_attempt_behind_it) {
    enter();
    enter();
    for (int node = 0; node < 2; ++node) line.on_outdated_reply(node, {.ahead = 2}, now);
    EXPECT_TRUE(line.refuted());
    reply({});
    EXPECT_FALSE(line.refuted());
}

TEST_F(InLine, a_waiter_that_one_node_puts_behind_needs_a_quorum_for_its_turn) {
    enter();
    line.on_reply(0, {.asked = now}, now);
    line.on_reply(1, {.ahead = 1, .asked = now}, now);
    EXPECT_TRUE(line.waits());
    line.on_reply(2, {.asked = now}, now);
    EXPECT_FALSE(line.waits());
}

TEST_F(InLine, a_roll_call_says_nothing_about_the_permits_ahead) {
    stand_behind(5);
    enter();
    reply({.ahead = 1, .added = true});
    EXPECT_GT(line.ahead(), 1000);
}

TEST_F(InLine, a_waiter_for_several_slots_keeps_the_lease_while_it_is_alone) {
    line.reserve();
    const Nanos lease = line.take_lease();
    stand_behind(0);
    EXPECT_EQ(line.enters_at(), now + 1s);
    EXPECT_GT(lease, 1200ms);
    EXPECT_LT(lease, 1500ms) << "a follower looks every 500 ms, and 2 s are promised";
}

TEST(LineTicket, no_quorum_of_clocks_gives_an_earlier_one_than_all) {
    const Instant now(7s);
    for (int nodes = 1; nodes <= 7; ++nodes) {
        const auto ticket = [&](unsigned heard) {
            LineClock clock(nodes);
            for (int node = 0; node < nodes; ++node) {
                if ((heard >> node & 1U) != 0) clock.correct(node, 1000 + node, now, now);
            }
            return clock.ticket(now);
        };
        const unsigned all = (1U << nodes) - 1;
        for (unsigned heard = 1; heard < all; ++heard) {
            if (std::popcount(heard) < quorum(nodes)) continue;
            EXPECT_GE(ticket(heard), ticket(all)) << heard << " of " << all;
        }
    }
}

TEST(LineTicket, is_the_median_of_the_servers_whatever_the_own_clock_shows) {
    const Instant now(7s);
    for (const Nanos own : {Nanos(1s), Nanos(1h)}) {
        LineClock clock(3);
        clock.set_own(own, now);
        clock.correct(0, 900'000'000, now, now);
        clock.correct(1, 10'000'000, now, now);
        clock.correct(2, 50'000'000, now, now);
        EXPECT_EQ(clock.ticket(now - 1s), 49'000'000);
    }
}

TEST(LineTicket, a_slow_reply_does_not_spoil_a_correct_clock) {
    const Instant now(7s);
    LineClock clock(3);
    clock.set_own(100s, now);
    clock.correct(0, 100'001'000, now, now + 300ms);
    EXPECT_EQ(clock.ticket(now), 100'000'000);
}

}  // namespace
}  // namespace quorumlock::protocol
