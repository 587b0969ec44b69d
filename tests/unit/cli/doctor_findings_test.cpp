// The findings of doctor for replies that the real servers of a test cannot give.
#include "tools/cli/doctor/findings.h"

#include <algorithm>
#include <tuple>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorumlock::cli {
namespace {

using namespace std::chrono_literals;
using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr Instant kNow{100'000s};

DoctorNode server(const std::string& label, const std::string& uptime = "5000") {
    DoctorNode node;
    node.label = label;
    node.kind = "redis";
    node.redis.emplace();
    node.redis->address = "10.0.0.1";
    node.redis->round_trip = 1ms;
    node.redis->asked = kNow;
    node.redis->info = "redis_version:7.0.15\r\nredis_mode:standalone\r\nrun_id:" + label +
                       "\r\nuptime_in_seconds:" + uptime +
                       "\r\nrole:master\r\nconnected_slaves:0\r\naof_enabled:0\r\nmaxmemory:0\r\n"
                       "used_memory:1000\r\nmaxmemory_policy:noeviction\r\nmaster_replid2:0\r\n";
    node.redis->first_clock = nodes::ClockSample{0ms, 1ms, kNow};
    node.redis->last_clock = nodes::ClockSample{0ms, 1ms, kNow + 250ms};
    return node;
}

std::vector<DoctorNode> three() { return {server("a"), server("b"), server("c")}; }

/// The errors, warnings and notes for a node (-1: for all nodes together) as "severity check",
/// separated by commas.
std::string not_in_order(const std::vector<Finding>& findings, int node) {
    std::string all;
    for (const Finding& finding : findings) {
        if (finding.node != node || finding.severity == Severity::ok) continue;
        all += (all.empty() ? "" : ", ") + std::string(severity_name(finding.severity)) + " " +
               finding.check;
    }
    return all;
}

std::string words(const std::vector<Finding>& findings, int node, const std::string& check) {
    for (const Finding& finding : findings) {
        if (finding.node == node && finding.check == check) return finding.means;
    }
    return "";
}

TEST(DoctorFindings, three_servers_in_order) {
    const auto findings = judge(three(), {});
    for (int node = -1; node < 3; ++node) EXPECT_EQ(not_in_order(findings, node), "");
    EXPECT_EQ(worst(findings), Severity::ok);
}

TEST(DoctorFindings, plain_text_to_another_machine) {
    auto nodes = three();
    nodes[1].over_network = true;
    const auto findings = judge(nodes, {});
    EXPECT_EQ(not_in_order(findings, 1), "warning transport");
    EXPECT_THAT(words(findings, 1, "transport"), HasSubstr("plain text to 10.0.0.1"));
    nodes[1].tls = env::TlsOptions::Verify::full;
    EXPECT_EQ(not_in_order(judge(nodes, {}), 1), "");
    nodes[1].tls = env::TlsOptions::Verify::none;
    EXPECT_THAT(words(judge(nodes, {}), 1, "transport"), HasSubstr("any certificate"));
}

TEST(DoctorFindings, one_young_server_is_quarantined_for_what_is_left) {
    auto nodes = three();
    nodes[2] = server("c", "20");
    const auto findings = judge(nodes, {});
    EXPECT_EQ(not_in_order(findings, 2), "warning guard");
    EXPECT_THAT(words(findings, 2, "guard"), HasSubstr("grants no new ones for 41.6 s more"));
    DoctorTerms off;
    off.service.restart_guard = RestartGuard::off;
    EXPECT_EQ(not_in_order(judge(nodes, off), 2), "error persistence");
}

TEST(DoctorFindings, no_number_that_a_server_reports_overflows) {
    std::vector<DoctorNode> nodes{server("a", "9223372036854775807"), server("b"), server("c")};
    auto& info = nodes[1].redis->info;
    info = info.substr(0, info.find("maxmemory:")) +
           "maxmemory:9223372036854775807\r\nused_memory:9000000000000000000\r\n"
           "maxmemory_policy:noeviction\r\n";
    const auto findings = judge(nodes, {});
    EXPECT_EQ(not_in_order(findings, 0), "");
    EXPECT_EQ(not_in_order(findings, 1), "warning memory");
    EXPECT_THAT(words(findings, 1, "memory"), HasSubstr("97 % of maxmemory are used"));
}

DoctorNode primary(const std::string& kind, const std::string& replicas) {
    DoctorNode node = server("a");
    node.kind = kind;
    const std::string none = "connected_slaves:0";
    node.redis->info.replace(node.redis->info.find(none), none.size(),
                             "connected_slaves:" + replicas);
    return node;
}

TEST(DoctorFindings, a_primary_that_is_cut_off_must_stop_by_itself) {
    DoctorNode node = primary("sentinel", "2");
    node.redis->min_replicas = 1;
    node.redis->max_lag = 10;
    EXPECT_EQ(not_in_order(judge({node}, {}), 0), "");
    node.redis->max_lag = 60;
    EXPECT_EQ(not_in_order(judge({node}, {}), 0), "warning failover");
    EXPECT_THAT(words(judge({node}, {}), 0, "failover"),
                HasSubstr("keeps granting locks for 60 s"));
    node.redis->min_replicas = 0;
    DoctorTerms strict;
    strict.service.restart_guard = RestartGuard::strict;
    EXPECT_EQ(not_in_order(judge({node}, strict), 0), "error failover");
    EXPECT_THAT(words(judge({node}, strict), -1, "size"), HasSubstr("renewed for 76.6 s"));
    EXPECT_EQ(not_in_order(judge({primary("sentinel", "0")}, {}), 0), "warning role");
}

TEST(DoctorFindings, the_only_replica_must_not_be_needed_for_writes) {
    DoctorNode node = primary("sentinel", "1");
    node.redis->min_replicas = 1;
    node.redis->max_lag = 10;
    EXPECT_EQ(not_in_order(judge({node}, {}), 0), "warning failover");
}

/// Sentinels with a quorum of two, and these values of down-after-milliseconds.
DoctorNode watched_primary(std::initializer_list<Nanos> timeouts, const char* replicas = "1") {
    DoctorNode node = primary("sentinel", replicas);
    for (const Nanos timeout : timeouts) {
        SentinelView& view = node.sentinels.emplace_back();
        view.primary = "main";
        view.quorum = 2;
        view.down_after = timeout;
    }
    return node;
}

/// The note about the time of a failover, and its advice. Empty if there is none.
std::string slow_failover(const std::vector<DoctorNode>& nodes, const DoctorTerms& terms = {}) {
    for (const Finding& each : judge(nodes, terms)) {
        if (each.means.find("the failover takes") == std::string::npos) continue;
        EXPECT_EQ(each.severity, Severity::note);
        return each.means + " -> " + each.advice;
    }
    return "";
}

TEST(DoctorFindings, a_slow_failover_gets_both_figures_and_both_cures) {
    EXPECT_THAT(slow_failover({watched_primary({30s})}),
                AllOf(HasSubstr("about 32.0 s"), HasSubstr("only 10.0 s"), HasSubstr("of 15.0 s"),
                      HasSubstr("SENTINEL SET main down-after-milliseconds 5000"),
                      HasSubstr("--ttl 2m, and all programs --max-ttl 2m")));
    EXPECT_EQ(slow_failover({watched_primary({8s})}), "");
    EXPECT_EQ(slow_failover({watched_primary({})}), "");
    EXPECT_EQ(slow_failover({watched_primary({30s}, /*replicas=*/"0")}), "");
}

TEST(DoctorFindings, a_failover_begins_when_a_quorum_has_noticed) {
    EXPECT_NE(slow_failover({watched_primary({30s, 3s, 30s})}), "");
    EXPECT_EQ(slow_failover({watched_primary({3s, 30s, 3s})}), "");

    DoctorNode cluster;
    cluster.kind = "cluster";
    cluster.members.assign(3, primary("cluster", "1"));
    EXPECT_EQ(slow_failover({cluster}), "");
    for (DoctorNode& member : cluster.members) member.redis->node_timeout = 15s;
    cluster.members[0].redis->node_timeout = 5s;
    EXPECT_THAT(slow_failover({cluster}),
                AllOf(HasSubstr("about 24.5 s"), HasSubstr("SET cluster-node-timeout 5000")));
    cluster.members[2].redis->config_refused = true;
    EXPECT_THAT(slow_failover({cluster}), HasSubstr("ask the provider"));
    cluster.members[1].redis->node_timeout = 5s;
    EXPECT_EQ(slow_failover({cluster}), "");
}

TEST(DoctorFindings, the_cures_of_a_slow_failover_fit_max_ttl) {
    DoctorTerms terms;
    terms.service.max_ttl = 2min;
    EXPECT_THAT(slow_failover({watched_primary({30s})}, terms), HasSubstr("--ttl 2m ("));
    terms.service.max_ttl = 6s;
    EXPECT_THAT(slow_failover({watched_primary({3s})}, terms),
                AllOf(HasSubstr("only 2.0 s"), HasSubstr("-> give your jobs and locks --ttl 15s")));
}

TEST(DoctorFindings, a_slow_failover_matters_only_if_the_other_nodes_are_no_majority) {
    const DoctorNode slow = watched_primary({30s});
    EXPECT_EQ(slow_failover({slow, server("b"), server("c")}), "");
    EXPECT_THAT(slow_failover({slow, server("b")}), HasSubstr("-> use three independent servers"));
    DoctorTerms terms;
    terms.service.restart_guard = RestartGuard::strict;
    EXPECT_THAT(slow_failover({slow}, terms), HasSubstr("-> use three independent servers"));
    terms.service.restart_guard = RestartGuard::off;
    EXPECT_THAT(slow_failover({slow, server("b")}, terms), HasSubstr("-> run SENTINEL SET"));
}

TEST(DoctorFindings, only_real_replicas_count) {
    const std::string real = "slave0:ip=10.0.0.2,port=6379,state=online\r\n";
    const std::pair<std::string, std::string> cases[] = {
        {real + "slave1:ip=10.0.0.2,port=6379,state=wait_bgsave,type=rdb-channel", "has 1 replica"},
        {real + "slave1:ip=10.0.0.9,port=0,state=online", "has 1 replica"},
        {real + "slave1:ip=10.0.0.2,port=6379,state=online", "has 2 replicas"},  // Behind NAT.
        {real + "slave1:ip=0.0.0.0,port=0,state=online", "has 2 replicas"},
        {"", "has 2 replicas"},
        {"mem_cluster_slot_migration_output_buffer:0", "a primary without replicas"}};
    for (const auto& [lines, role] : cases) {
        DoctorNode node = primary("redis", "2");
        node.redis->info += lines;
        EXPECT_EQ(words(judge({node}, {}), 0, "role"), role) << lines;
    }
}

TEST(DoctorFindings, a_server_may_fail_only_if_a_replica_can_be_promoted) {
    const auto may_fail = [](const DoctorNode& node) {
        return words(judge({node}, {}), -1, "size").starts_with("one server may fail");
    };
    DoctorNode shard = primary("sentinel", "1");
    shard.standbys = {server("b")};
    EXPECT_TRUE(may_fail(shard));
    shard.standbys[0].redis->info += "slave_priority:0\r\n";
    EXPECT_FALSE(may_fail(shard));

    DoctorNode cluster;
    cluster.kind = shard.kind = shard.standbys[0].kind = "cluster";
    cluster.reported.ready = true;
    cluster.members = {shard, shard};
    EXPECT_FALSE(may_fail(cluster)) << "one of two primaries is not a majority";
    cluster.members.push_back(shard);
    EXPECT_TRUE(may_fail(cluster)) << "a cluster ignores replica-priority";
    cluster.members[2] = primary("cluster", "0");
    EXPECT_FALSE(may_fail(cluster));
}

TEST(DoctorFindings, a_managed_endpoint_is_not_advised_to_remove_its_replicas) {
    const DoctorNode node = primary("redis", "1");
    EXPECT_EQ(not_in_order(judge({node}, {}), 0), "note failover") << "CONFIG GET is refused";
    EXPECT_EQ(not_in_order(judge({node, server("b"), server("c")}, {}), 0), "warning role");
}

TEST(DoctorFindings, each_primary_of_a_cluster_is_checked) {
    DoctorNode cluster;
    cluster.label = "cluster";
    cluster.kind = "cluster";
    cluster.reported.ready = true;
    cluster.members = {primary("cluster", "1"), primary("cluster", "0")};
    cluster.members[1].label = "10.0.0.2:6379";
    const auto findings = judge({cluster}, {});
    EXPECT_EQ(not_in_order(findings, 0), "warning role");
    const auto role = std::find_if(findings.begin(), findings.end(), [](const Finding& finding) {
        return finding.severity == Severity::warning;
    });
    EXPECT_THAT(role->means, HasSubstr("10.0.0.2:6379: has no replica"));
}

TEST(DoctorFindings, all_servers_young_is_a_first_start) {
    std::vector<DoctorNode> nodes{server("a", "20"), server("b", "20"), server("c")};
    EXPECT_EQ(not_in_order(judge(nodes, {}), 0), "warning guard") << "c is old";
    nodes[2] = server("c", "3");
    EXPECT_EQ(not_in_order(judge(nodes, {}), -1), "");
    EXPECT_EQ(words(judge(nodes, {}), 0, "guard").find("grants no new"), std::string::npos);
    DoctorTerms strict;
    strict.service.restart_guard = RestartGuard::strict;
    EXPECT_EQ(not_in_order(judge(nodes, strict), 0), "warning guard");
    nodes[2].redis->info.clear();
    EXPECT_THAT(words(judge(nodes, {}), -1, "guard"), HasSubstr("no lock can be taken for 41.6 s"));
}

TEST(DoctorFindings, a_server_that_does_not_identify_itself) {
    auto nodes = three();
    nodes[0].redis->info.clear();
    nodes[0].redis->refused[static_cast<std::size_t>(nodes::Right::info)] = "NOPERM";
    const auto findings = judge(nodes, {});
    EXPECT_EQ(not_in_order(findings, 0), "note info, warning rights, note failover");
    EXPECT_THAT(words(findings, 0, "rights"),
                AllOf(HasSubstr("+info"), HasSubstr("no quarantine")));
    EXPECT_EQ(words(findings, 0, "role"), "");
}

DoctorNode without(DoctorNode node, const std::string& field) {
    std::string& info = node.redis->info;
    const std::size_t at = info.find(field + ":");
    info.erase(at, info.find('\n', at) + 1 - at);
    return node;
}

TEST(DoctorFindings, what_info_does_not_report_is_unknown) {
    const std::vector<std::tuple<std::string, int, std::string>> cases{
        {"redis_version", 0, "version"}, {"role", 0, "role"},
        {"connected_slaves", 0, "role"}, {"aof_enabled", 0, "persistence"},
        {"maxmemory", 0, "memory"},      {"maxmemory_policy", 0, "eviction"},
        {"run_id", -1, "duplicate"},     {"uptime_in_seconds", -1, "guard"}};
    for (const auto& [field, node, check] : cases) {
        const auto findings = judge({without(server("a"), field), server("b"), server("c")}, {});
        EXPECT_THAT(words(findings, node, check), HasSubstr("unknown")) << field;
    }
}

TEST(DoctorFindings, a_run_id_of_zero_identifies_no_server) {
    auto nodes = three();
    for (DoctorNode& node : nodes) node.redis->info.insert(0, "run_id:0\r\n");
    const auto findings = judge(nodes, {});
    EXPECT_EQ(not_in_order(findings, -1), "note duplicate");
    EXPECT_EQ(not_in_order(findings, 2), "warning persistence");
}

TEST(DoctorFindings, no_quarantine_is_promised_that_cannot_be_kept) {
    DoctorTerms strict;
    strict.service.restart_guard = RestartGuard::strict;
    const auto promise = HasSubstr("it is quarantined");
    EXPECT_THAT(words(judge({primary("redis", "1")}, strict), 0, "persistence"), promise);
    DoctorTerms off;
    off.service.restart_guard = RestartGuard::off;
    EXPECT_THAT(words(judge({server("a")}, off), 0, "persistence"), ::testing::Not(promise));
    for (const char* field : {"uptime_in_seconds", "run_id", "master_replid2"}) {
        const auto findings = judge({without(primary("redis", "1"), field)}, strict);
        EXPECT_THAT(not_in_order(findings, 0), HasSubstr("error persistence")) << field;
        EXPECT_THAT(words(findings, 0, "persistence"), ::testing::Not(promise));
    }
}

TEST(DoctorFindings, a_clock_is_not_blamed_for_what_the_network_may_have_done) {
    auto nodes = three();
    nodes[0].redis->last_clock = nodes::ClockSample{4ms, 1ms, kNow + 250ms};
    EXPECT_EQ(not_in_order(judge(nodes, {}), 0), "");  // 2 ms in 250 ms are less than one per cent
    nodes[0].redis->last_clock = nodes::ClockSample{5ms, 1ms, kNow + 250ms};
    const auto findings = judge(nodes, {});
    EXPECT_EQ(not_in_order(findings, 0), "error drift");
    EXPECT_THAT(words(findings, 0, "drift"), HasSubstr("gained by at least 1.2 % within 250 ms"));
}

TEST(DoctorFindings, a_clock_that_was_not_checked_is_reported) {
    auto nodes = three();
    nodes[0].redis->first_clock = nodes[0].redis->last_clock = std::nullopt;
    EXPECT_EQ(not_in_order(judge(nodes, {}), 0), "note clock");
}

TEST(DoctorFindings, kvrocks_is_not_told_to_upgrade) {
    auto nodes = three();
    nodes[0].redis->info.insert(0, "kvrocks_version:2.14.0\r\nredis_version:4.0.0\r\n");
    EXPECT_THAT(words(judge(nodes, {}), 0, "version"),
                HasSubstr("Kvrocks 2.14.0 is not supported"));
}

TEST(DoctorFindings, clocks_that_differ_by_more_than_any_is_off) {
    auto nodes = three();
    nodes[0].redis->first_clock->ahead = nodes[0].redis->last_clock->ahead = 900ms;
    nodes[1].redis->first_clock->ahead = nodes[1].redis->last_clock->ahead = -900ms;
    const auto findings = judge(nodes, {});
    EXPECT_EQ(not_in_order(findings, -1), "warning clock");
    EXPECT_THAT(words(findings, -1, "clock"), HasSubstr("differ by 1.8 s"));
}

TEST(DoctorFindings, a_slow_answer_is_measured_against_the_time_limit) {
    auto nodes = three();
    nodes[0].redis->round_trip = 300ms;
    EXPECT_EQ(not_in_order(judge(nodes, {}), 0), "warning reach");
    DoctorTerms patient;
    patient.service.node_timeout = 2s;
    EXPECT_EQ(not_in_order(judge(nodes, patient), 0), "");
}

DoctorCertificate certificate(DoctorCertificate::Whose whose, std::chrono::seconds end) {
    return {whose, {"/CN=one", end}};
}

TEST(DoctorFindings, a_certificate_that_ends_within_the_days_asked_for) {
    using Whose = DoctorCertificate::Whose;
    constexpr std::chrono::seconds kDay = std::chrono::hours(24);
    for (const Whose whose : {Whose::server, Whose::authority, Whose::client, Whose::ca}) {
        auto nodes = three();
        nodes[1].tls = env::TlsOptions::Verify::full;
        nodes[1].wall = 20'000 * kDay;
        nodes[1].certificates = {certificate(whose, nodes[1].wall + 30 * kDay)};
        EXPECT_EQ(not_in_order(judge(nodes, {}), 1), "");
        EXPECT_THAT(words(judge(nodes, {}), 1, "certificate"),
                    HasSubstr("expires in 30 days, on 2024-11-03 00:00 UTC"));
        nodes[1].certificates[0].it.end -= 1s;
        const auto findings = judge(nodes, {});
        EXPECT_EQ(not_in_order(findings, 1), "warning certificate");
        EXPECT_THAT(
            words(findings, 1, "certificate"),
            AllOf(HasSubstr("/CN=one"), HasSubstr("expires in 29 days, on 2024-11-02 23:59")));
        DoctorTerms sooner;
        sooner.questions.certificate_days = 29;
        EXPECT_EQ(not_in_order(judge(nodes, sooner), 1), "");
        nodes[1].certificates[0].it.end = nodes[1].wall;  // the last second in which it is valid
        EXPECT_EQ(not_in_order(judge(nodes, {}), 1), "warning certificate");
        nodes[1].certificates[0].it.end -= 1s;
        EXPECT_EQ(not_in_order(judge(nodes, {}), 1), "error certificate");
        sooner.questions.certificate_days = 0;
        EXPECT_EQ(not_in_order(judge(nodes, sooner), 1), "error certificate");
    }
}

TEST(DoctorFindings, an_old_authority_beside_the_next_one_is_a_note) {
    auto nodes = three();
    nodes[0].wall = 1'000'000'000s;
    nodes[0].certificates = {certificate(DoctorCertificate::Whose::ca, 999'999'999s),
                             certificate(DoctorCertificate::Whose::ca, 2'000'000'000s)};
    EXPECT_EQ(not_in_order(judge(nodes, {}), 0), "note certificate");
}

TEST(DoctorFindings, files_are_judged_where_the_server_is_not_reached) {
    auto nodes = three();
    nodes[0].redis->failed = {CauseClass::rejected, "to the server our certificate has expired"};
    nodes[0].wall = 1'000'000'000s;
    nodes[0].certificates = {certificate(DoctorCertificate::Whose::client, 999'999'999s)};
    EXPECT_EQ(not_in_order(judge(nodes, {}), 0), "error login, error certificate");
}

TEST(DoctorFindings, advice_for_a_server_out_of_reach_rests_on_facts_and_not_on_words) {
    std::vector<DoctorNode> nodes{server("a"), server("/tmp/quorumlock-cluster-0/1.sock"),
                                  server("c")};
    for (DoctorNode& node : nodes) node.redis->failed = {CauseClass::unreachable, "why"};
    nodes[0].redis->out_of_files = true;
    nodes[2].redis->failed.text = "too many open files in /quorumlock-cluster-0";
    const auto findings = judge(nodes, {});
    EXPECT_THAT(findings.at(0).advice, HasSubstr("ulimit -n"));
    EXPECT_THAT(findings.at(1).advice, HasSubstr("cluster up"));
    EXPECT_EQ(findings.at(2).advice, nodes[2].redis->failed.text) << "doctor adds nothing";
}

TEST(DoctorFindings, whatever_is_not_in_order_says_what_to_do) {
    std::vector<DoctorNode> nodes{server("a"), server("a", "20"), server("c"),
                                  server("d"), server("e"),       server("f")};
    const auto add_to_info = [&](int i, const std::string& lines) {
        nodes[static_cast<std::size_t>(i)].redis->info = lines + nodes[0].redis->info;
    };
    add_to_info(1, "connected_slaves:2\r\nmaxmemory:1000\r\nmaxmemory_policy:allkeys-lru\r\n");
    add_to_info(2, "redis_version:5.0.0\r\nrole:slave\r\nmaster_host:x\r\n");
    nodes[2].redis->writes_refused = {CauseClass::no_space, "OOM"};
    nodes[2].redis->last_clock->ahead = nodes[2].redis->first_clock->ahead = 30s;
    nodes[2].over_network = true;
    for (const CauseClass kind :
         {CauseClass::unreachable, CauseClass::unresponsive, CauseClass::broken, CauseClass::busy,
          CauseClass::no_space, CauseClass::not_primary, CauseClass::rejected}) {
        nodes[3].redis->failed = {kind, "why"};
        const auto findings = judge(nodes, {});
        EXPECT_EQ(worst(findings), Severity::error);
        for (const Finding& finding : findings) {
            if (finding.severity < Severity::warning) continue;
            EXPECT_NE(finding.advice, "") << finding.check << ": " << finding.means;
        }
    }
}

TEST(DoctorFindings, sidecars_of_two_applications) {
    std::vector<DoctorNode> nodes;
    for (const char* app : {"one", "two", "two"}) {
        DoctorNode node;
        node.label = std::string("localhost:") + app;
        node.kind = "dapr";
        node.reported.ready = true;
        node.reported.app_id = app;
        nodes.push_back(node);
    }
    const auto findings = judge(nodes, {});
    EXPECT_EQ(not_in_order(findings, 0), "note kind");
    EXPECT_EQ(not_in_order(findings, -1), "warning kind, warning kind");
    nodes[1].reported.ready = false;
    nodes[1].reported.cause = "no answer";
    EXPECT_EQ(not_in_order(judge(nodes, {}), 1), "error reach");
    EXPECT_EQ(answered(nodes), 2U);
}

}  // namespace
}  // namespace quorumlock::cli
