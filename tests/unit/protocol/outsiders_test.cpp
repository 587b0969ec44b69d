// Rule U8.
#include "lib/protocol/outsiders.h"

#include <chrono>

#include <gtest/gtest.h>

namespace quorumlock::protocol {
namespace {

using namespace std::chrono_literals;

class courtesy : public ::testing::Test {
  protected:
    Nanos wake(int ahead = 0) {
        waiter.on_woken(known, ahead, {now, round, random, threads});
        return waiter.until() > now ? waiter.until() - now : 0ns;
    }
    void lose() { waiter.on_refused(10, 11, true, true); }
    void win(bool by_bell = false) {
        waiter.on_won(by_bell, known);
        known.granted = now;
        waiter = {};
    }
    /// Returns how many of these waiters leave a gap.
    int gaps_in(int waiters, int ahead, bool used, Nanos each = 0ns) {
        int gaps = 0;
        for (int i = 0; i < waiters; ++i) {
            now += each;
            const bool pauses = wake(ahead) > 0ns;
            gaps += pauses ? 1 : 0;
            if (pauses && used) lose();
            win();
        }
        return gaps;
    }
    /// Returns how many grants it yields to outsiders that win every race.
    int lose_all(int ahead) {
        int lost = 0;
        for (; wake(ahead) > 0ns && lost < 100; ++lost) lose();
        win();
        return lost;
    }

    Outsiders known;
    Courtesy waiter;
    Instant now{1000s};
    Nanos round = 1ms;
    std::uint64_t random = 0;
    int threads = 1;
};

TEST_F(courtesy, one_waiter_in_each_turn_of_the_line_yields) {
    EXPECT_EQ(gaps_in(40, 3, true), 10);
    EXPECT_EQ(gaps_in(40, 0, true), 40);
}

TEST_F(courtesy, a_new_service_yields_by_chance_and_less_often_if_the_servers_are_far) {
    for (const Nanos takes : {1ms, 20ms}) {
        round = takes;
        int gaps = 0;
        for (std::uint64_t draw = 0; draw < 40; ++draw) {
            known = {};
            random = draw << 32;
            gaps += gaps_in(1, 3, false);
        }
        EXPECT_EQ(gaps, takes == 1ms ? 10 : 4);
    }
}

TEST_F(courtesy, unused_gaps_become_rare_until_one_is_used) {
    EXPECT_EQ(gaps_in(121, 0, false), 5);
    EXPECT_EQ(gaps_in(256, 0, false), 2);
    EXPECT_EQ(gaps_in(32, 0, false, 1s), 2) << "they cost little beside long holds";
    EXPECT_EQ(gaps_in(32, 0, true, 1s), 17);
}

TEST_F(courtesy, outsiders_also_show_themselves_by_winning_without_a_gap) {
    gaps_in(121, 0, false);
    EXPECT_EQ(wake(), 0ms);
    lose();
    lose();
    win();
    EXPECT_EQ(wake(), 4ms);
}

TEST_F(courtesy, after_a_gap_it_races_on_their_terms) {
    EXPECT_EQ(wake(), 4ms);
    lose();
    EXPECT_EQ(wake(), 500us);
    lose();
    random = 49;
    EXPECT_EQ(wake(), 990us);
}

TEST_F(courtesy, a_gap_is_short_even_after_a_slow_round) {
    round = 3s;
    EXPECT_EQ(wake(), 50ms);
}

TEST_F(courtesy, it_yields_only_a_few_grants) {
    EXPECT_EQ(lose_all(0), 5);
    known = {};
    EXPECT_EQ(lose_all(20), 37);
}

TEST_F(courtesy, a_turn_has_a_grant_for_each_thread) {
    threads = 4;
    EXPECT_EQ(gaps_in(40, 1, true), 5);
    EXPECT_EQ(lose_all(1), 20);
}

TEST_F(courtesy, the_line_makes_up_for_the_runs_of_a_single_outsider) {
    lose_all(4);
    EXPECT_EQ(gaps_in(4, 4, true), 0);
    EXPECT_EQ(wake(4), 500us);
    win();
    EXPECT_EQ(gaps_in(44, 4, true), 0);
    EXPECT_EQ(wake(4), 4ms);
}

TEST_F(courtesy, a_renewal_is_not_a_grant) {
    for (int renewal = 0; renewal < 10; ++renewal) {
        EXPECT_EQ(wake(), 4ms);
        waiter.on_refused(10, 10, true, true);
    }
    for (Party slot = 10; slot < 20; ++slot) {
        waiter.on_refused(kUnnamedParty, slot, true, true);
        EXPECT_EQ(wake(), 500us);
    }
}

TEST_F(courtesy, a_holder_that_has_left_the_line_is_no_outsider) {
    known.rarity = 1;
    for (const Nanos pause : {0ms, 4ms}) {
        EXPECT_EQ(wake(1), pause);
        waiter.on_refused(kUnnamedParty, 10, true, false);
        EXPECT_EQ(wake(1), pause);
        win();
    }
    EXPECT_GT(known.rarity, 1);
}

TEST_F(courtesy, only_a_caller_that_has_worked_and_returns_at_once_has_a_head_start) {
    const auto yields = [&](Nanos held, Nanos rested) {
        known = {.rarity = 1, .granted = now - rested - held, .released = now - rested};
        return Courtesy().on_return(known, {now, round, random});
    };
    EXPECT_TRUE(yields(10ms, 1ms));
    EXPECT_FALSE(yields(10ms, 5ms));
    EXPECT_FALSE(yields(10us, 1ms));
}

}  // namespace
}  // namespace quorumlock::protocol
