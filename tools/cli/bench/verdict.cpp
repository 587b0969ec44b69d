#include "tools/cli/bench/verdict.h"

#include <algorithm>
#include <map>

#include "tools/cli/common/output.h"

namespace quorumlock::cli {

namespace {

/// Schedulers delay any process by less than this now and then.
constexpr std::uint64_t kWorthSaying = 5'000'000;
/// On a busy machine, a server is the only slow one for less than this, now and then.
constexpr std::uint64_t kByChance = 40'000'000;
constexpr std::uint64_t kTimesTheOthers = 4;

/// What most servers do not exceed.
std::uint64_t usual(std::vector<std::uint64_t> all) {
    const auto middle = all.begin() + static_cast<std::ptrdiff_t>((all.size() - 1) / 2);
    std::nth_element(all.begin(), middle, all.end());
    return *middle;
}

bool much_more(std::uint64_t own, std::uint64_t others, std::uint64_t at_least) {
    return own >= others + at_least && own >= others * kTimesTheOthers;
}

/// How often, and how long, a server was slow while the others were not.
struct Stalls {
    int count = 0;
    std::uint64_t longest = 0, sum = 0;
};

/// Compares the slowest answers of each moment. A pause of this machine or of the network delays
/// all servers, so it does not count.
std::vector<Stalls> find_stalls(std::vector<ServerRecord>& servers,
                                const std::vector<Outage>& outages) {
    std::map<std::int64_t, std::vector<std::uint64_t>> slowest;  // by slice; 0: no answer
    for (std::size_t i = 0; i < servers.size(); ++i) {
        for (const auto& [begin, latencies] : servers[i].answers.slices()) {
            std::vector<std::uint64_t>& all = slowest[begin];
            all.resize(servers.size());
            all[i] = latencies.max;
        }
    }
    for (const Outage& outage : outages) {
        slowest.erase(slowest.upper_bound(outage.from - Timeline::length_at(outage.from)),
                      slowest.upper_bound(outage.until + Timeline::length_at(outage.until)));
    }
    std::vector<Stalls> stalls(servers.size());
    for (const auto& [begin, all] : slowest) {
        const std::uint64_t others = usual(all);
        for (std::size_t i = 0; i < all.size(); ++i) {
            if (!much_more(all[i], others, kWorthSaying)) continue;
            ++stalls[i].count;
            stalls[i].longest = std::max(stalls[i].longest, all[i]);
            stalls[i].sum += all[i] - others;
        }
    }
    return stalls;
}

/// "was down for 1.0 s and quarantined for 4.9 s". Empty if it answered all requests.
std::string absence_text(const ServerRecord& server) {
    std::string text;
    for (const auto& [state, nanos] :
         {std::pair{"down", server.down}, {"quarantined", server.quarantined}}) {
        if (nanos == 0) continue;
        text.append(text.empty() ? "was " : " and ").append(state).append(" for ");
        text += latency_text(nanos);
    }
    if (!text.empty() || server.unanswered == 0) return text;
    return "failed " + std::to_string(server.unanswered) +
           (server.unanswered == 1 ? " request" : " requests");
}

}  // namespace

std::string servers_text(BenchRecord& record) {
    std::vector<ServerRecord>& servers = record.servers;
    const std::vector<std::string> verdicts = judge_servers(servers, record.outages);
    std::size_t width = 0;
    for (const ServerRecord& server : servers) width = std::max(width, server.name.size());
    std::string text;
    for (std::size_t i = 0; i < servers.size(); ++i) {
        const LatencyHistogram latency = servers[i].answers.total();
        text += "server " + one_line(servers[i].name) + ": ";
        text.append(width - servers[i].name.size(), ' ');
        text += latency.count() == 0 ? "no answers"
                                     : "p50 " + latency_text(latency.quantile(0.5)) + ", p99 " +
                                           latency_text(latency.quantile(0.99)) + ", max " +
                                           latency_text(latency.max());
        if (!verdicts[i].empty()) text.append("\n  <- ").append(verdicts[i]);
        text += "\n";
    }
    return text;
}

std::vector<std::string> judge_servers(std::vector<ServerRecord>& servers,
                                       const std::vector<Outage>& outages) {
    std::vector<std::string> verdicts;
    if (servers.empty()) return verdicts;
    std::vector<std::uint64_t> halves, sums;
    const std::vector<Stalls> stalls = find_stalls(servers, outages);
    for (const Stalls& each : stalls) sums.push_back(each.sum);
    for (ServerRecord& server : servers) halves.push_back(server.answers.total().quantile(0.5));
    for (std::size_t i = 0; i < servers.size(); ++i) {
        std::string text;
        if (much_more(halves[i], usual(halves), kWorthSaying)) {
            text = "slow: half of its answers took over " + latency_text(halves[i]);
        } else if (much_more(sums[i], usual(sums), kByChance)) {
            text = "stalls: it alone was slow " +
                   (stalls[i].count == 1 ? "once, for " + latency_text(stalls[i].longest)
                                         : std::to_string(stalls[i].count) + " times, for up to " +
                                               latency_text(stalls[i].longest));
        }
        const std::string absence = absence_text(servers[i]);
        if (!absence.empty()) text.insert(0, text.empty() ? absence : absence + "; ");
        verdicts.push_back(std::move(text));
    }
    return verdicts;
}

}  // namespace quorumlock::cli
