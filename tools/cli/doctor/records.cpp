// Judges whether the records of jobs would survive a restart of all servers.
#include <algorithm>
#include <string>
#include <utility>

#include "tools/cli/doctor/findings.h"

namespace quorumlock::cli {

bool may_lose_records(const std::vector<DoctorNode>& nodes) {
    const auto servers = redis_servers(nodes);
    return !servers.empty() && std::ranges::none_of(servers, [](const DoctorNode* server) {
        return server->redis->saves_data().value_or(false);
    });
}

void judge_records(const std::vector<DoctorNode>& nodes, const DoctorTerms& terms,
                   std::vector<Finding>& findings) {
    if (!terms.has_records || !may_lose_records(nodes)) return;
    const bool certain = std::ranges::all_of(redis_servers(nodes), [](const DoctorNode* server) {
        return server->redis->saves_data().has_value();
    });
    const bool refused = std::ranges::any_of(redis_servers(nodes), [](const DoctorNode* server) {
        return server->redis->config_refused;
    });
    std::string advice(refused ? kAskForAppendOnly : kAppendOnlyAdvice);
    // Only another node has a copy from which a record can be restored.
    if (nodes.size() > 1) {
        advice +=
            "; or restart one server at a time, with quorumlock nodes --wait-ready before the next";
    }
    findings.push_back({-1, "records", certain ? Severity::warning : Severity::note,
                        std::string("jobs (--once-per) have records, and ") +
                            (certain ? "no server saves its data"
                                     : "it is unknown whether a server saves its data") +
                            ": if all servers restart, a job may run twice",
                        std::move(advice)});
}

}  // namespace quorumlock::cli
