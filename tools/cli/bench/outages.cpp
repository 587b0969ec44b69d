#include "tools/cli/bench/outages.h"

#include <algorithm>
#include <limits>
#include <map>

#include "lib/protocol/quorum.h"
#include "tools/cli/bench/thresholds.h"

namespace quorumlock::cli {

namespace {

/// The times without a quorum between `from` and `until`, which are relative to `record.began`.
std::vector<Outage> without_quorum(const BenchRecord& record, std::int64_t from,
                                   std::int64_t until) {
    struct Change {
        std::size_t server;
        int absent, rejecting;
    };
    std::map<std::int64_t, std::vector<Change>> changes;
    const std::size_t count = record.servers.size();
    for (std::size_t i = 0; i < count; ++i) {
        for (const Absence& absence : record.servers[i].absences) {
            const std::int64_t first = std::max(absence.from - record.began, from);
            const std::int64_t last = std::min(absence.until - record.began, until);
            if (first >= last) continue;
            const int rejecting = absence.state == ServerState::rejecting ? 1 : 0;
            changes[first].push_back({i, 1, rejecting});
            changes[last].push_back({i, -1, -rejecting});
        }
    }
    // Each process reports its own view, so the absences of a server may overlap.
    std::vector<int> absent(count), rejecting(count);
    const auto blocks = [count](const std::vector<int>& of_server) {
        return std::ranges::count(of_server, 0) < protocol::quorum(static_cast<int>(count));
    };
    std::vector<Outage> outages;
    bool lasts = false;
    for (const auto& [at, all] : changes) {
        for (const Change& change : all) {
            absent[change.server] += change.absent;
            rejecting[change.server] += change.rejecting;
        }
        if (lasts) outages.back().until = at;
        // Servers that reject this client are up, and grant locks to others.
        const bool is_outage = blocks(absent) && !blocks(rejecting);
        if (is_outage && !lasts) outages.push_back({at, at});
        lasts = is_outage;
    }
    return outages;
}

/// Servers that reconnect and then stall again have had one outage.
std::vector<Outage> joined(const std::vector<Outage>& parts, const BenchRecord& record) {
    std::vector<Outage> outages;
    for (const Outage& part : parts) {
        if (!outages.empty() && part.from - outages.back().until < kLongSilence) {
            const Timeline::Slices& cycles = record.cycle.slices();
            const auto next = cycles.lower_bound(Timeline::begin_at(outages.back().until));
            if (next == cycles.end() || next->first > part.from) {
                outages.back().until = part.until;
                continue;
            }
        }
        outages.push_back(part);
    }
    return outages;
}

struct CycleSlice {
    std::int64_t begin = 0, median = 0, max = 0;
    bool failed = false;
};

/// Finds the end of a recovery, by comparing with the run's usual slice.
class Recovery {
  public:
    explicit Recovery(const BenchRecord& record) {
        std::vector<std::int64_t> medians, maxima;
        for (const auto& [begin, latencies] : record.cycle.slices()) {
            const auto median = static_cast<std::int64_t>(unpacked(latencies).quantile(0.5));
            medians.push_back(median);
            maxima.push_back(static_cast<std::int64_t>(latencies.max));
            slices_.push_back(
                {begin, median, maxima.back(), record.failed.slices().contains(begin)});
        }
        usual_ = {0, median_of(medians), median_of(maxima)};
    }

    /// `next` is the start of the next outage.
    std::optional<std::int64_t> after(const Outage& outage, std::int64_t next) const {
        std::int64_t from = Timeline::begin_at(outage.until);
        // A contended lock may pass on a few times, and then wait for a key or a queue to expire.
        for (const CycleSlice& slice : slices_) {
            if (slice.begin > from && slice.begin < next &&
                slice.begin - slice.max < from + kLongSilence &&
                much_more(slice.max, usual_.max, kLongSilence)) {
                from = slice.begin;
            }
        }
        for (const CycleSlice& slice : slices_) {
            if (slice.begin >= from && !slice.failed &&
                !much_more(slice.median, usual_.median, kWorthSaying)) {
                return std::max<std::int64_t>(slice.begin - outage.until, 0);
            }
        }
        return std::nullopt;
    }

  private:
    std::vector<CycleSlice> slices_;
    CycleSlice usual_;
};

}  // namespace

std::vector<Outage> find_outages(const BenchRecord& record) {
    std::vector<Outage> outages = joined(without_quorum(record, 0, record.length), record);
    if (outages.empty()) return outages;
    const Recovery recovery(record);
    auto failures = record.failed.slices().begin();
    for (std::size_t i = 0; i < outages.size(); ++i) {
        Outage& outage = outages[i];
        const std::int64_t next = i + 1 < outages.size() ? outages[i + 1].from : record.length;
        outage.ended = outage.until < record.length;
        if (outage.ended) outage.recovery = recovery.after(outage, next);
        const std::int64_t last = std::min(outage.until + outage.recovery.value_or(next), next);
        for (; failures != record.failed.slices().end(); ++failures) {
            if (outage.ended && failures->first > last) break;
            if (failures->first < Timeline::begin_at(outage.from)) continue;
            outage.failed += unpacked(failures->second).count();
        }
        const auto overlaps = [&](const Absence& absence) {
            return absence.from < record.began + outage.until &&
                   absence.until > record.began + outage.from;
        };
        for (const ServerRecord& server : record.servers) {
            if (std::ranges::any_of(server.absences, overlaps))
                outage.servers.push_back(server.name);
        }
    }
    return outages;
}

std::int64_t warmup_outage_time(const BenchRecord& record) {
    return total_length(without_quorum(record, std::numeric_limits<std::int64_t>::min(), 0));
}

std::int64_t total_length(const std::vector<Outage>& outages) {
    std::int64_t sum = 0;
    for (const Outage& outage : outages) sum += outage.length();
    return sum;
}

}  // namespace quorumlock::cli
