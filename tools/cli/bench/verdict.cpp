#include "tools/cli/bench/verdict.h"

#include <algorithm>
#include <cctype>
#include <cmath>
#include <map>
#include <optional>

#include "tools/cli/bench/cluster_down.h"
#include "tools/cli/bench/ramp.h"
#include "tools/cli/bench/stalls.h"
#include "tools/cli/bench/thresholds.h"
#include "tools/cli/bench/words.h"
#include "tools/cli/common/output.h"

namespace quorumlock::cli {

namespace {

// Each of these functions returns an empty text if it has nothing to say.

/// The error that the sentence about failed cycles quotes.
CycleErrors main_error(const BenchRecord& record) {
    CycleErrors most = record.most_frequent_error();
    // The run's own text may have advice too.
    if (most.count == 0 || (record.error.needs_a_person && record.error.sort == most.first.sort))
        most.first = record.error;
    return most;
}

std::string failure_sentence(const BenchRecord& record, const CycleErrors& most) {
    const std::uint64_t good = record.cycle.total().count(), bad = record.failed.total().count();
    const std::string why = reason_text(most.first.text, most.count, bad);
    if (good == 0 && most.count == bad) return "No cycle was completed" + why;
    if (bad == 0) return why.empty() ? "" : "The run had an error" + why;
    return grouped_text(static_cast<double>(bad)) + " of " + count_text(good + bad, "cycle") +
           " failed" + why;
}

std::string outage_sentence(const std::vector<Outage>& outages) {
    if (outages.empty()) return "";
    const std::string length = span_text(total_length(outages));
    if (outages.size() > 1) {
        return "Locks were unavailable " + times_text(outages.size()) + ", for " + length +
               " in all";
    }
    return std::string("Locks were unavailable for ") + (outages[0].ended ? "" : "the last ") +
           length;
}

std::string warmup_sentence(std::int64_t outage) {
    return outage == 0 ? "" : "Locks were unavailable for " + span_text(outage) + " in the warm-up";
}

double throughput_of(const BenchRecord& record) {
    return record.throughput(static_cast<double>(record.length) / 1e9);
}

/// Whether cycles queued, in the client or in the servers. Slow cycles at the end don't show that.
bool fell_behind(const BenchRecord& record) {
    const LatencyHistogram good = record.cycle.total();
    return record.started_late() ||
           static_cast<std::int64_t>(good.quantile(0.5) - good.min()) >= kByChance;
}

/// "reached 2,400 of 40,000 cycles a second"
std::string missed_rate(const BenchRecord& record) {
    const Pace& pace = record.pace;
    if (pace.rate == 0 || record.cycle.slices().empty()) return "";
    if (record.rate_reached(record.length) >= (1 - kShareWorthSaying) * pace.rate) return "";
    if (!fell_behind(record) && record.failed.slices().empty()) return "";
    return "reached " + grouped_text(throughput_of(record)) + " of " + grouped_text(pace.rate) +
           " cycles a second";
}

/// Gives the figures that show whether the client or the servers were the limit.
std::string rate_sentence(const BenchRecord& record, const Stalls& stalls) {
    std::string text = missed_rate(record);
    if (text.empty() || !fell_behind(record)) return "";
    text.insert(0, "This run ").append(": ");
    if (record.pace.busy_workers > 0 && record.started_late()) {
        text += "cycles waited for a free worker (--workers " +
                std::to_string(record.pace.busy_workers) + "), ";
    }
    std::vector<std::int64_t> p50s;
    for (const ServerStalls& server : stalls.servers) {
        if (server.p50 > 0) p50s.push_back(server.p50);
    }
    if (!p50s.empty()) text += "the servers' p50 was " + span_text(median_of(p50s)) + ", and ";
    const double percent = record.cpu_us * 1e5 / static_cast<double>(record.length);
    return text + "this process used " + std::to_string(std::llround(percent)) + " % of a core";
}

std::string ramp_sentence(const BenchRecord& record) {
    if (record.steps.empty() || record.error.needs_a_person) return "";
    std::string text = ramp_verdict(record.steps);
    text[0] = static_cast<char>(std::toupper(static_cast<unsigned char>(text[0])));
    return text;
}

std::string pause_sentence(const BenchRecord& record) {
    const bool matters =
        static_cast<std::int64_t>(record.pauses.total().max()) >= kLongStall ||
        (record.paused >= kByChance && static_cast<double>(record.paused) >=
                                           kShareWorthSaying * static_cast<double>(record.length));
    return matters ? "This process was paused " + pauses_text(record) : "";
}

bool is_one_cluster(const BenchRecord& record) {
    return record.servers.size() == 1 && record.servers[0].is_cluster();
}

std::string stall_sentence(const BenchRecord& record, const Stalls& stalls) {
    if (stalls.of_all.empty()) return "";
    if (is_one_cluster(record))
        return "A shard of the cluster or the network stalled " + how_often(stalls.of_all);
    return (record.servers.size() == 1 ? "The server or the network stalled "
                                       : "All servers or the network stalled ") +
           how_often(stalls.of_all);
}

std::string servers_sentence(const BenchRecord& record, const std::vector<ServerVerdict>& servers,
                             ServerFault fault) {
    std::map<std::string, std::vector<std::string>> names_by_verdict;
    std::vector<const ServerVerdict*> in_order;
    const auto add = [&](const ServerVerdict& verdict, const std::string& name) {
        if (verdict.fault != fault) return;
        std::vector<std::string>& names = names_by_verdict[verdict.text];
        if (names.empty()) in_order.push_back(&verdict);
        names.push_back(one_line(name));
    };
    for (std::size_t i = 0; i < servers.size(); ++i) {
        const std::vector<ServerVerdict>& shards = servers[i].shards;
        for (std::size_t s = 0; s < shards.size(); ++s)
            add(shards[s], record.servers[i].shards[s].name);
        if (std::ranges::count(shards, fault, &ServerVerdict::fault) > 0) continue;
        add(servers[i], is_one_cluster(record) ? "The cluster" : record.servers[i].name);
    }
    std::string text;
    for (const ServerVerdict* verdict : in_order) {
        const std::vector<std::string>& names = names_by_verdict[verdict->text];
        const bool several = names.size() > 1;
        text.append(text.empty() ? "" : ". ").append(list_text(names)) += ' ';
        if (fault == ServerFault::slow) text += several ? "are " : "is ";
        text += several ? verdict->plural : verdict->text;
    }
    return text;
}

std::string figures_sentence(const BenchRecord& record) {
    const LatencyHistogram all = record.all_cycles();
    // The time of the last cycle would make a rate that was kept seem missed.
    const double rate =
        record.pace.rate > 0 ? record.rate_reached(record.length) : throughput_of(record);
    return grouped_text(rate) + " cycles a second: p50 " + latency_text(all.quantile(0.5)) +
           ", p99 " + latency_text(all.quantile(0.99)) + ", max " + latency_text(all.max());
}

/// If a ramp's last step overloads the servers, it says nothing about any one of them. Overload
/// delays nearly all cycles. Stalls may delay most of them, but the queue empties in between.
std::optional<std::int64_t> judged_until(const BenchRecord& record) {
    if (record.steps.size() < 2 || !record.steps.back().broke()) return std::nullopt;
    const RampStep &first = record.steps.front(), &last = record.steps.back();
    const bool overloaded = last.behind || last.p10 >= first.p10 + kWorthSaying;
    return overloaded ? std::optional(last.began) : std::nullopt;
}

/// Judges the shards of each cluster as servers of their own. Returns the longest stall that is
/// known to be a single shard's.
std::int64_t judge_shards(const BenchRecord& record, Conclusion& result) {
    std::int64_t longest_stall = 0;
    for (std::size_t i = 0; i < record.servers.size(); ++i) {
        if (record.servers[i].shards.empty()) continue;
        BenchRecord cluster = record;
        cluster.servers = record.servers[i].shards;
        const Stalls stalls = find_stalls(cluster, result.outages, judged_until(record));
        cluster.servers = with_own_faults_only(cluster);
        result.servers[i].shards = judge_servers(cluster, stalls, judged_until(record));
        for (const ServerStalls& shard : stalls.servers)
            longest_stall = std::max(longest_stall, slowest_reply(shard.own));
    }
    return record.has_rate() ? longest_stall : 0;
}

}  // namespace

Conclusion conclude(const BenchRecord& record) {
    Conclusion result;
    result.outages = find_outages(record);
    result.warmup_outage = warmup_outage_time(record);
    const Stalls stalls = find_stalls(record, result.outages, judged_until(record));
    result.servers = judge_servers(record, stalls, judged_until(record));

    const auto say = [&result](const char* kind, std::string text) {
        if (!text.empty()) result.verdicts.push_back({kind, std::move(text)});
    };
    const auto say_of_servers = [&](const char* kind, ServerFault fault) {
        say(kind, servers_sentence(record, result.servers, fault));
    };
    const std::int64_t shard_stall = judge_shards(record, result);
    std::int64_t longest_stall = std::max(shard_stall, slowest_reply(stalls.of_all));
    for (const ServerStalls& server : stalls.servers) {
        longest_stall = std::max(longest_stall, slowest_reply(server.own));
    }
    const bool pause_is_worse =
        static_cast<std::int64_t>(record.pauses.total().max()) >= longest_stall;

    const CycleErrors most = main_error(record);
    const bool failures_need_a_person =
        record.error.needs_a_person && most.first.text == record.error.text;

    if (record.error.needs_a_person) {
        say("error", failures_need_a_person ? failure_sentence(record, most)
                                            : "The run had an error: " + record.error.text);
    }
    say_of_servers("server_error", ServerFault::error);
    say("outage", outage_sentence(result.outages));
    say("rate_missed", rate_sentence(record, stalls));
    say("ramp", ramp_sentence(record));
    if (!failures_need_a_person) say("failed_cycles", failure_sentence(record, most));
    say("warmup_outage", warmup_sentence(result.warmup_outage));
    say_of_servers("server_unavailable", ServerFault::unavailable);
    say_of_servers("server_slow", ServerFault::slow);
    if (pause_is_worse) say("client_paused", pause_sentence(record));
    const auto say_stall_of_all = [&] { say("all_stalled", stall_sentence(record, stalls)); };
    const bool all_is_worse =
        slowest_reply(stalls.of_all) == longest_stall && shard_stall < longest_stall;
    if (all_is_worse) say_stall_of_all();
    say_of_servers("server_stalled", ServerFault::stalls);
    if (!all_is_worse) say_stall_of_all();
    if (!pause_is_worse) say("client_paused", pause_sentence(record));
    say_of_servers("server_failed_requests", ServerFault::failed_requests);

    result.headline = result.verdicts.empty() ? figures_sentence(record) : result.verdicts[0].text;
    const std::string missed = missed_rate(record);
    if (!missed.empty() && result.verdicts[0].kind != "rate_missed") {
        result.headline += "; this run " + missed;
    }
    return result;
}

std::string pauses_text(const BenchRecord& record) {
    const LatencyHistogram pauses = record.pauses.total();
    const std::string text = times_text(pauses.count()) + ", for " + span_text(record.paused);
    return pauses.count() == 1 ? text : text + " in all, max " + latency_text(pauses.max());
}

}  // namespace quorumlock::cli
