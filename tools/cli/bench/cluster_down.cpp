#include "tools/cli/bench/cluster_down.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "tools/cli/bench/thresholds.h"

namespace quorumlock::cli {

namespace {

bool says_cluster_is_down(const Cause& cause) {
    return cause.kind == CauseClass::busy && cause.text.find("CLUSTERDOWN") != std::string::npos;
}

/// A shard that refuses for a reason of its own still serves its slots in the eyes of the others.
bool may_explain_cluster_down(const Absence& absence) {
    return absence.state == ServerState::down || absence.state == ServerState::disconnected ||
           absence.state == ServerState::silent || says_cluster_is_down(absence.cause);
}

/// Whether the other shards worked between these times, which count from `cluster.began`. That
/// takes a reply from one of them, because the run may never have asked the shard that is down.
bool others_worked(const BenchRecord& cluster, const ServerRecord& shard, std::int64_t from,
                   std::int64_t until) {
    // The members learn one after the other that a shard is back.
    const auto overlaps = [&](const Absence& absence) {
        return may_explain_cluster_down(absence) && absence.from - cluster.began < until &&
               absence.until - cluster.began + kLongSilence > from;
    };
    bool replied = false;
    for (const ServerRecord& other : cluster.servers) {
        if (other.name == shard.name) continue;
        if (std::ranges::any_of(other.absences, overlaps)) return false;
        const auto next = other.answers.slices().lower_bound(from);
        replied = replied || (next != other.answers.slices().end() && next->first < until);
    }
    return replied;
}

}  // namespace

std::vector<ServerRecord> with_own_faults_only(const BenchRecord& cluster) {
    std::vector<ServerRecord> shards;
    for (const ServerRecord& shard : cluster.servers) {
        ServerRecord& own = shards.emplace_back(shard);
        std::erase_if(own.absences, [&](const Absence& absence) {
            return says_cluster_is_down(absence.cause) &&
                   !others_worked(cluster, shard, absence.from - cluster.began,
                                  absence.until - cluster.began);
        });
        // If CLUSTERDOWN is the shard's fault, its absences say so.
        std::erase_if(own.causes,
                      [](const Failures& each) { return says_cluster_is_down(each.cause); });
        own.failures = {};
        for (const Failures& each : own.causes) own.failures.merge(each.when.slices());
        own.unanswered = own.failures.total().count();
    }
    return shards;
}

}  // namespace quorumlock::cli
