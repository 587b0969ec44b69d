#include "tools/cli/bench/recovery.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <functional>
#include <map>

#include <nlohmann/json.hpp>

#include "tools/cli/bench/verdict.h"
#include "tools/cli/common/output.h"

namespace quorumlock::cli {

namespace {

std::int64_t length_of(const Outage& outage) { return outage.until - outage.from; }

/// The start times of the slices in which no cycle failed, and the median was at most three times
/// the usual one.
std::vector<std::int64_t> normal_slices(BenchRecord& record) {
    std::map<std::int64_t, std::uint64_t> medians;
    std::vector<std::uint64_t> sorted;
    for (const auto& [begin, latencies] : record.cycle.slices()) {
        if (record.failed.slices().contains(begin)) continue;
        LatencyHistogram slice;
        (void)slice.merge(latencies);
        sorted.push_back(medians[begin] = slice.quantile(0.5));
    }
    std::ranges::sort(sorted);
    std::vector<std::int64_t> normal;
    for (const auto& [begin, median] : medians) {
        if (median <= 3 * sorted[(sorted.size() - 1) / 2]) normal.push_back(begin);
    }
    return normal;
}

/// Whether something that took `least` or longer ended in a slice of the outage.
bool any_during(const Outage& outage, Timeline& timeline, std::int64_t least) {
    const Timeline::Slices& slices = timeline.slices();
    const auto first = slices.upper_bound(outage.from - Timeline::length_at(outage.from));
    const auto last = slices.upper_bound(outage.until + Timeline::length_at(outage.until));
    return std::any_of(first, last, [least](const auto& slice) {
        return static_cast<std::int64_t>(slice.second.max) >= least;
    });
}

/// In the order of time.
std::vector<Outage> longest(std::vector<Outage> outages, std::size_t most) {
    std::ranges::stable_sort(outages, std::greater{}, length_of);
    outages.resize(std::min(outages.size(), most));
    std::ranges::sort(outages, {}, &Outage::from);
    return outages;
}

std::int64_t total_length(const std::vector<Outage>& outages) {
    std::int64_t sum = 0;
    for (const Outage& outage : outages) sum += length_of(outage);
    return sum;
}

double rounded_seconds(std::int64_t nanos) {
    return std::round(static_cast<double>(nanos) / 1e6) / 1e3;
}

std::string span_text(std::int64_t nanos) {
    return latency_text(static_cast<std::uint64_t>(nanos));
}

std::string outage_text(const Outage& outage) {
    char when[96];
    std::snprintf(when, sizeof when, ", from %.2f s to %.2f s\n", rounded_seconds(outage.from),
                  rounded_seconds(outage.until));
    std::string text = "outage: locks were unavailable for ";
    text.append(span_text(length_of(outage))).append(when);
    text.append("  failed cycles: ").append(std::to_string(outage.failed));
    text += "\n  recovery:      ";
    if (!outage.recovery) {
        text += "not before the end of the run";
    } else if (*outage.recovery == 0) {
        text += "latency was normal as soon as locks were back";
    } else {
        text.append("latency was normal ").append(span_text(*outage.recovery));
        text += " after locks were back";
    }
    for (std::size_t i = 0; i < outage.servers.size(); ++i) {
        text.append(i == 0 ? "\n  down or slow:  " : ", ").append(one_line(outage.servers[i]));
    }
    return text + "\n";
}

}  // namespace

void explain_outages(BenchRecord& record) {
    if (record.outages.empty()) return;
    const std::vector<std::int64_t> normal = normal_slices(record);
    for (Outage& outage : record.outages) {
        const auto next =
            std::ranges::upper_bound(normal, outage.until - Timeline::length_at(outage.until));
        if (outage.ended && next != normal.end()) {
            outage.recovery = std::max<std::int64_t>(*next - outage.until, 0);
        }
        for (ServerRecord& server : record.servers) {
            if (any_during(outage, server.failures, 0) ||
                any_during(outage, server.answers, length_of(outage) / 2)) {
                outage.servers.push_back(server.name);
            }
        }
    }
}

std::string outages_text(const std::vector<Outage>& outages) {
    constexpr std::size_t kShown = 5;
    std::string text;
    for (const Outage& outage : longest(outages, kShown)) text += outage_text(outage);
    if (outages.size() > 1) {
        text += std::to_string(outages.size()) + " outages took " +
                span_text(total_length(outages)) + " in all\n";
    }
    return text;
}

std::string warmup_text(const BenchRecord& record) {
    if (record.warmup_outage == 0) return "";
    return "outage in the warm-up: locks were unavailable for " + span_text(record.warmup_outage) +
           ", which the other figures leave out; to measure it, add --warmup 0\n";
}

void put_outages(nlohmann::ordered_json& document, const std::vector<Outage>& outages) {
    document["unavailable_seconds"] = rounded_seconds(total_length(outages));
    document["outage_count"] = outages.size();
    document["outages"] = nlohmann::ordered_json::array();
    for (const Outage& outage : longest(outages, 100)) {
        nlohmann::ordered_json object{{"from_seconds", rounded_seconds(outage.from)},
                                      {"seconds", rounded_seconds(length_of(outage))},
                                      {"failed", outage.failed},
                                      {"ended", outage.ended},
                                      {"recovery_seconds", nullptr},
                                      {"servers", outage.servers}};
        if (outage.recovery) object["recovery_seconds"] = rounded_seconds(*outage.recovery);
        document["outages"].push_back(std::move(object));
    }
}

}  // namespace quorumlock::cli
