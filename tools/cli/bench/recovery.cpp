#include "tools/cli/bench/recovery.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <functional>

#include <nlohmann/json.hpp>

#include "tools/cli/bench/words.h"
#include "tools/cli/common/output.h"

namespace quorumlock::cli {

namespace {

/// In the order of time.
std::vector<Outage> longest(std::vector<Outage> outages, std::size_t most) {
    std::ranges::stable_sort(outages, std::greater{}, &Outage::length);
    outages.resize(std::min(outages.size(), most));
    std::ranges::sort(outages, {}, &Outage::from);
    return outages;
}

double rounded_seconds(std::int64_t nanos) {
    return std::round(static_cast<double>(nanos) / 1e6) / 1e3;
}

std::string outage_text(const Outage& outage) {
    char when[96];
    std::snprintf(when, sizeof when, ", from %.2f s to %.2f s\n", rounded_seconds(outage.from),
                  rounded_seconds(outage.until));
    std::string text = "outage: locks were unavailable for ";
    text.append(span_text(outage.length())).append(when);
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
        text.append(i == 0 ? "\n  unavailable:   " : ", ").append(one_line(outage.servers[i]));
    }
    return text + "\n";
}

}  // namespace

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

std::string warmup_text(std::int64_t length) {
    if (length == 0) return "";
    return "outage in the warm-up: locks were unavailable for " + span_text(length) +
           ", which the other figures leave out; to measure it, add --warmup 0\n";
}

void put_outages(nlohmann::ordered_json& document, const std::vector<Outage>& outages) {
    document["unavailable_seconds"] = rounded_seconds(total_length(outages));
    document["outage_count"] = outages.size();
    document["outages"] = nlohmann::ordered_json::array();
    for (const Outage& outage : longest(outages, 100)) {
        nlohmann::ordered_json object{{"from_seconds", rounded_seconds(outage.from)},
                                      {"seconds", rounded_seconds(outage.length())},
                                      {"failed", outage.failed},
                                      {"ended", outage.ended},
                                      {"recovery_seconds", nullptr},
                                      {"servers", outage.servers}};
        if (outage.recovery) object["recovery_seconds"] = rounded_seconds(*outage.recovery);
        document["outages"].push_back(std::move(object));
    }
}

}  // namespace quorumlock::cli
