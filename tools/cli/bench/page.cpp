#include "tools/cli/bench/page.h"

#include <cmath>

#include <nlohmann/json.hpp>

#include "tools/cli/bench/document.h"

namespace quorumlock::cli {

namespace {

using nlohmann::ordered_json;

constexpr int kPointsADecade = 12;
constexpr int kDecades = 5;

/// For each value in the page's `curve`: one in this many took longer.
double rarity(int point) { return std::pow(10.0, static_cast<double>(point) / kPointsADecade); }

/// Keeps only what the page shows, because the counts would make it large.
void prepare(ordered_json& series, Timeline& timeline) {
    series.erase("histogram");
    for (ordered_json& row : series["slices"]) row.erase(row.begin() + 5, row.end());
    series["curve"] = percentile_curve(timeline.total());
}

/// As in the text, a cycle counts whether it succeeded or not.
ordered_json whole_cycles(const BenchRecord& record, std::int64_t run) {
    Timeline all = record.cycle;
    all.merge(record.failed.slices());
    ordered_json series = latency_json(all, run, /*exact=*/false);
    prepare(series, all);
    return series;
}

void put_in(std::string& page, std::string_view place, std::string_view text) {
    page.replace(page.find(place), place.size(), text);
}

std::string page_of(std::string_view body, ordered_json document) {
    document["curve"] = ordered_json::array();
    for (int i = 0; i <= kPointsADecade * kDecades; ++i) document["curve"].push_back(rarity(i));

    // No name in the data may end the script. "<" occurs only in strings, where it can be escaped.
    std::string data;
    for (const char c : document.dump(-1, ' ', true, ordered_json::error_handler_t::replace)) {
        if (c == '<') {
            data += "\\u003c";
        } else {
            data += c;
        }
    }
    std::string page(kReportFiles[0]);
    page += body;
    put_in(page, "{{uPlot.css}}", kReportFiles[3]);
    put_in(page, "{{uPlot.js}}", kReportFiles[4]);
    put_in(page, "{{uPlot.LICENSE}}", kReportFiles[5]);
    put_in(page, "{{data}}", data);
    return page;
}

}  // namespace

std::vector<double> percentile_curve(const LatencyHistogram& latencies) {
    std::vector<double> curve;
    for (int i = 0; i <= kPointsADecade * kDecades; ++i) {
        if (rarity(i) > static_cast<double>(latencies.count())) break;
        const auto nanos = static_cast<double>(latencies.quantile(1 - 1 / rarity(i)));
        curve.push_back(std::round(nanos / 100) / 10);
    }
    return curve;
}

std::string bench_page(ordered_json document, BenchRecord& record) {
    document["whole_cycle"] = whole_cycles(record, record.length);
    prepare(document["acquire"], record.acquire);
    prepare(document["release"], record.release);
    for (std::size_t i = 0; i < record.roles.size(); ++i) {
        document[kBenchRoles[i]]["whole_cycle"] = whole_cycles(record.roles[i], record.length);
        prepare(document[kBenchRoles[i]]["acquire"], record.roles[i].acquire);
        prepare(document[kBenchRoles[i]]["release"], record.roles[i].release);
    }
    for (std::size_t i = 0; i < record.servers.size(); ++i) {
        prepare(document["servers"][i], record.servers[i].answers);
        for (std::size_t s = 0; s < record.servers[i].shards.size(); ++s)
            prepare(document["servers"][i]["shards"][s], record.servers[i].shards[s].answers);
    }
    return page_of(kReportFiles[1], std::move(document));
}

std::string comparison_page(ordered_json result) {
    return page_of(kReportFiles[2], std::move(result));
}

}  // namespace quorumlock::cli
