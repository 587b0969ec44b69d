// The table of rule N23, row by row, and then its list.
#include "lib/nodes/redis/connecting/reconnect_pacer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <utility>
#include <vector>

namespace quorumlock::nodes {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;

class PaceTable : public ::testing::Test {
  protected:
    using State = ReconnectPacer::State;
    static constexpr Urgency kNoQuorum{silence_timeout_for({})};
    static constexpr Urgency kLockExpires{silence_timeout_for({}), true};
    static constexpr const char* kAddress = "10.0.0.1";

    /// Makes an attempt that comes this far.
    void attempt(State state) {
        pacer.on_dropped();
        pacer.on_dialing(now);
        pacer.restart_silence(now);
        if (state == State::refused) pacer.on_closed(/*by_peer=*/true);
        if (state >= State::accepted) {
            pacer.on_accepted(now);
            pacer.spare(kAddress, now);
        }
        if (state >= State::answered) pacer.on_answered();
        if (state == State::working) pacer.on_working();
        ASSERT_EQ(pacer.state(), state);
    }
    void begin_outage(State state) {
        now += 1h;
        attempt(State::working);
        pacer.on_ready();
        attempt(state);
    }
    /// Returns the pause of a service without a quorum after such a failure.
    Nanos pause_after(Nanos outage, State state, CauseClass why) {
        begin_outage(state);
        now += outage;
        attempt(state);
        pacer.on_failed(why, now, now);
        return pacer.earliest_attempt(now) - now;
    }
    /// Returns true if the address gets a probe now, which comes as far as the silent connection.
    bool probes(Urgency urgency) {
        const bool is_accepted = pacer.state() >= State::accepted;
        if (!pacer.on_urged(urgency, now) || !pacer.begin_probe(is_accepted, now).empty())
            return false;
        if (is_accepted) pacer.spare(kAddress, now);
        return true;
    }
    std::vector<Nanos> probes_within(Nanos time) {
        std::vector<Nanos> all;
        for (const Instant from = now; now < from + time;) {
            now += 25ms;
            if (probes(kNoQuorum)) all.push_back(now - from);
        }
        return all;
    }
    /// Without jitter, a back-off is three quarters of its nominal length.
    std::vector<Nanos> back_offs(CauseClass why, int count) {
        std::vector<Nanos> all;
        for (; count > 0; --count) {
            const Instant next = pacer.back_off(why, now);
            all.push_back((next - std::exchange(now, next)) * 4 / 3);
        }
        return all;
    }
    void reply_after(Nanos delay) {
        now += delay;
        pacer.on_heard(now);
        pacer.on_answered();
    }

    std::uint64_t jitter = 0;
    ReconnectPacer pacer{[this] { return jitter; }};
    Instant now = Instant{} + 1h;
};

TEST_F(PaceTable, row_1_a_refused_or_closed_attempt_is_repeated_at_the_pace_of_the_service) {
    EXPECT_EQ(pause_after(1min, State::refused, CauseClass::unreachable), 0s);
    EXPECT_EQ(pause_after(1min, State::accepted, CauseClass::unreachable), 0s);
    EXPECT_EQ(urging_interval(/*holds_locks=*/false), 150ms);
    EXPECT_EQ(urging_interval(/*holds_locks=*/true), 25ms);
}

TEST_F(PaceTable, row_2_an_unanswered_connect_gets_a_probe_after_each_silence_timeout) {
    begin_outage(State::dialing);
    EXPECT_THAT(probes_within(1s), ElementsAre(250ms, 500ms, 750ms, 1s));
    EXPECT_EQ(silence_timeout_for(10ms), 290ms);
}

TEST_F(PaceTable, row_3_a_silent_connection_stays_for_30_then_60_then_120_s) {
    begin_outage(State::accepted);
    for (const Nanos limit : {30s, 60s, 120s, 120s}) {
        EXPECT_FALSE(pacer.on_overdue(now + limit - 1ms));
        EXPECT_TRUE(pacer.on_overdue(now += limit));
        attempt(State::accepted);
    }
    begin_outage(State::accepted);
    EXPECT_TRUE(pacer.on_overdue(now + 30s));
}

TEST_F(PaceTable, row_3_its_probes_are_4_to_16_s_apart_or_up_to_a_quarter_less) {
    begin_outage(State::accepted);
    EXPECT_THAT(probes_within(50s), ElementsAre(4s, 8s, 16s, 32s, 48s));
    jitter = 999'999'999;
    begin_outage(State::accepted);
    EXPECT_THAT(probes_within(4s), ElementsAre(3'250ms));
}

TEST_F(PaceTable, row_4_a_loading_server_keeps_its_connection_and_the_probes_continue) {
    begin_outage(State::answered);
    std::vector<int> probed_after;
    for (int seconds = 1; seconds <= 40; ++seconds) {
        for (int pings = 0; pings < 40; ++pings) reply_after(25ms);
        EXPECT_FALSE(pacer.on_overdue(now));
        if (!pacer.begin_probe(/*is_accepted=*/true, now).empty()) continue;
        pacer.spare(kAddress, now);
        probed_after.push_back(seconds);
    }
    EXPECT_THAT(probed_after, ElementsAre(4, 8, 16, 32));
}

TEST_F(PaceTable, row_5_a_replica_is_asked_again_after_a_tenth_of_the_outage_within_250_to_500_ms) {
    EXPECT_FALSE(ReconnectPacer::keeps_back_off(CauseClass::not_primary));
    EXPECT_EQ(pause_after(0s, State::answered, CauseClass::not_primary), 250ms);
    EXPECT_EQ(pause_after(4s, State::answered, CauseClass::not_primary), 400ms);
    EXPECT_EQ(pause_after(1min, State::answered, CauseClass::not_primary), 500ms);
}

TEST_F(PaceTable, row_6_a_rejected_client_keeps_its_back_off_of_1_to_10_s) {
    begin_outage(State::answered);
    EXPECT_TRUE(ReconnectPacer::keeps_back_off(CauseClass::rejected));
    EXPECT_THAT(back_offs(CauseClass::rejected, 6), ElementsAre(1s, 2s, 4s, 8s, 10s, 10s));
    pacer.on_new_password();
    EXPECT_THAT(back_offs(CauseClass::rejected, 1), ElementsAre(1s));
    EXPECT_FALSE(pacer.pause_after(CauseClass::rejected, now));
}

TEST_F(PaceTable, row_7_another_failure_costs_a_tenth_of_the_outage_up_to_1_s) {
    EXPECT_EQ(pause_after(0s, State::answered, CauseClass::busy), 0s);
    EXPECT_EQ(pause_after(3s, State::answered, CauseClass::busy), 300ms);
    EXPECT_EQ(pause_after(1min, State::answered, CauseClass::busy), 1s);
    ASSERT_TRUE(pacer.pause_after(CauseClass::busy, now));
    EXPECT_TRUE(pacer.is_paused(now + 999ms));
    EXPECT_FALSE(pacer.is_paused(now + 1s));
    attempt(State::working);
    EXPECT_FALSE(pacer.pause_after(CauseClass::busy, now));
}

TEST_F(PaceTable, urged_attempts_do_not_advance_the_back_off_of_up_to_5_s) {
    begin_outage(State::refused);
    const Instant first = pacer.back_off(CauseClass::unreachable, now);
    EXPECT_EQ(pacer.back_off(CauseClass::unreachable, now + 25ms), first);
    now = first;
    EXPECT_THAT(back_offs(CauseClass::unreachable, 8),
                ElementsAre(100ms, 200ms, 400ms, 800ms, 1'600ms, 3'200ms, 5s, 5s));
}

TEST_F(PaceTable, a_late_reply_stops_the_probes_for_three_times_its_delay_up_to_120_s) {
    begin_outage(State::accepted);
    reply_after(999ms);
    EXPECT_FALSE(pacer.is_overloaded(now));
    reply_after(3s);
    EXPECT_THAT(probes_within(10s), ElementsAre(9s));
    reply_after(1min);
    EXPECT_FALSE(pacer.on_overdue(now + 119s));
    EXPECT_THAT(probes_within(121s), ElementsAre(120s));
}

TEST_F(PaceTable, a_holder_probes_unless_this_very_connection_shows_overload) {
    begin_outage(State::accepted);
    EXPECT_TRUE(probes(kLockExpires));
    reply_after(1s);
    now += 2'999ms;
    EXPECT_FALSE(probes(kLockExpires));
    now += 1ms;
    EXPECT_TRUE(probes(kLockExpires));
    reply_after(1s);
    attempt(State::accepted);
    EXPECT_TRUE(probes(kLockExpires));
}

TEST_F(PaceTable, a_holder_probes_three_times_and_its_locks_share_the_probes) {
    const Instant expiry = now + 100s, never = Instant::min();
    EXPECT_EQ(next_holder_probe(expiry, 100s, never, now), expiry - 30s);
    EXPECT_EQ(next_holder_probe(expiry, 100s, never, expiry - 30s), expiry - 15s);
    EXPECT_EQ(next_holder_probe(expiry, 100s, never, expiry - 15s), expiry - 7'500ms);
    EXPECT_FALSE(next_holder_probe(expiry, 100s, never, expiry - 7'500ms));
    EXPECT_EQ(next_holder_probe(expiry, 100s, expiry - 31s, expiry - 31s), expiry - 27s);
}

TEST_F(PaceTable, an_unknown_server_or_an_idle_connection_gets_one_early_probe_in_30_s) {
    attempt(State::accepted);
    EXPECT_THAT(probes_within(1s), ElementsAre(250ms));
    attempt(State::working);
    for (const std::size_t expected : {0U, 1U}) {
        now += 20s;
        pacer.on_question(kAddress, now);
        EXPECT_EQ(probes_within(1s).size(), expected);
    }
}

TEST_F(PaceTable, the_pause_after_a_needless_ping_begins_with_at_most_4_s_and_doubles) {
    for (const Nanos pause : {4s, 8s, 16s, 30s, 30s}) {
        pacer.on_needless_ping(now, now + 20s);
        now += 20s;
        EXPECT_EQ(pacer.earliest_ping() - now, pause);
    }
    now += 1h;
    pacer.on_needless_ping(now - 1s, now);
    EXPECT_EQ(pacer.earliest_ping() - now, 1s);
}

TEST_F(PaceTable, an_urged_client_asks_the_sentinels_every_250_ms_during_a_failover) {
    EXPECT_EQ(pacer.on_failover_pending(1min, now), now + 1s);
    EXPECT_EQ(pacer.earliest_attempt(now), now + 250ms);
}

}  // namespace
}  // namespace quorumlock::nodes
