// Rule G1.
#include "lib/protocol/quarantine.h"

#include <gtest/gtest.h>

namespace quorumlock::protocol {
namespace {

using namespace std::chrono_literals;

constexpr Instant kNow = Instant(1000s);
constexpr Nanos kSpan = 60s;

nodes::ServerIdentity up_for(Nanos uptime, Instant now = kNow) {
    nodes::ServerIdentity past;
    past.started = now - uptime;
    return past;
}

TEST(Quarantines, lasts_until_the_longest_lock_has_ended_by_any_clock) {
    EXPECT_EQ(quarantine_span(60s, 10'000), 60s + 600ms + 2ms + 1s);
    EXPECT_EQ(quarantine_span(10ms, 0), 10ms + 2ms + 1s);
}

nodes::ServerIdentity restarted(Nanos uptime = 0s, Instant now = kNow) {
    nodes::ServerIdentity past = up_for(uptime, now);
    past.restarted = true;
    return past;
}
nodes::ServerIdentity replaced(Nanos uptime, Instant now = kNow) {
    nodes::ServerIdentity past = up_for(uptime, now);
    past.replaced = true;
    return past;
}

TEST(Quarantines, a_young_server_grants_nothing_in_its_first_minute) {
    Quarantines quarantines(RestartGuard::automatic, kSpan, 3);
    EXPECT_EQ(quarantines.on_handshake(0, up_for(17s), kNow).quarantined_until, kNow + 43s);
    EXPECT_LE(quarantines.on_handshake(1, up_for(60s), kNow).quarantined_until, kNow);
    EXPECT_LE(quarantines.on_handshake(2, up_for(24h), kNow).quarantined_until, kNow);
    EXPECT_TRUE(quarantines.decide(kNow).empty()) << "the others are old";
    EXPECT_EQ(quarantines.quarantined(kNow), 1U);
    EXPECT_EQ(quarantines.quarantined(kNow + 43s), 0U);
    nodes::ServerIdentity again = up_for(18s, kNow + 1s);
    again.again = true;
    EXPECT_LE(quarantines.on_handshake(0, again, kNow + 1s).quarantined_until, kNow)
        << "its node knows";
    EXPECT_EQ(quarantines.quarantined(kNow + 1s), 1U);
}

TEST(Quarantines, each_server_of_a_cluster_is_judged_by_its_own_age) {
    Quarantines quarantines(RestartGuard::strict, kSpan, 1);
    EXPECT_LE(quarantines.on_handshake(0, up_for(24h), kNow).quarantined_until, kNow);
    EXPECT_EQ(quarantines.on_handshake(0, up_for(5s), kNow).quarantined_until,
              kNow + 55s + kCutOffPrimaryGrants);
    EXPECT_LE(quarantines.on_handshake(0, up_for(24h), kNow).quarantined_until, kNow);
    EXPECT_EQ(quarantines.quarantined(kNow), 1U);
}

TEST(Quarantines, a_server_that_restarted_renews_what_it_still_has) {
    Quarantines quarantines(RestartGuard::strict, kSpan, 3);
    EXPECT_TRUE(quarantines.on_handshake(0, up_for(17s), kNow).renews);
    EXPECT_TRUE(quarantines.on_handshake(1, restarted(), kNow).renews);
    EXPECT_FALSE(quarantines.on_handshake(2, replaced(24h), kNow).renews)
        << "others may have had its place";
}

TEST(Quarantines, a_first_start_is_decided_when_a_quorum_is_known) {
    Quarantines quarantines(RestartGuard::automatic, kSpan, 3);
    quarantines.on_handshake(0, up_for(5s), kNow);
    EXPECT_FALSE(quarantines.can_decide());
    EXPECT_TRUE(quarantines.decide(kNow).empty());
    quarantines.on_handshake(2, up_for(1s, kNow + 20s), kNow + 20s);
    EXPECT_TRUE(quarantines.can_decide());
    EXPECT_EQ(quarantines.first_start(kNow + 20s), NodeSet::only(0) | NodeSet::only(2));
    EXPECT_EQ(quarantines.decide(kNow + 20s), NodeSet::only(0) | NodeSet::only(2));
    EXPECT_FALSE(quarantines.can_decide());
    EXPECT_LE(quarantines.on_handshake(0, up_for(26s, kNow + 21s), kNow + 21s).quarantined_until,
              kNow + 21s);
    EXPECT_LE(quarantines.on_handshake(1, up_for(3s, kNow + 22s), kNow + 22s).quarantined_until,
              kNow + 22s)
        << "it started before the decision";
    EXPECT_EQ(quarantines.on_handshake(0, restarted(0s, kNow + 30s), kNow + 30s).quarantined_until,
              kNow + 90s);
}

TEST(Quarantines, a_server_that_starts_after_the_first_start_is_quarantined) {
    Quarantines quarantines(RestartGuard::automatic, kSpan, 3);
    quarantines.on_handshake(0, up_for(5s), kNow);
    quarantines.on_handshake(1, up_for(5s), kNow);
    (void)quarantines.decide(kNow);
    EXPECT_EQ(quarantines.on_handshake(2, up_for(1s, kNow + 20s), kNow + 20s).quarantined_until,
              kNow + 79s);
}

TEST(Quarantines, one_old_server_means_that_this_is_not_a_first_start) {
    Quarantines quarantines(RestartGuard::automatic, kSpan, 3);
    quarantines.on_handshake(0, up_for(5s), kNow);
    quarantines.on_handshake(1, up_for(5s), kNow);
    quarantines.on_handshake(2, up_for(50s), kNow);
    EXPECT_FALSE(quarantines.first_start(kNow + 9s).empty());
    EXPECT_TRUE(quarantines.first_start(kNow + 10s).empty()) << "by its age at the decision";
    EXPECT_TRUE(quarantines.decide(kNow + 10s).empty());
    EXPECT_FALSE(quarantines.can_decide()) << "once and for all";
}

TEST(Quarantines, a_node_that_may_vote_already_means_that_this_is_not_a_first_start) {
    Quarantines quarantines(RestartGuard::automatic, kSpan, 3);
    quarantines.on_handshake(0, up_for(5s), kNow);
    quarantines.on_handshake(1, up_for(5s), kNow);
    quarantines.on_handshake(2, {}, kNow);
    EXPECT_TRUE(quarantines.decide(kNow, NodeSet::only(2)).empty()) << "it may be old";
    EXPECT_EQ(quarantines.quarantined(kNow), 2U);
    EXPECT_FALSE(quarantines.can_decide());
}

TEST(Quarantines, strict_knows_no_first_start) {
    Quarantines quarantines(RestartGuard::strict, kSpan, 3);
    for (int node = 0; node < 3; ++node) {
        EXPECT_EQ(quarantines.on_handshake(node, up_for(5s), kNow).quarantined_until,
                  kNow + 55s + kCutOffPrimaryGrants);
    }
    EXPECT_TRUE(quarantines.decide(kNow).empty());
}

TEST(Quarantines, the_only_server_goes_on_at_once_unless_strict) {
    Quarantines quarantines(RestartGuard::automatic, kSpan, 1);
    for (const nodes::ServerIdentity& past : {up_for(5s), restarted(), replaced(24h)}) {
        const nodes::Admission quarantine = quarantines.on_handshake(0, past, kNow);
        EXPECT_LE(quarantine.quarantined_until, kNow);
        EXPECT_TRUE(quarantine.waived);
    }
    EXPECT_FALSE(quarantines.can_decide());
    EXPECT_FALSE(
        Quarantines(RestartGuard::automatic, kSpan, 1).on_handshake(0, up_for(24h), kNow).waived);
    Quarantines strict(RestartGuard::strict, kSpan, 1);
    EXPECT_EQ(strict.on_handshake(0, up_for(5s), kNow).quarantined_until,
              kNow + 55s + kCutOffPrimaryGrants);
    EXPECT_EQ(strict.on_handshake(0, restarted(), kNow).quarantined_until,
              kNow + 60s + kCutOffPrimaryGrants);
}

TEST(Quarantines, off_guards_nobody) {
    Quarantines quarantines(RestartGuard::off, kSpan, 1);
    EXPECT_LE(quarantines.on_handshake(0, restarted(), kNow).quarantined_until, kNow);
}

// A promoted replica has its primary's data. An address may also have moved to another server that
// started long ago. In both cases the former server may still grant locks for a while.
TEST(Quarantines, a_server_with_other_data_is_quarantined_from_the_change_for_longer) {
    Quarantines quarantines(RestartGuard::automatic, kSpan, 3);
    constexpr Nanos kLonger = kSpan + kCutOffPrimaryGrants;
    quarantines.on_handshake(0, up_for(24h), kNow);
    EXPECT_EQ(quarantines.on_handshake(0, replaced(25h, kNow + 1h), kNow + 1h).quarantined_until,
              kNow + 1h + kLonger);
    nodes::ServerIdentity known = replaced(25h, kNow + 2h);
    known.replaced_at = kNow + 2h - 70s;
    EXPECT_EQ(quarantines.on_handshake(0, known, kNow + 2h).quarantined_until,
              kNow + 2h - 70s + kLonger);
    known.replaced_at = kNow + 2h - kLonger;
    EXPECT_LE(quarantines.on_handshake(0, known, kNow + 2h).quarantined_until, kNow + 2h)
        << "it is over";
}

TEST(Quarantines, a_server_of_unknown_age_is_quarantined_only_when_it_is_seen_to_restart) {
    Quarantines quarantines(RestartGuard::strict, kSpan, 1);
    nodes::ServerIdentity unknown;
    EXPECT_LE(quarantines.on_handshake(0, unknown, kNow).quarantined_until, kNow);
    unknown.restarted = true;
    EXPECT_EQ(quarantines.on_handshake(0, unknown, kNow + 1s).quarantined_until,
              kNow + 1s + kSpan + kCutOffPrimaryGrants);
}

}  // namespace
}  // namespace quorumlock::protocol
