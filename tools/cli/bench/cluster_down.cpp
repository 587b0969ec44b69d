#include "tools/cli/bench/cluster_down.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <limits>
#include <string>

#include "lib/base/cause_parts.h"
#include "tools/cli/bench/thresholds.h"

namespace quorumlock::cli {

namespace {

bool says_cluster_is_down(const Cause& cause) {
    return cause.kind == CauseClass::busy && reply_in(cause.parts).contains("CLUSTERDOWN");
}

/// A shard that refuses for a reason of its own still serves its slots in the eyes of the others.
bool may_explain_cluster_down(const Absence& absence) {
    return absence.state == ServerState::down || absence.state == ServerState::disconnected ||
           absence.state == ServerState::silent || says_cluster_is_down(absence.cause);
}

/// Its times count from `cluster.began`.
struct Stretch {
    std::int64_t from = 0, until = 0;
};

/// The times in which no other shard is known to be missing, in order.
std::vector<Stretch> with_others_present(const BenchRecord& cluster, const ServerRecord& shard) {
    std::vector<Stretch> missing;
    for (const ServerRecord& other : cluster.servers) {
        if (other.name == shard.name) continue;
        for (const Absence& absence : other.absences) {
            if (!may_explain_cluster_down(absence)) continue;
            missing.push_back({absence.from - cluster.began, absence.until - cluster.began});
        }
    }
    std::ranges::sort(missing, {}, &Stretch::from);
    std::vector<Stretch> present;
    std::int64_t from = std::numeric_limits<std::int64_t>::min();
    for (const Stretch& each : missing) {
        if (from < each.from) present.push_back({from, each.from});
        from = std::max(from, each.until);
    }
    present.push_back({from, std::numeric_limits<std::int64_t>::max()});
    return present;
}

bool has_slice_in(const Timeline& timeline, Stretch stretch) {
    const auto next = timeline.slices().lower_bound(stretch.from);
    return next != timeline.slices().end() && next->first < stretch.until;
}

/// The parts of a time of CLUSTERDOWN replies that are the shard's own fault.
std::vector<Absence> own_parts(const BenchRecord& cluster, const ServerRecord& shard,
                               const Absence& absence, const std::vector<Stretch>& present) {
    std::vector<Absence> parts;
    const Stretch whole{absence.from - cluster.began, absence.until - cluster.began};
    for (const Stretch& each : present) {
        const Stretch part{std::max(whole.from, each.from), std::min(whole.until, each.until)};
        if (part.from >= part.until) continue;
        // The members learn one after the other that a shard is gone or back, and at a low rate an
        // absence outlasts its last refusal. So it takes a refusal away from those moments.
        const Stretch inner{std::max(Timeline::begin_at(whole.from), each.from + kLongSilence),
                            std::min(whole.until, each.until - kLongSilence)};
        const bool refused = std::ranges::any_of(shard.causes, [&](const Failures& failures) {
            return says_cluster_is_down(failures.cause) && has_slice_in(failures.when, inner);
        });
        // It also takes another shard's reply, because the run may never have asked the one that
        // is down.
        const bool others_worked = std::ranges::any_of(cluster.servers, [&](const auto& other) {
            return other.name != shard.name && has_slice_in(other.answers, part);
        });
        if (!refused || !others_worked) continue;
        parts.push_back(
            {part.from + cluster.began, part.until + cluster.began, absence.state, absence.cause});
    }
    return parts;
}

}  // namespace

std::vector<ServerRecord> with_own_faults_only(const BenchRecord& cluster) {
    std::vector<ServerRecord> shards;
    for (const ServerRecord& shard : cluster.servers) {
        ServerRecord& own = shards.emplace_back(shard);
        const std::vector<Stretch> present = with_others_present(cluster, shard);
        own.absences.clear();
        for (const Absence& absence : shard.absences) {
            if (says_cluster_is_down(absence.cause)) {
                std::ranges::move(own_parts(cluster, shard, absence, present),
                                  std::back_inserter(own.absences));
            } else {
                own.absences.push_back(absence);
            }
        }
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
