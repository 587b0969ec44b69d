#include "tools/cli/bench/breakdown.h"

#include <algorithm>
#include <cmath>

#include "tools/cli/bench/words.h"
#include "tools/cli/common/output.h"

namespace quorumlock::cli {

namespace {

/// The value begins in the same column as those of BenchReport::print_text().
std::string labelled_line(std::string label, const std::string& value) {
    constexpr std::size_t kColumn = 22;
    label += ':';
    label.resize(kColumn, ' ');
    return label + value + "\n";
}

std::string latency_line(const char* label, Timeline& timeline) {
    const LatencyHistogram all = timeline.total();
    return labelled_line(label, all.count() > 0 ? BenchReport::percentiles(all) : "none completed");
}

std::string role_text(const char* name, BenchRecord& role, double seconds) {
    std::string counts = std::to_string(role.cycle.total().count()) + " cycles, " +
                         std::to_string(std::llround(role.throughput(seconds))) + " cycles/s";
    if (const std::uint64_t failures = role.failed.total().count(); failures > 0) {
        counts.append("; ").append(std::to_string(failures)).append(" failed");
    }
    return labelled_line(name, counts) + latency_line("  acquire", role.acquire) +
           latency_line("  release", role.release);
}

std::string figures_of(const ServerRecord& server) {
    // A cluster is named after the first member in its URI, which may not be the slow one.
    if (!server.shards.empty()) return count_text(server.shards.size(), "shard") + " in use";
    const LatencyHistogram latency = server.answers.total();
    if (latency.count() == 0) return "not measured";
    return "p50 " + latency_text(latency.quantile(0.5)) + ", p99 " +
           latency_text(latency.quantile(0.99)) + ", max " + latency_text(latency.max());
}

std::string lines_of(const char* noun, const std::vector<ServerRecord>& servers,
                     const std::vector<ServerVerdict>& verdicts) {
    std::size_t width = 0;
    for (const ServerRecord& server : servers) width = std::max(width, server.name.size());
    std::string text;
    for (std::size_t i = 0; i < servers.size(); ++i) {
        text += noun + one_line(servers[i].name) + ": ";
        text.append(width - servers[i].name.size(), ' ').append(figures_of(servers[i]));
        if (!verdicts[i].text.empty()) text.append("\n  <- ").append(verdicts[i].text);
        text.append("\n").append(lines_of("shard ", servers[i].shards, verdicts[i].shards));
    }
    return text;
}

}  // namespace

std::string breakdown_text(const BenchReport& report, BenchRecord& record, const BenchPlan& plan) {
    const bool sweep = !record.steps.empty();
    std::string text = latency_line(sweep ? "acquire, all rates" : "acquire", record.acquire) +
                       latency_line(sweep ? "release, all rates" : "release", record.release);
    for (std::size_t i = 0; i < record.roles.size(); ++i) {
        text += role_text(kBenchRoles[i], record.roles[i], report.seconds);
    }
    if (record.max_holders > 0) {
        const int possible = plan.slots > 0 ? plan.slots : plan.readers * plan.processes;
        text += labelled_line(plan.slots > 0 ? "slots in use at once" : "readers at once",
                              std::string("up to ") + std::to_string(record.max_holders) + " of " +
                                  std::to_string(possible));
    }
    return text + labelled_line("this process paused",
                                record.paused > 0
                                    ? pauses_text(record)
                                    : "never for " + span_text(kWorthSaying) + " or longer");
}

std::string servers_text(const BenchRecord& record, const Conclusion& conclusion) {
    return lines_of("server ", record.servers, conclusion.servers);
}

}  // namespace quorumlock::cli
