#include "tools/cli/bench/stalls.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>

#include "tools/cli/bench/thresholds.h"
#include "tools/cli/bench/words.h"

namespace quorumlock::cli {

namespace {

/// By how much a server's slowest reply of each slice exceeded its p50. So distance cancels out.
struct Delays {
    std::int64_t p50 = 0;
    std::map<std::int64_t, std::int64_t> by_slice;
    std::map<std::int64_t, std::int64_t> fastest;  ///< The time of each slice's fastest reply.
    std::set<std::int64_t> excused;                ///< The slices whose delay a burst explains.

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

/// After a pause, the cycles that were due in it start at once, and queue in the servers.
struct Burst {
    std::int64_t from = 0, until = 0;
    std::int64_t pause = 0;  ///< A server that keeps the rate needs less than this to catch up.
};

std::vector<Burst> bursts_of(const BenchRecord& record) {
    std::vector<Burst> all;
    if (record.pace.rate == 0 && record.steps.empty()) return all;
    for (const auto& [begin, pauses] : record.pauses.slices()) {
        const auto longest = static_cast<std::int64_t>(pauses.max);
        if (longest >= kLongStall)
            all.push_back({begin, begin + Timeline::length_at(begin) + longest, longest});
    }
    return all;
}

Delays delays_of(const ServerRecord& server, std::int64_t began, const std::vector<Outage>& outages,
                 const std::vector<Burst>& bursts, std::optional<std::int64_t> until) {
    Delays delays;
    LatencyHistogram calm;
    const auto distance = static_cast<std::int64_t>(server.answers.total().min());
    for (const auto& [begin, latencies] : server.answers.slices()) {
        const auto slowest = static_cast<std::int64_t>(latencies.max);
        const std::int64_t asked = begin - slowest, end = begin + Timeline::length_at(begin);
        const auto disturbed = [&](const Outage& it) {
            return it.from < end && it.until + it.recovery.value_or(0) > asked;
        };
        const auto absent = [&](const Absence& it) {
            return it.from - began < end && it.until - began > asked;
        };
        if ((until && end > *until) || std::ranges::any_of(outages, disturbed) ||
            std::ranges::any_of(server.absences, absent)) {
            continue;
        }
        std::int64_t pause = 0;
        for (const Burst& burst : bursts) {
            if (burst.from < end && burst.until > asked) pause = std::max(pause, burst.pause);
        }
        if (pause == 0) (void)calm.merge(latencies);
        if (slowest - distance < pause) delays.excused.insert(begin);
        delays.by_slice[begin] = slowest;
        delays.fastest[begin] = static_cast<std::int64_t>(latencies.min);
    }
    if (delays.by_slice.empty()) return delays;
    delays.p50 = std::max(static_cast<std::int64_t>(calm.quantile(0.5)), distance);
    for (auto& [begin, delay] : delays.by_slice) delay -= delays.p50;
    return delays;
}

/// `continues`: the slice belongs to the last stall.
void add_slice(std::vector<Stall>& stalls, Stall slice, bool continues) {
    if (!continues) return stalls.push_back(std::move(slice));
    Stall& last = stalls.back();
    last.until = slice.until;
    last.lost += slice.lost;
    if (slice.slowest <= last.slowest) return;
    last.slowest = slice.slowest;
    last.with = std::move(slice.with);
    last.witnessed = slice.witnessed;
}

/// The stalls of one server.
struct LateSlices {
    std::vector<Stall> of_few;   ///< Most servers replied in time.
    std::vector<Stall> of_most;  ///< They did not.
};

LateSlices late_slices(const std::vector<Delays>& servers, std::size_t index) {
    LateSlices late;
    const Delays& own = servers[index];
    const std::int64_t usual = own.usual();
    const std::vector<Stall>* last = nullptr;
    bool last_was_all_late = false;
    for (const auto& [begin, delay] : own.by_slice) {
        Stall slice{.from = begin, .until = begin, .slowest = own.p50 + delay, .lost = delay};
        for (std::size_t i = 0; i < servers.size(); ++i) {
            const std::optional<std::int64_t> other = servers[i].around(begin);
            if (i == index || !other) continue;
            if (much_more(delay, *other, kWorthSaying)) {
                slice.witnessed = true;
            } else {
                slice.with.push_back(i);
            }
        }
        std::vector<Stall>* stalls = nullptr;
        if (slice.witnessed && 2 * (slice.with.size() + 1) <= servers.size()) {
            stalls = &late.of_few;
        } else if (slice.witnessed ? delay >= kByChance : much_more(delay, usual, kLongStall)) {
            stalls = &late.of_most;
        }
        if (own.excused.contains(begin)) stalls = nullptr;
        const bool all_late = own.fastest.at(begin) >= own.p50 + kWorthSaying;
        const bool continues = stalls == last && (all_late || last_was_all_late);
        if (stalls != nullptr) add_slice(*stalls, std::move(slice), continues);
        last_was_all_late = all_late;
        last = stalls;
    }
    return late;
}

/// While a majority stalls, the workers wait, so a server that had already replied is not asked
/// again and seems healthy. It is known to be healthy only if it misses most of these stalls.
bool some_server_is_spared(const std::vector<LateSlices>& late, const std::vector<Delays>& delays) {
    std::size_t most = 0;
    for (const LateSlices& server : late) most = std::max(most, server.of_most.size());
    for (std::size_t i = 0; i < late.size(); ++i) {
        if (!delays[i].by_slice.empty() && 2 * late[i].of_most.size() < most) return true;
    }
    return false;
}

std::int64_t time_lost(const std::vector<Stall>& stalls) {
    std::int64_t sum = 0;
    for (const Stall& stall : stalls) sum += stall.lost;
    return sum;
}

/// Leaves out the noise beside the worst stall, so that it does not add to the count.
std::vector<Stall> like_the_worst(std::vector<Stall> stalls, std::int64_t p50) {
    const std::int64_t worst = slowest_reply(stalls) - p50;
    std::erase_if(stalls, [&](const Stall& each) {
        return each.slowest - p50 < kByChance && much_more(worst, each.slowest - p50, 0);
    });
    return stalls;
}

}  // namespace

Stalls find_stalls(const BenchRecord& record, const std::vector<Outage>& outages,
                   std::optional<std::int64_t> until) {
    const std::vector<Burst> bursts = bursts_of(record);
    std::vector<Delays> delays;
    delays.reserve(record.servers.size());
    for (const ServerRecord& server : record.servers) {
        delays.push_back(delays_of(server, record.began, outages, bursts, until));
    }
    std::vector<LateSlices> late;
    late.reserve(delays.size());
    for (std::size_t i = 0; i < delays.size(); ++i) late.push_back(late_slices(delays, i));
    const bool spared = some_server_is_spared(late, delays);
    Stalls stalls;
    std::vector<std::int64_t> lost;
    for (std::size_t i = 0; i < delays.size(); ++i) {
        std::vector<Stall> own = std::move(late[i].of_few), of_all;
        for (const Stall& stall : late[i].of_most) {
            if (spared && stall.witnessed) {
                own.push_back(stall);
            } else if (stall.slowest - delays[i].p50 >= kLongStall) {
                of_all.push_back(stall);
            }
        }
        if (of_all.size() > stalls.of_all.size()) stalls.of_all = std::move(of_all);
        if (!delays[i].by_slice.empty()) lost.push_back(time_lost(own));
        stalls.servers.push_back({delays[i].p50, like_the_worst(std::move(own), delays[i].p50)});
    }
    for (ServerStalls& server : stalls.servers) {
        if (server.own.empty()) continue;
        // Short stalls must stand out against most servers, and longer ones against the best.
        const std::int64_t longest = slowest_reply(server.own) - server.p50;
        const std::int64_t others = longest < kByChance ? median_of(lost) : std::ranges::min(lost);
        if (longest < kLongStall && !much_more(time_lost(server.own), others, kByChance))
            server.own.clear();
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
