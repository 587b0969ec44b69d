#include "tools/cli/bench/stalls.h"

#include <algorithm>
#include <map>
#include <optional>

#include "tools/cli/bench/thresholds.h"
#include "tools/cli/bench/words.h"

namespace quorumlock::cli {

namespace {

/// By how much a server's slowest reply of each slice exceeded its p50. So distance cancels out.
struct Delays {
    std::int64_t p50 = 0;
    std::map<std::int64_t, std::int64_t> by_slice;

    /// The replies that end a stall may fall on both sides of a slice's edge.
    std::optional<std::int64_t> around(std::int64_t begin) const {
        const std::int64_t length = Timeline::length_at(begin);
        std::optional<std::int64_t> most;
        for (auto slice = by_slice.lower_bound(begin - length);
             slice != by_slice.end() && slice->first <= begin + length; ++slice) {
            most = std::max(most.value_or(0), slice->second);
        }
        return most;
    }
    std::int64_t usual() const {
        std::vector<std::int64_t> all;
        all.reserve(by_slice.size());
        for (const auto& [begin, delay] : by_slice) all.push_back(delay);
        return median_of(std::move(all));
    }
};

Delays delays_of(const ServerRecord& server, std::int64_t began, const std::vector<Outage>& outages,
                 std::optional<std::int64_t> until) {
    Delays delays;
    LatencyHistogram judged;
    for (const auto& [begin, latencies] : server.answers.slices()) {
        const auto slowest = static_cast<std::int64_t>(latencies.max);
        const std::int64_t asked = begin - slowest, end = begin + Timeline::length_at(begin);
        const auto in_outage = [&](const Outage& it) { return it.from < end && it.until > asked; };
        const auto absent = [&](const Absence& it) {
            return it.from - began < end && it.until - began > asked;
        };
        if ((until && end > *until) || std::ranges::any_of(outages, in_outage) ||
            std::ranges::any_of(server.absences, absent)) {
            continue;
        }
        (void)judged.merge(latencies);
        delays.by_slice[begin] = slowest;
    }
    delays.p50 = static_cast<std::int64_t>(judged.quantile(0.5));
    for (auto& [begin, delay] : delays.by_slice) delay -= delays.p50;
    return delays;
}

/// `continues`: no slice without a late reply lies between the last stall and this slice.
void add_slice(std::vector<Stall>& stalls, Stall slice, bool continues) {
    if (!continues) return stalls.push_back(std::move(slice));
    Stall& last = stalls.back();
    last.until = slice.until;
    if (slice.slowest <= last.slowest) return;
    last.slowest = slice.slowest;
    last.with = std::move(slice.with);
}

/// What the slices of one server show.
struct LateSlices {
    std::vector<Stall> own, of_all;
    std::int64_t lost = 0;  ///< The sum of the delays in `own`.
};

LateSlices late_slices(const std::vector<Delays>& servers, std::size_t index) {
    LateSlices late;
    const Delays& own = servers[index];
    const std::int64_t usual = own.usual();
    bool in_own = false, in_all = false;
    for (const auto& [begin, delay] : own.by_slice) {
        Stall slice{begin, begin, own.p50 + delay};
        bool witnessed = false;
        for (std::size_t i = 0; i < servers.size(); ++i) {
            const std::optional<std::int64_t> other = servers[i].around(begin);
            if (i == index || !other) continue;
            if (much_more(delay, *other, kWorthSaying)) {
                witnessed = true;
            } else {
                slice.with.push_back(i);
            }
        }
        // If most servers are late, a short delay is that of a busy machine.
        const bool minority = 2 * (slice.with.size() + 1) <= servers.size();
        const bool is_own = witnessed && (minority || delay >= kByChance);
        const bool is_all = !witnessed && much_more(delay, usual, kLongStall);
        if (is_own) late.lost += delay;
        if (is_own) add_slice(late.own, slice, in_own);
        if (is_all) add_slice(late.of_all, slice, in_all);
        in_own = is_own;
        in_all = is_all;
    }
    return late;
}

/// Keeps the stalls that are of the same kind as the worst one.
std::vector<Stall> like_the_worst(std::vector<Stall> stalls, std::int64_t p50) {
    const Stall worst = std::ranges::max(stalls, {}, &Stall::slowest);
    std::erase_if(stalls, [&](const Stall& each) {
        const std::int64_t delay = each.slowest - p50;
        const bool noise = delay < kByChance && much_more(worst.slowest - p50, delay, 0);
        return noise || (worst.with.empty() != each.with.empty() && delay < kByChance);
    });
    return stalls;
}

}  // namespace

Stalls find_stalls(const BenchRecord& record, const std::vector<Outage>& outages,
                   std::optional<std::int64_t> until) {
    std::vector<Delays> delays;
    delays.reserve(record.servers.size());
    for (const ServerRecord& server : record.servers) {
        delays.push_back(delays_of(server, record.began, outages, until));
    }
    std::vector<LateSlices> late;
    std::vector<std::int64_t> lost;
    for (std::size_t i = 0; i < delays.size(); ++i) {
        late.push_back(late_slices(delays, i));
        if (!delays[i].by_slice.empty()) lost.push_back(late.back().lost);
    }
    Stalls stalls;
    for (std::size_t i = 0; i < delays.size(); ++i) {
        ServerStalls& server = stalls.servers.emplace_back(ServerStalls{delays[i].p50, {}});
        if (late[i].of_all.size() > stalls.of_all.size()) stalls.of_all = late[i].of_all;
        if (late[i].own.empty()) continue;
        // Short stalls must stand out against most servers, and longer ones against the best.
        const std::int64_t longest = slowest_reply(late[i].own) - server.p50;
        const std::int64_t others = longest < kByChance ? median_of(lost) : std::ranges::min(lost);
        if (longest >= kLongStall || much_more(late[i].lost, others, kByChance)) {
            server.own = like_the_worst(std::move(late[i].own), server.p50);
        }
    }
    return stalls;
}

std::int64_t slowest_reply(const std::vector<Stall>& stalls) {
    return stalls.empty() ? 0 : std::ranges::max(stalls, {}, &Stall::slowest).slowest;
}

std::string how_often(const std::vector<Stall>& stalls) {
    const std::int64_t slowest = slowest_reply(stalls);
    std::int64_t longest = 0;
    for (const Stall& each : stalls) {
        // Slices show the length of a stall only if it fills some of them.
        if (each.until - each.from > Timeline::length_at(each.until))
            longest = std::max(longest, each.until - each.from);
    }
    const std::string text =
        times_text(stalls.size()) + (stalls.size() == 1 ? ", for " : ", for up to ");
    if (longest <= slowest) return text + span_text(slowest);
    return text + span_text(longest) + ", with replies of up to " + span_text(slowest);
}

}  // namespace quorumlock::cli
