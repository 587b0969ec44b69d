// Rules G1, G3, G4, G7 and G12.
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
    EXPECT_FALSE(quarantines.decide_first_start(kNow)) << "the others are old";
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

/// One client, and what the record of each server tells it.
struct RestartClient {
    explicit RestartClient(Nanos span = kSpan, RestartGuard mode = RestartGuard::automatic)
        : quarantines(mode, span, 3) {}
    /// Returns how long the server's quarantine lasts from `now`.
    Nanos meet(int node, std::string_view run_id, Nanos uptime, RestartClient* writer = nullptr,
               Instant now = kNow) {
        nodes::ServerIdentity server = up_for(uptime, now);
        server.run_id = run_id;
        if (writer != nullptr) server.record = writer->quarantines.record().entries(now);
        return std::max(quarantines.on_handshake(node, server, now).quarantined_until, now) - now;
    }
    void find_first_start() {
        meet(0, "a", 5s), meet(1, "b", 5s), meet(2, "c", 5s);
        EXPECT_TRUE(quarantines.decide_first_start(kNow));
    }
    Quarantines quarantines;
};

TEST(Quarantines, a_first_start_needs_a_reply_of_every_server) {
    RestartClient client;
    client.meet(0, "a", 5s), client.meet(2, "c", 5s);
    EXPECT_FALSE(client.quarantines.decide_first_start(kNow)) << "the third one may have a lock";
    EXPECT_TRUE(client.quarantines.first_start_lacks_nodes(kNow));
    client.meet(1, "b", 3s, nullptr, kNow + 19s);
    EXPECT_TRUE(client.quarantines.decide_first_start(kNow + 20s));
    EXPECT_EQ(client.quarantines.review(kNow + 20s).size(), 3U);
    EXPECT_EQ(client.quarantines.quarantined(kNow + 20s), 0U);
    EXPECT_FALSE(client.quarantines.decide_first_start(kNow + 20s)) << "only once";
    EXPECT_EQ(
        client.quarantines.on_handshake(0, restarted(0s, kNow + 30s), kNow + 30s).quarantined_until,
        kNow + 90s);
}

TEST(Quarantines, later_clients_need_not_see_all_servers_of_a_first_start) {
    RestartClient first, later;
    first.find_first_start();
    EXPECT_EQ(later.meet(0, "a", 5s), 55s) << "the record has not arrived there";
    EXPECT_EQ(later.meet(1, "b", 5s, &first), 0s);
    const auto changes = later.quarantines.review(kNow);
    ASSERT_EQ(changes.size(), 1U);
    EXPECT_EQ(changes[0].run_id, "a");
    EXPECT_EQ(changes[0].until, Instant{});
}

TEST(Quarantines, a_server_that_restarts_after_the_first_start_is_not_part_of_it) {
    RestartClient first, later;
    first.find_first_start();
    EXPECT_EQ(later.meet(0, "a2", 2s), 58s);
    EXPECT_EQ(later.meet(1, "b2", 2s), 58s);
    EXPECT_EQ(later.meet(2, "c", 5s, &first), 0s);
    EXPECT_FALSE(later.quarantines.decide_first_start(kNow));
    EXPECT_TRUE(later.quarantines.review(kNow).empty());
}

TEST(Quarantines, servers_that_started_while_locks_were_in_use_are_not_a_first_start) {
    RestartClient holder, later;
    holder.quarantines.record().add_use(kSpan, kNow - 10s);
    later.meet(0, "a", 6s, &holder), later.meet(1, "b", 4s), later.meet(2, "c", 2s);
    EXPECT_FALSE(later.quarantines.decide_first_start(kNow));
    EXPECT_TRUE(later.quarantines.review(kNow).empty());
    EXPECT_EQ(later.quarantines.quarantined(kNow), 3U);
}

TEST(Quarantines, one_old_server_means_that_this_is_not_a_first_start) {
    RestartClient client;
    client.meet(0, "a", 5s), client.meet(1, "b", 5s), client.meet(2, "c", 50s);
    EXPECT_FALSE(client.quarantines.decide_first_start(kNow + 10s)) << "by its age at the decision";
}

TEST(Quarantines, a_server_that_hides_its_age_means_that_this_is_not_a_first_start) {
    RestartClient client;
    client.meet(0, "a", 5s), client.meet(1, "b", 5s);
    client.quarantines.on_handshake(2, {}, kNow);
    EXPECT_FALSE(client.quarantines.decide_first_start(kNow + 1s)) << "it may be old";
    EXPECT_EQ(client.quarantines.quarantined(kNow), 2U);
}

TEST(Quarantines, strict_knows_no_first_start) {
    RestartClient first, strict(kSpan, RestartGuard::strict);
    first.find_first_start();
    EXPECT_EQ(strict.meet(0, "a", 5s, &first), 55s + kCutOffPrimaryGrants);
    strict.meet(1, "b", 5s), strict.meet(2, "c", 5s);
    EXPECT_FALSE(strict.quarantines.decide_first_start(kNow));
}

TEST(Quarantines, the_longest_locks_of_any_client_decide) {
    RestartClient patient, client;
    patient.quarantines.record().add_use(1h, kNow - 10min);
    EXPECT_EQ(client.meet(0, "a", 5min), 0s) << "it has lost its record too";
    EXPECT_EQ(client.meet(1, "b", 24h, &patient), 0s);
    const auto changes = client.quarantines.review(kNow);
    ASSERT_EQ(changes.size(), 1U);
    EXPECT_EQ(changes[0].until, kNow + 55min);
    EXPECT_EQ(client.meet(2, "c", 15min), 0s) << "it started before those locks";
}

TEST(Quarantines, a_max_ttl_that_is_no_longer_in_use_is_forgotten) {
    RestartClient patient, client;
    patient.quarantines.record().add_use(1h, kNow);
    client.meet(1, "b", 24h, &patient);
    EXPECT_EQ(client.meet(0, "a", 0s, nullptr, kNow + 119min), 1h);
    EXPECT_EQ(client.meet(2, "c", 0s, nullptr, kNow + 2h), kSpan);
    EXPECT_TRUE(client.quarantines.review(kNow + 2h).empty()) << "what has begun stays";
}

TEST(Quarantines, entries_that_make_no_sense_are_ignored) {
    RestartRecord record;
    std::vector<nodes::RecordEntry> entries;
    for (const char* text :
         {"quarantine-ms -1", "quarantine-ms 4000000000", "quarantine-ms x", "?"}) {
        entries.push_back({text, kNow - 1h, kNow + 1h});
    }
    record.merge(entries, kNow);
    EXPECT_TRUE(record.entries(kNow).empty());
    entries = {{"quarantine-ms 1000", kNow, kNow + 1000h}};
    record.merge(entries, kNow);
    EXPECT_EQ(record.entries(kNow)[0].until, kNow + 2s);
}

TEST(Quarantines, the_only_server_is_quarantined_if_it_has_a_predecessor_and_renews_meanwhile) {
    Quarantines quarantines(RestartGuard::automatic, kSpan, 1);
    EXPECT_LE(quarantines.on_handshake(0, up_for(5s), kNow).quarantined_until, kNow) << "it is new";
    for (const nodes::ServerIdentity& past : {restarted(5s), replaced(24h)}) {
        const nodes::Admission admission = quarantines.on_handshake(0, past, kNow);
        EXPECT_EQ(admission.quarantined_until, kNow + (past.replaced ? 75s : 60s));
        EXPECT_TRUE(admission.renews);
    }
}

TEST(Quarantines, strict_quarantines_the_only_server_also_if_it_is_new) {
    Quarantines strict(RestartGuard::strict, kSpan, 1);
    EXPECT_EQ(strict.on_handshake(0, up_for(5s), kNow).quarantined_until,
              kNow + 55s + kCutOffPrimaryGrants);
    EXPECT_EQ(strict.on_handshake(0, restarted(), kNow).quarantined_until,
              kNow + 60s + kCutOffPrimaryGrants);
}

nodes::ServerIdentity marked(const nodes::ServerLoss& loss, std::string_view run_id = "a") {
    return {.run_id = run_id, .started = kNow - 20s, .loss = loss};
}

TEST(Quarantines, a_mark_starts_a_quarantine_at_its_date) {
    using enum RestartGuard;
    const struct {
        RestartGuard mode;
        int nodes;
        bool in_failover;
        Nanos left;
        bool renews;
    } rows[] = {
        {automatic, 1, false, 50s, true}, {automatic, 1, true, 65s, true},
        {automatic, 3, false, 50s, true}, {automatic, 3, true, 65s, false},
        {strict, 1, false, 65s, true},    {strict, 1, true, 65s, false},
    };
    for (const auto& row : rows) {
        SCOPED_TRACE(::testing::Message() << "row " << &row - rows + 1);
        Quarantines quarantines(row.mode, kSpan, row.nodes);
        const nodes::Admission admission = quarantines.on_handshake(
            0, marked({.at = kNow - 10s, .in_failover = row.in_failover}), kNow);
        EXPECT_EQ(admission.quarantined_until, kNow + row.left);
        EXPECT_EQ(admission.renews, row.renews);
        EXPECT_TRUE(quarantines.follows_restart(kNow));
    }
}

TEST(Quarantines, the_date_of_a_mark_takes_precedence_over_what_the_client_has_seen) {
    Quarantines quarantines(RestartGuard::automatic, kSpan, 1);
    nodes::ServerIdentity server = marked({.at = kNow - 1h});
    server.restarted = true;
    EXPECT_LE(quarantines.on_handshake(0, server, kNow).quarantined_until, kNow);
}

TEST(Quarantines, one_mark_that_shows_a_loss_rules_out_a_first_start) {
    RestartClient client;
    client.meet(0, "a", 5s), client.meet(1, "b", 5s);
    client.quarantines.on_handshake(2, marked({.at = kNow - 20s}, "c"), kNow);
    EXPECT_FALSE(client.quarantines.decide_first_start(kNow));
    EXPECT_EQ(client.quarantines.quarantined(kNow), 3U);
}

TEST(Quarantines, the_longest_locks_of_any_client_decide_on_the_only_node_too) {
    Quarantines quarantines(RestartGuard::automatic, kSpan, 1);
    quarantines.record().add_use(1h, kNow - 10min);
    EXPECT_EQ(quarantines.on_handshake(0, marked({.at = kNow}), kNow).quarantined_until, kNow + 1h);
}

TEST(Quarantines, an_operator_ends_a_quarantine_unless_it_is_strict) {
    for (const RestartGuard mode : {RestartGuard::automatic, RestartGuard::strict}) {
        Quarantines quarantines(mode, kSpan, 1);
        quarantines.on_handshake(0, marked({.at = kNow}), kNow);
        const auto admission = quarantines.on_loss(0, "a", {.at = kNow, .is_ruled_out = true});
        EXPECT_EQ(admission.quarantined_until > kNow, mode == RestartGuard::strict);
        EXPECT_TRUE(quarantines.review(kNow).empty());
        EXPECT_EQ(quarantines.quarantined(kNow), mode == RestartGuard::strict ? 1U : 0U);
    }
}

TEST(Quarantines, holders_learn_the_most_that_a_quarantined_server_may_have_granted) {
    using enum nodes::ServerLoss::Grants;
    Quarantines quarantines(RestartGuard::automatic, kSpan, 1);
    EXPECT_EQ(quarantines.grants_since_loss(kNow), some);
    quarantines.on_handshake(0, marked({.at = kNow, .grants = none}), kNow);
    EXPECT_EQ(quarantines.grants_since_loss(kNow), none);
    EXPECT_EQ(quarantines.grants_since_loss(kNow + kSpan), some);
    quarantines.on_handshake(0, restarted(), kNow);
    EXPECT_EQ(quarantines.grants_since_loss(kNow), unknown);
    quarantines.on_loss(0, "a", {.at = kNow, .grants = some});
    EXPECT_EQ(quarantines.grants_since_loss(kNow), some);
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
