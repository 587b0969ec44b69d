#include "tools/cli/bench/compare.h"

#include <algorithm>
#include <cmath>
#include <exception>
#include <random>
#include <span>
#include <stdexcept>

#include <nlohmann/json.hpp>

#include "tools/cli/bench/role.h"
#include "tools/cli/common/output.h"

namespace quorumlock::cli {

namespace {

using nlohmann::ordered_json;

constexpr std::size_t kResamples = 200;
constexpr std::size_t kLeftOut = kResamples / 100;  ///< At each end.
/// Neighbouring slices are related, so a run is resampled in blocks: this many per run.
constexpr std::size_t kParts = 5;
constexpr std::size_t kFewestSlices = 10;
constexpr std::size_t kMostSlices = 1000;

constexpr const char* kDecidingMeasure = "acquire, p99";

struct Measure {
    const char* what;
    std::vector<LatencyHistogram> SavedRun::*slices;
    double share;  ///< 0: the rate.
};
constexpr Measure kMeasures[] = {
    {"cycles a second", &SavedRun::succeeded, 0},  {"acquire, p50", &SavedRun::acquire, 0.5},
    {"acquire, p90", &SavedRun::acquire, 0.9},     {kDecidingMeasure, &SavedRun::acquire, 0.99},
    {"acquire, p99.9", &SavedRun::acquire, 0.999}, {"release, p50", &SavedRun::release, 0.5},
    {"release, p99", &SavedRun::release, 0.99}};
constexpr Measure kRoleMeasures[] = {{"cycles a second", &SavedRun::succeeded, 0},
                                     {"acquire, p50", &SavedRun::acquire, 0.5},
                                     {"acquire, p99", &SavedRun::acquire, 0.99}};

/// Returns the whole run first, and then random resamples of its blocks.
std::vector<LatencyHistogram> resample(const std::vector<LatencyHistogram>& slices) {
    std::vector<LatencyHistogram> runs(1 + kResamples);
    for (const LatencyHistogram& slice : slices) runs[0].merge(slice);
    std::mt19937 random;  // Fixed seed, so that the result is always the same.
    const std::size_t part = slices.size() / kParts;
    for (std::size_t run = 1; run < runs.size(); ++run) {
        for (std::size_t drawn = 0, from = 0; drawn < slices.size(); ++drawn, ++from) {
            if (drawn % part == 0) from = random() % slices.size();
            runs[run].merge(slices[from % slices.size()]);
        }
    }
    return runs;
}

/// The slice that begins at `time`. Null for the last one, which was shorter than the others.
LatencyHistogram* slice_at(std::vector<LatencyHistogram>& slices, const ordered_json& time,
                           double length) {
    const double place = std::round(time.get<double>() / length);
    if (!(place >= 0)) throw std::invalid_argument("slices");
    return place < static_cast<double>(slices.size()) ? &slices[static_cast<std::size_t>(place)]
                                                      : nullptr;
}

/// Adds to `rest` what ended after the whole slices.
std::vector<LatencyHistogram> read_slices(const ordered_json& series, double length,
                                          std::size_t count, LatencyHistogram& rest) {
    std::vector<LatencyHistogram> slices(count);
    for (const ordered_json& row : series.at("slices")) {
        auto read = LatencyHistogram::from_hdr_text(row.at(5).get<std::string>());
        if (!read) throw std::invalid_argument("slices");
        LatencyHistogram* const slice = slice_at(slices, row.at(0), length);
        (slice != nullptr ? *slice : rest).merge(*read);
    }
    return slices;
}

/// Throws if it is not a number that a run can have.
double amount(const ordered_json& value) {
    const double number = value.get<double>();
    if (!(number >= 0 && number < 1e10)) throw std::invalid_argument("amount");
    return number;
}

/// The seconds between two cycles of a run with --rate and --seconds, or else 0.
double interval_of(const ordered_json& document) {
    const ordered_json options = document.value("options", ordered_json());
    if (!options.is_object() || options.value("seconds", 0.0) < 1) return 0;
    const double rate = options.value("rate", 0.0);
    constexpr double kRounding = 0.001;  // Of the key "seconds".
    return rate > 0 ? 1 / rate + kRounding : 0;
}

void read_outcomes(const ordered_json& document, SavedRun& run) {
    run.throughput = amount(document.value("throughput", ordered_json(0)));
    if (document.contains("unavailable_seconds")) {
        run.unavailable_seconds = amount(document["unavailable_seconds"]);
    }
    for (const ordered_json& step : document.value("steps", ordered_json::array())) {
        run.sweep.emplace_back(amount(step.at("rate")), amount(step.at("p99_us")));
    }
    for (const ordered_json& server : document.value("servers", ordered_json::array())) {
        const std::string verdict = server.is_object() ? server.value("verdict", "") : "";
        if (!verdict.empty())
            run.flagged_servers.push_back(one_line(server.value("node", "") + " " + verdict));
    }
    if (!document.contains("outcomes")) {
        run.succeeded = run.acquire;
        return;
    }
    run.succeeded.resize(run.acquire.size());
    for (const ordered_json& row : document["outcomes"]) {
        const auto count = static_cast<std::uint64_t>(amount(row.at(1)));
        if (auto* slice = slice_at(run.succeeded, row.at(0), run.slice_seconds))
            slice->add(0, count);
    }
}

/// `document` is a run or one of its roles, with `count` whole slices.
void read_cycles(const ordered_json& document, std::size_t count, SavedRun& run) {
    LatencyHistogram last_acquires, last_releases;
    run.acquire = read_slices(document.at("acquire"), run.slice_seconds, count, last_acquires);
    run.release = read_slices(document.at("release"), run.slice_seconds, count, last_releases);
    read_outcomes(document, run);  // Rates need slices of equal length.
    run.acquire.back().merge(last_acquires);
    run.release.back().merge(last_releases);
    for (const LatencyHistogram& slice : run.acquire) run.all_acquires.merge(slice);
}

std::vector<Difference> compare_measures(const SavedRun& before, const SavedRun& after,
                                         std::span<const Measure> measures) {
    std::vector<Difference> differences;
    for (const auto slices : {&SavedRun::succeeded, &SavedRun::acquire, &SavedRun::release}) {
        const auto resampled = [slices](const SavedRun& run) {
            return resample((run.*slices).empty() ? run.acquire : run.*slices);
        };
        const std::vector<LatencyHistogram> old_runs = resampled(before);
        const std::vector<LatencyHistogram> new_runs = resampled(after);
        for (const Measure& measure : measures) {
            if (measure.slices != slices) continue;
            const auto value = [&](const LatencyHistogram& run, const SavedRun& of) {
                if (measure.share > 0) return static_cast<double>(run.quantile(measure.share));
                const double seconds = static_cast<double>(of.acquire.size()) * of.slice_seconds;
                return static_cast<double>(run.count()) / seconds;
            };
            std::vector<double> changes;
            for (std::size_t i = 0; i < old_runs.size(); ++i) {
                const double old_value = value(old_runs[i], before);
                const double new_value = value(new_runs[i], after);
                changes.push_back(old_value > 0 ? new_value / old_value - 1 : 0);
            }
            const double change = changes.front();
            std::sort(changes.begin() + 1, changes.end());
            differences.push_back({measure.what, measure.share == 0, value(old_runs[0], before),
                                   value(new_runs[0], after), change, changes[1 + kLeftOut],
                                   changes[kResamples - kLeftOut]});
        }
    }
    return differences;
}

}  // namespace

Result<SavedRun> SavedRun::from(const std::string& name, const ordered_json& document) {
    try {
        const double length = document.at("slice_seconds").get<double>();
        double count = document.at("seconds").get<double>() / length;
        if (!(length > 0 && count < kMostSlices)) throw std::invalid_argument("slice_seconds");
        // Before 0.13.0, a run with --rate ended with its last cycle, up to one interval early.
        if (count < kFewestSlices && count + interval_of(document) / length >= kFewestSlices) {
            count = kFewestSlices;
        }
        SavedRun run{length, {}, {}};
        run.errors = static_cast<std::uint64_t>(amount(document.value("errors", ordered_json(0))));
        if (count < kFewestSlices) {
            return Error(Errc::invalid_argument,
                         name + (run.errors > 0 ? ": this run failed, and was too short to compare"
                                                : ": this run was too short to compare; use "
                                                  "--seconds 1 or more"));
        }
        const auto whole = static_cast<std::size_t>(count);
        read_cycles(document, whole, run);
        for (const char* role : kBenchRoles) {
            if (!document.contains(role)) break;
            read_cycles(document[role], whole, run.roles.emplace_back(SavedRun{length, {}, {}}));
        }
        return run;
    } catch (const std::exception&) {
        return Error(Errc::invalid_argument,
                     name + ": this is not the output of quorumlock bench --json");
    }
}

std::vector<Difference> compare_runs(const SavedRun& before, const SavedRun& after) {
    std::vector<Difference> differences = compare_measures(before, after, kMeasures);
    // Most cycles are reads, so the totals would hide a writer that has become slower.
    for (std::size_t i = 0; i < std::min(before.roles.size(), after.roles.size()); ++i) {
        for (Difference& each : compare_measures(before.roles[i], after.roles[i], kRoleMeasures)) {
            // A role that got no lock has no latency. Its rate shows the change.
            if (!each.is_rate && (each.before == 0 || each.after == 0)) continue;
            each.what = std::string(kBenchRoles[i]).append(": ").append(each.what);
            differences.push_back(std::move(each));
        }
    }
    return differences;
}

bool certainly_beats(const SavedRun& run, const SavedRun& other, double threshold) {
    return std::ranges::all_of(compare_runs(other, run), [threshold](const Difference& each) {
        return each.what == kDecidingMeasure ? each.most < -threshold
                                             : each.slower_by_at_least() <= threshold;
    });
}

}  // namespace quorumlock::cli
