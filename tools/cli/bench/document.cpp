#include "tools/cli/bench/document.h"

#include <sys/utsname.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <map>
#include <thread>
#include <variant>

#include <nlohmann/json.hpp>

#include <quorumlock/version.h>

#include "lib/base/text.h"
#include "tools/cli/bench/ramp.h"
#include "tools/cli/bench/recovery.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/own_arguments.h"
#include "tools/cli/common/service_options.h"
#include "tools/cli/servers/uris.h"

namespace quorumlock::cli {

namespace {

using nlohmann::ordered_json;

double to_us(std::uint64_t nanos) { return std::round(static_cast<double>(nanos) / 100) / 10; }

double to_seconds(std::int64_t nanos) { return std::round(static_cast<double>(nanos) / 1e3) / 1e6; }

}  // namespace

ordered_json latency_json(Timeline& timeline, std::int64_t run, bool exact) {
    const LatencyHistogram all = timeline.total();
    ordered_json object{{"count", all.count()},
                        {"min_us", to_us(all.min())},
                        {"p50_us", to_us(all.quantile(0.5))},
                        {"p90_us", to_us(all.quantile(0.9))},
                        {"p99_us", to_us(all.quantile(0.99))},
                        {"p999_us", to_us(all.quantile(0.999))},
                        {"p9999_us", to_us(all.quantile(0.9999))},
                        {"max_us", to_us(all.max())},
                        {"histogram", all.hdr_text()},
                        {"slices", ordered_json::array()}};
    for (const auto& [begin, latencies] : timeline.even_slices(run)) {
        LatencyHistogram slice;
        (void)slice.merge(latencies);
        ordered_json row{static_cast<double>(begin) / 1e9, slice.count(),
                         to_us(slice.quantile(0.5)), to_us(slice.quantile(0.99)),
                         to_us(slice.max())};
        if (exact) row.push_back(slice.hdr_text());
        object["slices"].push_back(std::move(row));
    }
    return object;
}

namespace {

/// A row for each slice: its start, the cycles that succeeded in it, and those that failed.
ordered_json outcomes_json(BenchRecord& record, std::int64_t run) {
    std::map<std::int64_t, std::array<std::uint64_t, 2>> counts;
    for (const bool well : {true, false}) {
        for (const auto& [begin, latencies] :
             (well ? record.cycle : record.failed).even_slices(run)) {
            LatencyHistogram slice;
            (void)slice.merge(latencies);
            counts[begin][well ? 0 : 1] = slice.count();
        }
    }
    ordered_json rows = ordered_json::array();
    for (const auto& [begin, both] : counts) {
        rows.push_back({static_cast<double>(begin) / 1e9, both[0], both[1]});
    }
    return rows;
}

ordered_json role_json(BenchRecord& role, double seconds, std::int64_t run) {
    return {{"cycles", role.cycle.total().count()},
            {"throughput", std::round(role.throughput(seconds) * 10) / 10},
            {"failed", role.failed.total().count()},
            {"outcomes", outcomes_json(role, run)},
            {"acquire", latency_json(role.acquire, run, /*exact=*/true)},
            {"release", latency_json(role.release, run, /*exact=*/true)}};
}

void put_replies(ordered_json& object, ServerRecord& server, const ServerVerdict& verdict,
                 std::int64_t run) {
    object["verdict"] = verdict.text;
    object["down_seconds"] = to_seconds(verdict.down);
    object["quarantined_seconds"] = to_seconds(verdict.quarantined);
    object["unanswered"] = server.unanswered;
    object["unanswered_at"] = ordered_json::array();  // The starts of these slices.
    for (const auto& [begin, latencies] : server.failures.even_slices(run)) {
        object["unanswered_at"].push_back(static_cast<double>(begin) / 1e9);
    }
    object.update(latency_json(server.answers, run, false));
}

ordered_json servers_json(BenchRecord& record, const Conclusion& conclusion,
                          const std::vector<std::string>& uris, std::int64_t run) {
    ordered_json servers = ordered_json::array();
    for (std::size_t i = 0; i < record.servers.size(); ++i) {
        ServerRecord& server = record.servers[i];
        ordered_json object{{"node", server.name}};
        if (i < uris.size()) {
            object["uri"] = without_user_info(uris[i]);
            object["tls"] = uses_tls(uris[i]);
        }
        object["kind"] = server.kind;
        object["version"] = server.version;
        const ServerVerdict& verdict = conclusion.servers[i];
        put_replies(object, server, verdict, run);
        std::string text = verdict.text;
        object["shards"] = ordered_json::array();
        for (std::size_t s = 0; s < server.shards.size(); ++s) {
            ordered_json shard{{"node", server.shards[s].name}};
            put_replies(shard, server.shards[s], verdict.shards[s], run);
            object["shards"].push_back(std::move(shard));
            if (verdict.shards[s].text.empty()) continue;
            add_remark(text, "has a fault in the shard " + server.shards[s].name + " (" +
                                 verdict.shards[s].text + ")");
        }
        object["verdict"] = text;
        servers.push_back(std::move(object));
    }
    return servers;
}

ordered_json options_json(const BenchPlan& plan, const ServiceOptions& service) {
    ordered_json options{{"workers", plan.workers},
                         {"threads", plan.threads},
                         {"processes", plan.processes},
                         {"contended", plan.contended},
                         {"readers", plan.readers},
                         {"writers", plan.writers},
                         {"slots", plan.slots},
                         {"names", plan.reuse_names ? "reused" : "new"},
                         {"cycles", plan.cycles},
                         {"seconds", plan.cycles > 0 ? 0 : plan.seconds},
                         {"rate", plan.rate},
                         {"rate_to", plan.rate_to},
                         {"warmup", plan.warmup},
                         {"hold", plan.hold},
                         {"hold_time", format_duration(plan.hold_time)},
                         {"pause", format_duration(plan.pause)},
                         {"ttl", format_duration(plan.acquire.ttl)},
                         {"wait", format_duration(plan.acquire.wait)},
                         {"fence", plan.acquire.fence}};
    for (const ServiceOption& option : service_options()) {
        std::string key(option.flag);
        std::ranges::replace(key, '-', '_');
        std::visit([&](const auto& value) { options[key] = value; }, option.recorded(service));
    }
    return options;
}

ordered_json pauses_json(BenchRecord& record, std::int64_t run) {
    ordered_json all = latency_json(record.pauses, run, /*exact=*/false);
    return {{"count", all["count"]},
            {"seconds", to_seconds(record.paused)},
            {"max_us", all["max_us"]},
            {"slices", std::move(all["slices"])}};
}

ordered_json machine_json() {
    std::string model;
    std::ifstream file("/proc/cpuinfo");
    for (std::string line; model.empty() && std::getline(file, line);) {
        if (line.starts_with("model name")) model = line.substr(line.find(':') + 2);
    }
    utsname system{};
    (void)::uname(&system);
    return {{"cores", std::thread::hardware_concurrency()},
            {"cpu", one_line(model)},
            {"kernel", std::string(system.sysname) + " " + system.release}};
}

std::string utc_text(std::time_t when) {
    std::tm utc{};
    (void)::gmtime_r(&when, &utc);
    char text[32];
    (void)std::strftime(text, sizeof text, "%Y-%m-%dT%H:%M:%SZ", &utc);
    return text;
}

/// The part that the floor prints as well.
ordered_json totals_json(const BenchReport& report) {
    char* text = nullptr;
    std::size_t size = 0;
    std::FILE* const memory = ::open_memstream(&text, &size);
    if (memory == nullptr) throw std::bad_alloc();
    report.print_json(memory);
    std::fclose(memory);
    ordered_json totals = ordered_json::parse(text, text + size);
    std::free(text);
    return totals;
}

}  // namespace

ordered_json bench_document(const BenchReport& report, BenchRecord& record,
                            const Conclusion& conclusion, const BenchPlan& plan,
                            const Settings& settings) {
    const auto run = static_cast<std::int64_t>(report.seconds * 1e9);
    ordered_json document = totals_json(report);
    document["headline"] = conclusion.headline;
    document["verdicts"] = ordered_json::array();
    for (const RunVerdict& verdict : conclusion.verdicts) {
        document["verdicts"].push_back({{"kind", verdict.kind}, {"text", verdict.text}});
    }
    document["failed"] = record.failed.total().count();
    if (record.max_holders > 0) document["max_holders"] = record.max_holders;
    put_outages(document, conclusion.outages);
    document["warmup_unavailable_seconds"] = in_milliseconds(Nanos(conclusion.warmup_outage)) / 1e3;
    if (!record.steps.empty()) {
        document["steps"] = ramp_json(record.steps);
        document["ramp"] = ramp_verdict(record.steps);
    }
    document["date"] = utc_text(std::time(nullptr) - static_cast<std::time_t>(report.seconds));
    document["quorumlock"] = QUORUMLOCK_VERSION_STRING;
    document["machine"] = machine_json();
    document["options"] = options_json(plan, settings.service);
    document["slice_seconds"] = static_cast<double>(Timeline::length_at(run)) / 1e9;
    document["outcomes"] = outcomes_json(record, run);
    document["acquire"] = latency_json(record.acquire, run, true);
    document["release"] = latency_json(record.release, run, true);
    for (std::size_t i = 0; i < record.roles.size(); ++i) {
        document[kBenchRoles[i]] = role_json(record.roles[i], report.seconds, run);
    }
    document["client_pauses"] = pauses_json(record, run);
    document["servers"] = servers_json(record, conclusion, settings.nodes, run);
    return document;
}

}  // namespace quorumlock::cli
