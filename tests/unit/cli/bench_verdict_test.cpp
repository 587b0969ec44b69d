// What `bench` concludes from runs whose cause is known.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <iterator>

#include "lib/base/cause_parts.h"
#include "tests/unit/cli/bench_model.h"
#include "tools/cli/bench/ramp.h"
#include "tools/cli/bench/run_error.h"
#include "tools/cli/bench/verdict.h"

namespace quorumlock::cli::bench_model {
namespace {

Cause busy_reply(const std::string& reply) {
    return CauseParts{.kind = CauseClass::busy, .what = reply, .reply = reply}.cause();
}

using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::StartsWith;

constexpr Workload kOneThread{"one thread"};
constexpr Workload kWorkloads[] = {
    kOneThread,
    {.name = "workers", .workers = 4},
    {.name = "rate", .workers = 1024, .rate = 100},
    {.name = "pause", .hold = 3},
    {.name = "contended", .workers = 4, .hold = 5, .contended = true}};

struct Situation {
    const char* name;
    World world;
    const char* headline;  ///< A regular expression.
    const char* flagged;   ///< The servers that get a verdict.
    std::size_t outages = 0;
};

std::vector<Situation> delays() {
    const char* const figures = "^[0-9.,]+ cycles a second: p50 .*, p99 .*, max ";
    const Server far{250}, often{.frozen = repeated(5, 1500, 300)}, once{.frozen = {{3017, 4017}}};
    return {
        {"nothing wrong", {}, figures, ""},
        {"a busy client", {.client_paused = repeated(20, 400, 12)}, figures, ""},
        {"one is slower", {.c = {20}}, "^c is slow: its p50 is 20 ms", "c"},
        {"two are slower", {.b = {30}, .c = {30}}, "^b and c are slow: their p50 is 30 ms", "bc"},
        {"all are far", {far, far, far}, figures, ""},
        {"all are very far", {{700}, {700}, {700}}, figures, ""},
        {"one stalls once",
         {.b = {.frozen = {{3017, 3217}}}},
         "^b stalls: it alone was slow once",
         "b"},
        {"one stalls often",
         {.b = {.frozen = repeated(7, 1300, 50)}},
         "^b stalls: it alone was slow 7 times",
         "b"},
        {"one stalls in each slice",
         {.b = {.frozen = repeated(50, 100, 30)}},
         "^b stalls: it alone was slow 50 times, for up to [23]. ms$",
         "b"},
        {"a distant one stalls",
         {.b = {10, often.frozen}, .c = {10}},
         "^b is slow: .*; stalls: it alone was slow 5 times.*c is slow: [^;]*$",
         "bc"},
        {"one lags for a while",
         {.b = {.lagging = {{3000, 4500}}}},
         "^b stalls: .* once, for 1.. s, with replies of up to 8. ms",
         "b"},
        {"one is frozen", {.b = once}, "^b was unresponsive for (1.0 s|99. ms)$", "b"},
        {"two stall together",
         {.b = often, .c = often},
         "^b stalls: it was slow 5 times.* with c",
         "bc"},
        {"two stall in turns",
         {.b = often, .c = {.frozen = repeated(3, 2300, 200)}},
         "^b stalls: .* 5 times.*c stalls: .* 3 times",
         "bc"},
        {"all stall for 1 s",
         {once, once, once},
         "^Locks were unavailable for (1.0 s|99. ms)$",
         "abc",
         1},
        {"all stall often",
         {often, often, often},
         "^All servers or the network stalled 5 times",
         ""},
    };
}

std::vector<Situation> faults() {
    const Server far{250}, killed{.not_ready = {{3000, kLength + 1000, CauseClass::unreachable}}};
    const Server gone{.not_ready = {{3000, 3400, CauseClass::unreachable}}};
    const Server full{.erring = {{3000, 5000, CauseClass::no_space}}};
    const Server forbidden{.erring = {{0, 2 * kLength, CauseClass::rejected}}};
    const std::vector<Period> throttled = repeated(95, 100, 60);
    return {
        {"one is killed", {.c = killed}, "^c was down for 8.0 s$", "c"},
        {"two are away", {.b = gone, .c = gone}, "^Locks were unavailable for 400 ms", "bc", 1},
        {"one is restarted",
         {.c = {.not_ready = {{2000, 2500, CauseClass::unreachable},
                              {2500, 8500, CauseClass::quarantined}}}},
         "^c was down for 500 ms and quarantined for 6.0 s$",
         "c"},
        {"one has no memory", {.a = full}, "^a refused locks for 2.0 s: why$", "a"},
        {"all have no memory", {full, full, full}, "^a, b and c refused locks", "abc", 1},
        {"all reject the user", {forbidden, forbidden, forbidden}, "refused locks .*: why", "abc"},
        {"the client is paused",
         {.client_paused = {{3017, 4017}}},
         "^This process was paused once",
         ""},
        {"the client is throttled",
         {.client_paused = throttled},
         "^This process was paused 95 times",
         ""},
        {"it is throttled, and all are far",
         {far, far, far, throttled},
         "^This process was paused",
         ""},
        {"it is throttled, and one is killed",
         {.c = killed, .client_paused = throttled},
         "^c was down",
         "c"},
    };
}

std::string flagged(const Conclusion& conclusion) {
    std::string names;
    for (std::size_t i = 0; i < conclusion.servers.size(); ++i) {
        if (!conclusion.servers[i].text.empty()) names += static_cast<char>('a' + i);
    }
    return names;
}

TEST(BenchVerdict, names_the_cause_in_each_workload) {
    std::vector<Situation> situations = delays();
    std::ranges::copy(faults(), std::back_inserter(situations));
    for (const Situation& situation : situations) {
        for (const Workload& workload : kWorkloads) {
            SCOPED_TRACE(std::string(situation.name) + ", " + workload.name);
            const Conclusion said = conclude(bench_model::Run(situation.world, workload).record());
            EXPECT_THAT(said.headline, ContainsRegex(situation.headline));
            EXPECT_EQ(flagged(said), situation.flagged);
            EXPECT_EQ(said.outages.size(), situation.outages);
        }
    }
}

BenchRecord record_of(const World& world, const Workload& workload = kOneThread) {
    return Run(world, workload).record();
}

TEST(BenchVerdict, long_holds_and_low_rates_are_no_outage) {
    for (const Workload& workload : {Workload{.workers = 3, .hold = 900, .contended = true},
                                     Workload{.workers = 1024, .rate = 0.2}}) {
        EXPECT_THAT(conclude(record_of({}, workload)).verdicts, IsEmpty());
    }
}

TEST(BenchVerdict, a_missed_rate_comes_first) {
    const Conclusion said = conclude(record_of({{5}, {5}, {5}}, {.workers = 2, .rate = 1000}));
    EXPECT_THAT(said.headline, StartsWith("This run reached 200 of 1,000 cycles a second: cycles "
                                          "waited for a free worker (--workers 2)"));
    EXPECT_EQ(flagged(said), "");
    EXPECT_THAT(said.outages, IsEmpty());
}

TEST(BenchVerdict, a_rate_is_missed_if_the_servers_queue_its_cycles) {
    BenchRecord record;
    for (int i = 0; i < 1000; ++i) record.add({ms(i), ms(4 * i), ms(4 * i), ms(4 * i + 1)}, true);
    record.pace.rate = 1000;
    record.length = ms(4000);
    EXPECT_THAT(conclude(record).headline, StartsWith("This run reached 250 of 1,000 cycles"));
}

TEST(BenchVerdict, the_headline_of_an_outage_also_names_a_missed_rate) {
    const Server gone{.not_ready = {{3000, 7000, CauseClass::unreachable}}};
    const Conclusion said = conclude(record_of({gone, gone}, {.workers = 1024, .rate = 100}));
    EXPECT_EQ(said.headline,
              "Locks were unavailable for 4.0 s; this run reached 60 of 100 cycles a second");
    EXPECT_EQ(said.outages.at(0).failed, 400);
    EXPECT_THAT(said.outages.at(0).servers, ElementsAre("a", "b"));
}

TEST(BenchVerdict, distance_does_not_put_a_step_behind) {
    const BenchRecord record = record_of({{400}, {400}, {400}}, {.workers = 1024, .rate = 20});
    EXPECT_FALSE(record.started_late());
    EXPECT_NEAR(record.rate_reached(record.length), 20, 0.1);
    EXPECT_TRUE(record_of({{400}, {400}, {400}}, {.workers = 4, .rate = 20}).started_late());
}

TEST(BenchVerdict, the_overload_of_a_ramp_blames_no_server) {
    BenchRecord record = record_of({.b = {.frozen = {{8017, 8317}}}});
    record.servers[0].add_failure(ms(9000), {});
    record.steps = {{.rate = 500}, {.rate = 700, .p10 = ms(80), .slow = true, .began = ms(7000)}};
    EXPECT_THAT(conclude(record).headline, StartsWith("Latency breaks between 500 and 700"));
    EXPECT_EQ(flagged(conclude(record)), "");
    record.steps.back().slow = false;
    EXPECT_EQ(flagged(conclude(record)), "ab");
}

TEST(BenchVerdict, a_step_is_overloaded_only_if_nearly_all_its_cycles_are_slow) {
    const auto step_on = [](const Server& each) {
        const BenchRecord own = record_of({each, each, each}, {.workers = 1024, .rate = 100});
        return ramp_step(own, 100, own.length);
    };
    const auto flagged_if_slow_for = [&](double length) {
        BenchRecord record = record_of({.b = {.frozen = {{8017, 8317}}}});
        record.steps = {step_on({}), step_on({.lagging = {{0, length}}})};
        record.steps.back().slow = true;
        record.steps.back().began = ms(7000);
        return flagged(conclude(record));
    };
    EXPECT_EQ(flagged_if_slow_for(7'000), "b");
    EXPECT_EQ(flagged_if_slow_for(10'000), "");
}

TEST(BenchVerdict, a_stall_that_breaks_a_ramp_is_named) {
    BenchRecord record = record_of({.b = {.frozen = {{8017, 8317}}}});
    record.steps = {{.rate = 500}, {.rate = 700, .slow = true, .began = ms(7000)}};
    EXPECT_EQ(flagged(conclude(record)), "b");
    record.steps.back().p50 = ms(80);
    EXPECT_EQ(flagged(conclude(record)), "b") << "frequent stalls raise the p50 too";
    record.steps.back().behind = true;
    EXPECT_EQ(flagged(conclude(record)), "");
}

TEST(BenchVerdict, a_cpu_limit_shortens_neither_a_stall_nor_an_outage) {
    constexpr Workload kPaced{.workers = 1024, .rate = 200};
    const std::vector<Period> throttled = repeated(95, 100, 60);
    EXPECT_THAT(
        conclude(record_of({.b = {.frozen = {{3080, 3300}}}, .client_paused = throttled}, kPaced))
            .headline,
        ContainsRegex("^b stalls: .* once, for 22. ms"));
    EXPECT_THAT(conclude(record_of({.b = {.frozen = {{3140, 3580}}},
                                    .client_paused = repeated(45, 200, 120)},
                                   kPaced))
                    .headline,
                ContainsRegex("^b stalls: .* once, for 44. ms"));
    const Server frozen{.frozen = {{3090, 4190}}};
    EXPECT_EQ(conclude(record_of({frozen, frozen, frozen, throttled}, kPaced)).headline,
              "Locks were unavailable for 1.1 s");
}

TEST(BenchVerdict, the_jitter_of_a_distant_server_is_no_stall) {
    EXPECT_THAT(conclude(record_of({.c = {50, repeated(30, 300, 10)}})).headline,
                ContainsRegex("^c is slow: [^;]*$"));
}

TEST(BenchVerdict, a_lost_lock_is_blamed_on_servers_only_if_too_many_failed_to_renew) {
    std::vector<ServerRecord> servers(3);
    servers[0].failed_renewal = NodeReport{"a", NodeVote::failed, "why"};
    EXPECT_THAT(renewal_error(servers).message(), HasSubstr("--ttl"));
    servers[1].failed_renewal = servers[0].failed_renewal;
    EXPECT_THAT(renewal_error(servers).message(), HasSubstr("failed on 2 of 3 servers"));
}

TEST(BenchVerdict, an_error_that_needs_a_person_is_the_headline) {
    const Server once{.frozen = {{3000, 4000}}};
    BenchRecord record = record_of({once, once});
    record.error = run_error(Error(Errc::contended, "another client has it"));
    EXPECT_THAT(conclude(record).headline, StartsWith("Locks were unavailable"));
    record.error.keep_worse(
        run_error(Error(Errc::no_quorum, "no quorum",
                        {{"b", NodeVote::failed, "disk full", CauseClass::no_space}})));
    EXPECT_EQ(conclude(record).headline, "The run had an error: b: disk full");
}

void fail_cycles(BenchRecord& record, int count, bool acquired, const char* message,
                 const Cause& cause) {
    for (int i = 0; i < count; ++i) {
        // Each has its own name and times in its texts.
        const std::string own = i == 0 ? "" : " " + std::to_string(i);
        const Error error(Errc::no_quorum, message + own,
                          {{"a", NodeVote::failed, cause.text + own, cause.kind, cause.parts}});
        record.error.keep_worse(run_error(error));
        record.add({.acquired = acquired, .error = error}, /*well=*/false);
    }
    record.settle(0);
}

TEST(BenchVerdict, failed_cycles_quote_the_most_frequent_error_with_its_count) {
    BenchRecord record;
    fail_cycles(record, 2, true, "0 released", busy_reply("LOADING"));
    EXPECT_EQ(conclude(record).headline, "No cycle was completed: 0 released; a: LOADING");
    record.add({}, /*well=*/true);
    EXPECT_EQ(conclude(record).headline, "2 of 3 cycles failed: 0 released; a: LOADING");
    fail_cycles(record, 3, false, "0 granted", busy_reply("BUSY"));
    fail_cycles(record, 3, false, "0 granted", {CauseClass::unreachable, "refused"});
    fail_cycles(record, 2, false, "0 granted", busy_reply("LOADING"));
    BenchRecord of_child;
    fail_cycles(of_child, 2, false, "0 granted", busy_reply("LOADING"));
    of_child = BenchRecord::from_bytes(of_child.to_bytes());
    record.merge(of_child);
    EXPECT_EQ(conclude(record).headline,
              "12 of 13 cycles failed, 4 of them with this error: 0 granted; a: LOADING");
}

TEST(BenchVerdict, a_rare_error_that_needs_a_person_does_not_explain_all_failed_cycles) {
    BenchRecord record;
    record.add({}, /*well=*/true);
    fail_cycles(record, 1, false, "0 granted", {CauseClass::no_space, "OOM"});
    EXPECT_EQ(conclude(record).headline, "1 of 2 cycles failed: a: OOM");
    EXPECT_EQ(conclude(record).verdicts.size(), 1);
    fail_cycles(record, 5, false, "0 granted", {CauseClass::unreachable, "refused"});
    const Conclusion said = conclude(record);
    EXPECT_EQ(said.headline, "The run had an error: a: OOM");
    EXPECT_EQ(said.verdicts.at(1).text,
              "6 of 7 cycles failed, 5 of them with this error: 0 granted; a: refused");
}

TEST(BenchVerdict, failed_requests_quote_the_most_frequent_error_with_its_count) {
    BenchRecord record = record_of({});
    record.servers[0].add_failure(0, {CauseClass::broken, "reset"});
    for (int i = 0; i < 3; ++i) record.servers[0].add_failure(ms(i), timeout_cause());
    record.servers = BenchRecord::from_bytes(record.to_bytes()).servers;
    EXPECT_EQ(conclude(record).headline,
              "a failed 4 requests, 3 of them with this error: no reply within --node-timeout");
}

TEST(BenchVerdict, the_noise_of_a_busy_machine_blames_no_server) {
    EXPECT_EQ(flagged(conclude(record_of({.b = {.frozen = {{3017, 3047}}}}))), "");
    EXPECT_EQ(flagged(conclude(record_of({{.frozen = repeated(3, 1100, 20)},
                                          {.frozen = repeated(5, 1700, 30)},
                                          {.frozen = repeated(2, 4700, 35)}}))),
              "");
}

TEST(BenchVerdict, a_server_that_misses_a_few_votes_is_named_only_if_that_goes_on) {
    BenchRecord record = record_of({});
    for (int second = 0; second < 5; ++second) {
        EXPECT_EQ(flagged(conclude(record)), "");
        record.servers[0].add_failure(ms(1000 * second), {CauseClass::busy, "why"});
    }
    EXPECT_EQ(conclude(record).headline, "a failed 5 requests: why");
}

TEST(BenchVerdict, the_burst_after_a_pause_of_this_process_blames_no_server) {
    const Server queueing{.frozen = {{4017, 4317}}};
    const Conclusion said =
        conclude(record_of({.b = queueing, .c = queueing, .client_paused = {{3017, 4017}}},
                           {.workers = 1024, .rate = 100}));
    ASSERT_EQ(said.verdicts.size(), 1);
    EXPECT_EQ(said.verdicts[0].kind, "client_paused");
}

TEST(BenchVerdict, a_server_that_was_not_asked_in_one_stall_is_not_spared) {
    const Server often{.frozen = repeated(3, 2000, 300)};
    const Conclusion said = conclude(record_of({often, often, {.frozen = repeated(2, 2000, 300)}}));
    EXPECT_THAT(said.headline, StartsWith("All servers or the network stalled 3 times"));
    EXPECT_EQ(flagged(said), "");
}

/// Has a cycle of 1 ms every 10 ms, except in `gaps`. The cycle after a gap has waited through it.
BenchRecord with_gaps(const std::vector<Period>& gaps, const std::vector<Period>& absences) {
    BenchRecord record;
    record.length = ms(kLength);
    std::int64_t last = 0;
    for (std::int64_t now = 0; now < record.length; now += ms(10)) {
        if (std::ranges::any_of(gaps, [now](const Period& gap) { return gap.has(now); })) continue;
        record.add({std::exchange(last, now) + ms(9), now, now, now}, true);
    }
    record.servers.resize(1);
    for (const Period& each : absences)
        record.servers[0].absences.push_back({ms(each.from), ms(each.until)});
    return record;
}

TEST(BenchOutages, the_pause_of_a_contended_lock_belongs_to_the_recovery) {
    const Conclusion said = conclude(with_gaps({{2000, 4000}, {4200, 6000}}, {{2000, 4000}}));
    ASSERT_EQ(said.outages.size(), 1);
    EXPECT_EQ(said.outages[0].length(), ms(2000));
    EXPECT_EQ(said.outages[0].recovery, ms(2000));
    EXPECT_EQ(
        conclude(with_gaps({{2000, 4000}, {7000, 9000}}, {{2000, 4000}})).outages.at(0).recovery,
        0);
}

TEST(BenchOutages, parts_without_a_grant_between_them_are_one_outage) {
    const std::vector<Period> parts{{2000, 2900}, {3100, 4000}};
    EXPECT_EQ(conclude(with_gaps({{2000, 4000}}, parts)).outages.size(), 1);
    EXPECT_EQ(conclude(with_gaps(parts, parts)).outages.size(), 2);
}

TEST(BenchOutages, a_cluster_is_not_named_after_its_seed) {
    BenchRecord record = with_gaps({{2000, 4000}}, {{2000, 4000}});
    record.servers[0].name = "cluster seed:7000";
    record.servers[0].kind = "cluster";
    EXPECT_EQ(conclude(record).verdicts.at(1).text,
              "The cluster was down for 2.0 s in at least one shard");
}

/// The verdicts of these shards. The first one replies CLUSTERDOWN from 3 s to 5 s, but is not
/// asked from `last_ms` on.
std::vector<std::string> beside_cluster_down(BenchRecord shards, int last_ms = 5000) {
    const Cause cause = busy_reply("CLUSTERDOWN The cluster is down");
    shards.servers[0].absences.push_back({ms(3000), ms(5000), ServerState::refusing, cause});
    for (int at = 3000; at < last_ms; at += 50) shards.servers[0].add_failure(ms(at), cause);
    BenchRecord record = shards;
    record.servers = {{.name = "seed",
                       .kind = "cluster",
                       .version = "",
                       .answers = {},
                       .shards = shards.servers}};
    const Conclusion said = conclude(record);
    std::vector<std::string> texts;
    for (const ServerVerdict& shard : said.servers[0].shards) texts.push_back(shard.text);
    return texts;
}

TEST(BenchShards, cluster_down_is_no_fault_while_another_shard_is_down) {
    BenchRecord shards = record_of({.c = {.not_ready = {{1000, 4900, CauseClass::unreachable}}}});
    EXPECT_THAT(beside_cluster_down(shards), ElementsAre("", "", "was down for 3.9 s"));
    shards.servers[0].add_failure(ms(10), {CauseClass::broken, "reset"});
    EXPECT_EQ(beside_cluster_down(shards)[0], "failed 1 request: reset");
}

TEST(BenchShards, cluster_down_is_a_fault_only_if_other_shards_are_seen_to_work) {
    BenchRecord shards = record_of({.c = {.not_ready = {{7000, 9000, CauseClass::unreachable}}}});
    EXPECT_THAT(beside_cluster_down(shards)[0], StartsWith("refused locks for 2.0 s: CLUSTERDOWN"));
    shards.servers.resize(1);
    EXPECT_THAT(beside_cluster_down(shards), ElementsAre(""));
}

TEST(BenchShards, only_a_missing_shard_excuses_cluster_down) {
    const auto beside = [](ServerState state, const Cause& cause) {
        BenchRecord shards = record_of({});
        shards.servers[2].absences.push_back({ms(3200), ms(4800), state, cause});
        return beside_cluster_down(shards)[0];
    };
    const auto is_blamed = StartsWith("refused locks for 2.0 s: CLUSTERDOWN");
    EXPECT_THAT(beside(ServerState::refusing, {CauseClass::no_space, "NOREPLICAS"}), is_blamed);
    EXPECT_THAT(beside(ServerState::rejecting, {CauseClass::rejected, "NOPERM"}), is_blamed);
    EXPECT_THAT(beside(ServerState::quarantined, {}), is_blamed);
    EXPECT_EQ(beside(ServerState::refusing, busy_reply("CLUSTERDOWN")), "");
    EXPECT_EQ(beside(ServerState::disconnected, {}), "");
    EXPECT_EQ(beside(ServerState::silent, {}), "");
}

TEST(BenchShards, a_restarted_shard_is_blamed_from_when_the_others_work_again) {
    const Cause cause = busy_reply("CLUSTERDOWN");
    BenchRecord shards = record_of({});
    shards.servers[0].absences.push_back({ms(1000), ms(3000), ServerState::down, {}});
    shards.servers[1].absences.push_back({ms(2000), ms(3100), ServerState::refusing, cause});
    shards.servers[2].absences.push_back({ms(2100), ms(3300), ServerState::refusing, cause});
    for (int at = 2100; at < 3100; at += 50) {
        shards.servers[1].add_failure(ms(at), cause);
        shards.servers[2].add_failure(ms(at), cause);
    }
    EXPECT_THAT(beside_cluster_down(shards),
                ElementsAre(StartsWith("was down for 2.0 s; refused locks for 1.7 s: CLUSTERDOWN"),
                            "", ""));
}

TEST(BenchShards, only_the_time_of_another_shards_absence_is_excused) {
    BenchRecord shards = record_of({});
    shards.servers[2].absences.push_back({ms(3800), ms(4200), ServerState::down, {}});
    EXPECT_THAT(beside_cluster_down(shards)[0], StartsWith("refused locks for 1.6 s"));
}

TEST(BenchShards, a_shard_is_not_blamed_for_the_time_until_its_next_request) {
    BenchRecord shards = record_of({});
    shards.servers[2].absences.push_back({ms(1000), ms(3300), ServerState::down, {}});
    EXPECT_EQ(beside_cluster_down(shards, /*last_ms=*/3500)[0], "");
}

TEST(BenchOutages, are_cut_at_both_ends_of_the_counting) {
    const Conclusion said =
        conclude(with_gaps({{9000, kLength}}, {{-900, -200}, {9000, 2 * kLength}}));
    EXPECT_EQ(said.warmup_outage, ms(700));
    EXPECT_EQ(said.headline, "Locks were unavailable for the last 1.0 s");
    EXPECT_EQ(said.outages.at(0).recovery, std::nullopt);
}

TEST(BenchOutages, what_several_processes_see_counts_once) {
    const World world{.b = {.not_ready = {{1000, 3000, CauseClass::unreachable}}},
                      .c = {.not_ready = {{2000, 3000, CauseClass::quarantined}}},
                      .client_paused = {{5000, 5500}}};
    BenchRecord all;
    for (int i = 0; i < 3; ++i) {
        BenchRecord of_child = BenchRecord::from_bytes(record_of(world).to_bytes());
        all.merge(of_child);
    }
    all.length = ms(kLength);
    const Conclusion said = conclude(all);
    EXPECT_EQ(said.headline, "Locks were unavailable for 1.0 s");
    EXPECT_EQ(said.servers[1].down, ms(2000));
    EXPECT_EQ(said.servers[2].quarantined, ms(1000));
    EXPECT_EQ(pauses_text(all), "once, for 500 ms");
}

class BenchServerLog : public ::testing::Test {
  protected:
    BenchServerLog() {
        counted_.from = 0;
        log_.on_round_trip(ms(1));
    }
    /// A request at 100 ms times out at `noticed`, and the server's reply is read at `heard`.
    void time_out(double noticed, double heard) {
        log_.on_ask(ms(100));
        log_.on_timeout(ms(100), ms(noticed));
        log_.on_state(ms(noticed), false, true, {CauseClass::unresponsive, ""});
        log_.on_reply(ms(heard), ms(heard - 100));
        log_.on_state(ms(heard), true, true, {});
        log_.finish(ms(5000));
    }
    void fail(double now, CauseClass why) {
        const Cause cause{why, "why"};
        log_.on_ask(ms(now));
        log_.on_answer(ms(now), ms(now), NodeStep::acquire, NodeVote::failed, &cause);
    }
    void grant(double asked, double now) {
        log_.on_ask(ms(asked));
        log_.on_answer(ms(asked), ms(now), NodeStep::acquire, NodeVote::granted, nullptr);
    }
    /// A request times out after 500 ms, and a new connection is ready 100 ms later.
    void reconnect_after(double asked, bool other_shards_reply = false) {
        log_.on_ask(ms(asked));
        if (other_shards_reply) grant(asked + 490, asked + 491);
        log_.on_state(ms(asked + 500), false, true, {CauseClass::unresponsive, ""}, ms(asked));
        log_.on_timeout(ms(asked), ms(asked + 500));
        log_.on_state(ms(asked + 600), true, true, {});
    }
    void renew(std::size_t lock, double asked, NodeVote vote, const Cause& cause = {}) {
        log_.on_renewal(lock, ms(asked), ms(asked + 5), ms(2000), vote, &cause);
    }
    CauseClass reason_for_loss() {
        log_.finish(ms(kLength));
        return record_.failed_renewal.value_or(NodeReport{}).kind;
    }
    /// The start and the end of each outage, in milliseconds.
    std::vector<std::int64_t> outages() {
        log_.finish(ms(kLength));
        BenchRecord record = with_gaps({}, {});
        record.servers = {record_};
        std::vector<std::int64_t> times;
        for (const Outage& each : find_outages(record))
            times.insert(times.end(), {each.from / ms(1), each.until / ms(1)});
        return times;
    }

    ServerRecord record_;
    CountedTime counted_;
    PauseLog pauses_;
    ServerLog log_{record_, counted_, pauses_};
};

TEST_F(BenchServerLog, a_silence_begins_with_its_request) {
    time_out(150, 400);
    ASSERT_EQ(record_.absences.size(), 1);
    EXPECT_EQ(record_.absences[0].from, ms(100));
    EXPECT_EQ(record_.absences[0].until, ms(400));
    EXPECT_EQ(record_.unanswered, 1);
}

TEST_F(BenchServerLog, a_silence_begins_with_a_probe_that_has_no_reply) {
    grant(100, 101);
    log_.on_ask(ms(1000), ms(700));
    log_.on_answer(ms(1000), ms(3000), NodeStep::acquire, NodeVote::granted, nullptr);
    EXPECT_THAT(outages(), ElementsAre(300, 3000));
}

TEST_F(BenchServerLog, an_outage_ends_with_an_answer_and_not_with_a_handshake) {
    reconnect_after(1000);
    reconnect_after(2500);
    grant(3200, 3500);
    grant(3500, 3501);
    reconnect_after(3600);
    EXPECT_THAT(outages(), ElementsAre(1000, 3500, 3600, 4200));
}

TEST_F(BenchServerLog, a_low_rate_does_not_prolong_an_outage) {
    reconnect_after(1000);
    grant(6000, 6001);
    grant(7000, 7300);
    EXPECT_THAT(outages(), ElementsAre(1000, 1600));
}

TEST_F(BenchServerLog, an_outage_has_not_ended_while_the_first_answer_is_missing) {
    reconnect_after(9100);
    log_.on_ask(ms(9710));
    EXPECT_THAT(outages(), ElementsAre(9100, 10'000));
}

TEST_F(BenchServerLog, the_handshake_of_a_promoted_replica_is_not_the_first) {
    log_.on_state(ms(1000), false, true, {CauseClass::unreachable, ""});
    log_.on_state(ms(4000), false, /*settled=*/false, {CauseClass::unreachable, ""});
    log_.on_state(ms(4200), true, true, {});
    EXPECT_THAT(outages(), ElementsAre(1000, 4200));
}

TEST_F(BenchServerLog, a_new_map_of_a_cluster_ends_no_refusal) {
    fail(1000, CauseClass::busy);
    log_.on_state(ms(1200), true, true, {});
    grant(1999, 2000);
    EXPECT_THAT(outages(), ElementsAre(1000, 2000));
}

TEST_F(BenchServerLog, other_shards_neither_shorten_nor_split_an_outage) {
    log_.on_cluster(ms(1));
    reconnect_after(1000, /*other_shards_reply=*/true);
    grant(1610, 1611);
    reconnect_after(1650, /*other_shards_reply=*/true);
    EXPECT_THAT(outages(), ElementsAre(1000, 2250));
}

TEST_F(BenchServerLog, a_shard_is_silent_without_a_timeout_but_not_while_it_replies_slowly) {
    log_.on_cluster(ms(1));
    for (int i = 0; i < 3; ++i) log_.on_ask(ms(1000));
    for (const double now : {3000, 3400, 3800}) {
        grant(now - 2, now - 1);
        log_.on_answer(ms(1000), ms(now), NodeStep::acquire, NodeVote::granted, nullptr);
    }
    EXPECT_THAT(outages(), ElementsAre(1000, 3000));
}

TEST_F(BenchServerLog, other_shards_may_reply_between_a_timeout_and_the_report_of_a_silence) {
    log_.on_cluster(ms(1));
    for (const double asked : {1000, 1610}) {
        log_.on_ask(ms(asked));
        log_.on_timeout(ms(asked), ms(asked + 500));
        grant(asked + 500, asked + 501);
        log_.on_state(ms(asked + 502), false, true, {CauseClass::unresponsive, ""});
        log_.on_state(ms(asked + 600), true, true, {});
    }
    EXPECT_THAT(outages(), ElementsAre(1000, 2210));
}

TEST_F(BenchServerLog, the_silence_of_a_shard_may_continue_without_a_request_of_the_run) {
    log_.on_cluster(ms(1));
    reconnect_after(1000);
    grant(1610, 1611);  // From another shard.
    for (const double at : {2150, 5000}) {
        log_.on_state(ms(at), false, true, {CauseClass::unresponsive, ""});
        log_.on_state(ms(at + 100), true, true, {});
    }
    EXPECT_THAT(outages(), ElementsAre(1000, 2250, 5000, 5100));
}

TEST_F(BenchServerLog, an_old_timeout_of_a_shard_does_not_begin_a_later_outage) {
    log_.on_cluster(ms(1));
    log_.on_ask(ms(1000));
    log_.on_timeout(ms(1000), ms(1050));
    grant(2000, 2001);
    reconnect_after(3000);
    EXPECT_THAT(outages(), ElementsAre(3000, 3600));
}

TEST_F(BenchServerLog, more_shards_need_more_grants_to_end_an_outage) {
    log_.on_cluster(ms(1), 10);
    fail(1000, CauseClass::no_space);
    for (int at = 1010; at < 1400; at += 10) grant(at, at + 1);
    fail(1400, CauseClass::no_space);
    for (int at = 1410; at < 1800; at += 2) grant(at, at + 1);
    fail(1800, CauseClass::no_space);
    grant(1810, 1811);
    EXPECT_THAT(outages(), ElementsAre(1000, 1411, 1800, 1811));
}

TEST_F(BenchServerLog, each_lost_connection_to_a_shard_is_an_outage_of_its_own) {
    log_.on_cluster(ms(1));
    for (const double at : {1000, 1350}) {
        log_.on_state(ms(at), false, true, {CauseClass::unreachable, ""});
        log_.on_state(ms(at + 50), true, true, {});
    }
    EXPECT_THAT(outages(), ElementsAre(1000, 1050, 1350, 1400));
}

TEST_F(BenchServerLog, many_grants_or_the_missing_reply_show_that_a_shard_is_back) {
    log_.on_cluster(ms(1));
    reconnect_after(1000);
    for (int at = 1600; at < 1900; at += 10) grant(at, at + 1);
    reconnect_after(1900);
    log_.on_reply(ms(2500), ms(600));
    grant(2600, 2601);
    reconnect_after(2800);
    EXPECT_THAT(outages(), ElementsAre(1000, 1600, 1900, 2500, 2800, 3400));
}

TEST_F(BenchServerLog, a_distant_shard_does_not_shorten_the_outage_of_another) {
    log_.on_cluster(ms(150));
    log_.on_ask(ms(1000));
    grant(2800, 2950);
    log_.on_answer(ms(1000), ms(3000), NodeStep::acquire, NodeVote::granted, nullptr);
    EXPECT_THAT(outages(), ElementsAre(1000, 3000));
}

TEST_F(BenchServerLog, the_handshake_of_a_planned_failover_counts_only_if_a_request_fails) {
    log_.on_state(0, true, true, {});
    for (const int at : {1000, 3000}) {
        log_.on_state(ms(at), false, /*settled=*/false, {CauseClass::unreachable, ""});
        if (at == 3000) fail(at + 50, CauseClass::unresponsive);
        log_.on_state(ms(at + 60), true, true, {});
    }
    EXPECT_THAT(outages(), ElementsAre(3000, 3060));
}

TEST_F(BenchServerLog, one_late_renewal_is_no_reason_for_a_lost_lock) {
    renew(1, 0, NodeVote::failed, {CauseClass::rejected, "why"});
    renew(1, 1000, NodeVote::unknown, timeout_cause());
    EXPECT_EQ(reason_for_loss(), CauseClass::rejected);
}

TEST_F(BenchServerLog, a_lost_lock_keeps_its_reason_while_others_are_renewed) {
    for (const double at : {1000, 2000}) renew(1, at, NodeVote::unknown, timeout_cause());
    renew(2, 3000, NodeVote::failed, {CauseClass::rejected, "why"});
    renew(2, 3100, NodeVote::granted);
    EXPECT_EQ(reason_for_loss(), CauseClass::unresponsive);
}

TEST_F(BenchServerLog, a_server_that_has_renewed_the_lock_since_is_not_blamed) {
    renew(1, 0, NodeVote::failed, {CauseClass::rejected, "why"});
    renew(1, 100, NodeVote::granted);
    EXPECT_EQ(reason_for_loss(), CauseClass::none);
}

TEST_F(BenchServerLog, a_timeout_in_a_pause_of_this_process_is_not_the_servers) {
    pauses_.tick(ms(98), 0);  // The thread has not woken up again when the loop does.
    time_out(1100, 1101);
    EXPECT_THAT(record_.absences, IsEmpty());
    EXPECT_EQ(record_.unanswered, 0);
    EXPECT_EQ(record_.answers.total().max(), ms(1));
}

TEST_F(BenchServerLog, neither_are_the_requests_that_fail_just_after_that_pause) {
    pauses_.tick(ms(98), 0);
    pauses_.tick(ms(1100), 0);
    fail(1102, CauseClass::unresponsive);
    EXPECT_EQ(record_.unanswered, 0);
}

TEST_F(BenchServerLog, a_reply_that_waited_for_this_process_does_not_excuse_a_long_silence) {
    pauses_.tick(ms(98), 0);
    pauses_.tick(ms(1100), 0);
    pauses_.stop();
    grant(100, 1100);
    grant(1100, 3100);
    EXPECT_THAT(outages(), ElementsAre(1100, 3100));
}

TEST_F(BenchServerLog, a_timeout_while_this_process_catches_up_is_no_outage) {
    pauses_.tick(ms(98), 0);
    pauses_.tick(ms(1100), 0);
    pauses_.stop();
    grant(100, 1100);
    log_.on_ask(ms(1100));
    log_.on_timeout(ms(1100), ms(1150));
    log_.on_state(ms(1150), false, true, timeout_cause());
    log_.on_state(ms(1180), true, true, {});
    EXPECT_THAT(outages(), IsEmpty());
}

TEST_F(BenchServerLog, a_server_beyond_the_timeout_is_not_down) {
    log_.on_round_trip(ms(250));
    time_out(200, 350);
    EXPECT_THAT(record_.absences, IsEmpty());
    EXPECT_THAT(record_.causes.at(0).cause.text, HasSubstr("--node-timeout"));
}

TEST_F(BenchServerLog, distance_excuses_a_second_round_trip_but_not_a_freeze) {
    log_.on_round_trip(ms(700));
    grant(700, 2100);
    grant(2100, 2800);
    grant(2800, 5300);
    EXPECT_THAT(outages(), ElementsAre(2800, 5300));
}

TEST_F(BenchServerLog, a_full_backlog_or_a_slow_first_handshake_is_no_absence) {
    log_.on_state(0, false, /*settled=*/false, {CauseClass::unreachable, ""});
    log_.on_state(ms(900), true, true, {});
    fail(1000, CauseClass::unresponsive);
    log_.finish(ms(5000));
    EXPECT_THAT(record_.absences, IsEmpty());
    EXPECT_EQ(record_.unanswered, 1);
}

TEST_F(BenchServerLog, a_server_is_busy_only_while_it_executes_nothing) {
    fail(100, CauseClass::busy);
    log_.on_undone(ms(101));
    fail(1000, CauseClass::busy);
    log_.on_undone(ms(3000));
    log_.finish(ms(5000));
    ASSERT_EQ(record_.absences.size(), 1);
    EXPECT_EQ(record_.absences[0].until - record_.absences[0].from, ms(2000));
}

}  // namespace
}  // namespace quorumlock::cli::bench_model
