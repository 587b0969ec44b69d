#include "tools/cli/bench/compare.h"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <exception>
#include <memory>
#include <random>
#include <stdexcept>

#include <nlohmann/json.hpp>

#include "tools/cli/bench/verdict.h"
#include "tools/cli/common/context.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/json_file.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/table.h"

namespace quorumlock::cli {

namespace {

using nlohmann::ordered_json;

constexpr std::size_t kResamples = 200;
constexpr std::size_t kLeftOut = kResamples / 100;  ///< At each end.
/// Neighbouring slices are related, so a run is resampled in blocks: this many per run.
constexpr std::size_t kParts = 5;
constexpr std::size_t kFewestSlices = 10;
constexpr std::size_t kMostSlices = 1000;
constexpr std::size_t kMaxMebibytes = 16;

struct Measure {
    const char* what;
    std::vector<LatencyHistogram> SavedRun::*slices;
    double share;  ///< 0: the rate.
};
constexpr Measure kMeasures[] = {
    {"cycles a second", &SavedRun::acquire, 0},    {"acquire, p50", &SavedRun::acquire, 0.5},
    {"acquire, p90", &SavedRun::acquire, 0.9},     {"acquire, p99", &SavedRun::acquire, 0.99},
    {"acquire, p99.9", &SavedRun::acquire, 0.999}, {"release, p50", &SavedRun::release, 0.5},
    {"release, p99", &SavedRun::release, 0.99}};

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

std::vector<LatencyHistogram> read_slices(const ordered_json& series, double length,
                                          std::size_t count) {
    std::vector<LatencyHistogram> slices(count);
    for (const ordered_json& row : series.at("slices")) {
        const double place = std::round(row.at(0).get<double>() / length);
        auto slice = LatencyHistogram::from_hdr_text(row.at(5).get<std::string>());
        if (!slice || !(place >= 0)) throw std::invalid_argument("slices");
        // Leave out the last slice, which was shorter than the others.
        if (place < static_cast<double>(count)) {
            slices[static_cast<std::size_t>(place)] = std::move(*slice);
        }
    }
    return slices;
}

Result<ordered_json> read_document(const std::string& name) {
    auto bytes = read_file(name, kMaxMebibytes);
    if (!bytes) return std::move(bytes).error();
    return parse_json(name, *bytes);
}

ordered_json options_of(const ordered_json& run) {
    ordered_json options = run.value("options", ordered_json::object());
    if (!options.is_object()) options = ordered_json::object();
    options.emplace("names", "reused");  // Versions before 0.4.0 have only this workload.
    options.emplace("pause", format_duration(Nanos{0}));
    return options;
}

/// Empty if both runs measure the same workload.
std::string workload_warning(const ordered_json& before, const ordered_json& after) {
    const ordered_json old_options = options_of(before);
    const ordered_json new_options = options_of(after);
    const auto differ = [&](const char* name) {
        return old_options.value(name, ordered_json()) != new_options.value(name, ordered_json());
    };
    const auto workload = {"names",   "workers", "threads",   "processes", "contended", "rate",
                           "rate_to", "hold",    "hold_time", "wait",      "fence",     "pause"};
    if (std::none_of(workload.begin(), workload.end(), differ)) return "";
    const std::string warning =
        "OLD and NEW measure different workloads; repeat NEW with the options of OLD";
    if (!differ("names") || old_options["names"] != "reused") return warning;
    const bool needs_workers =
        differ("threads") && old_options.value("threads", ordered_json()) == 0;
    const std::string workers = one_line(old_options.value("workers", ordered_json(1)).dump());
    return warning + ", including --reuse-names" + (needs_workers ? " --workers " + workers : "");
}

/// Differences that make the comparison unfair.
std::vector<std::string> notes_on(const ordered_json& before, const ordered_json& after) {
    std::vector<std::string> notes;
    const auto compare = [&](const std::string& what, const ordered_json& a,
                             const ordered_json& b) {
        if (a != b) {
            notes.push_back(what + ": " + one_line(a.dump()) + " and " + one_line(b.dump()));
        }
    };
    const ordered_json none = ordered_json::object();
    const ordered_json old_options = options_of(before);
    const ordered_json new_options = options_of(after);
    for (const auto& [name, value] : old_options.items()) {
        if (name != "seconds" && name != "cycles")
            compare(name, value, new_options.value(name, ordered_json()));
    }
    compare("machine", before.value("machine", none), after.value("machine", none));
    compare("number of servers", before.value("servers", none).size(),
            after.value("servers", none).size());
    return notes;
}

std::string percent(double share) {
    char text[32];
    std::snprintf(text, sizeof text, "%+.1f %%", share * 100);
    return text;
}

std::vector<std::string> row_for(const Difference& difference, double threshold) {
    const auto text = [&](double value) {
        return difference.is_rate ? std::to_string(std::llround(value))
                                  : latency_text(static_cast<std::uint64_t>(value));
    };
    const double slower = difference.slower_by_at_least();
    return {difference.what,
            text(difference.before),
            text(difference.after),
            percent(difference.change),
            percent(difference.least) + " to " + percent(difference.most),
            difference.is_noise() ? "within the noise"
            : slower > threshold  ? "SLOWER"
            : slower > 0          ? "slower, but perhaps within the threshold"
                                  : "faster"};
}

ordered_json difference_json(const Difference& difference) {
    return {{"what", difference.what},       {"before", difference.before},
            {"after", difference.after},     {"change", difference.change},
            {"least", difference.least},     {"most", difference.most},
            {"noise", difference.is_noise()}};
}

struct CompareFlags {
    std::string before, after;
    std::string threshold = "5%";
};

int run_compare(const Context& context, const CompareFlags& flags) {
    const std::string verb = "bench compare";
    const std::string number = flags.threshold.substr(0, flags.threshold.find('%'));
    const auto threshold = parse_fraction("--threshold", number, 0, 1000);
    if (!threshold) return context.fail(verb, threshold.error());
    std::vector<ordered_json> documents;
    std::vector<SavedRun> runs;
    for (const std::string& name : {flags.before, flags.after}) {
        auto document = read_document(name);
        if (!document) return context.fail(verb, document.error());
        auto run = SavedRun::from(name, *document);
        if (!run) return context.fail(verb, run.error());
        documents.push_back(std::move(*document));
        runs.push_back(std::move(*run));
    }

    const std::vector<Difference> differences = compare_runs(runs[0], runs[1]);
    const std::vector<std::string> notes = notes_on(documents[0], documents[1]);
    std::vector<std::vector<std::string>> rows{{"", "OLD", "NEW", "CHANGE", "98 % CI", ""}};
    ordered_json object{{"slower", false}, {"threshold_percent", *threshold}, {"notes", notes}};
    bool slower = false;
    for (const Difference& difference : differences) {
        slower = slower || difference.slower_by_at_least() > *threshold / 100;
        rows.push_back(row_for(difference, *threshold / 100));
        object["differences"].push_back(difference_json(difference));
    }
    object["slower"] = slower;
    const std::string warning = workload_warning(documents[0], documents[1]);
    object["same_workload"] = warning.empty();
    std::string text = table_text(rows);
    for (const std::string& note : notes) text += "the runs differ in " + note + "\n";
    text += "NEW is " + std::string(slower ? "" : "not certainly ") +
            "slower than OLD by more than " + number + " %\n";
    if (!warning.empty()) {
        object["warning"] = warning;
        text += "warning: " + warning + "\n";
    }
    const bool printed = context.json ? print_json(object) : print_text(text);
    if (!printed) return context.not_written(verb);
    return slower ? 1 : kOk;
}

}  // namespace

Result<SavedRun> SavedRun::from(const std::string& name, const ordered_json& document) {
    try {
        const double length = document.at("slice_seconds").get<double>();
        const double count = document.at("seconds").get<double>() / length;
        if (!(length > 0 && count < kMostSlices)) throw std::invalid_argument("slice_seconds");
        if (count < kFewestSlices) {
            return Error(Errc::invalid_argument,
                         name + ": this run was too short to compare; use --seconds 1 or more");
        }
        const auto whole = static_cast<std::size_t>(count);
        return SavedRun{length, read_slices(document.at("acquire"), length, whole),
                        read_slices(document.at("release"), length, whole)};
    } catch (const std::exception&) {
        return Error(Errc::invalid_argument,
                     name + ": this is not the output of quorumlock bench --json");
    }
}

std::vector<Difference> compare_runs(const SavedRun& before, const SavedRun& after) {
    std::vector<Difference> differences;
    for (const auto slices : {&SavedRun::acquire, &SavedRun::release}) {
        const std::vector<LatencyHistogram> old_runs = resample(before.*slices);
        const std::vector<LatencyHistogram> new_runs = resample(after.*slices);
        for (const Measure& measure : kMeasures) {
            if (measure.slices != slices) continue;
            const auto value = [&](const LatencyHistogram& run, const SavedRun& of) {
                if (measure.share > 0) return static_cast<double>(run.quantile(measure.share));
                const double seconds = static_cast<double>((of.*slices).size()) * of.slice_seconds;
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

void add_bench_compare(CLI::App& bench, Context& context) {
    auto flags = std::make_shared<CompareFlags>();
    CLI::App* verb = bench.add_subcommand(
        "compare", "Compare two runs that bench --json has printed into files");
    verb->add_option("OLD", flags->before, "the earlier run")->required();
    verb->add_option("NEW", flags->after, "the later run")->required();
    verb->add_option("--threshold", flags->threshold, "how much slower NEW may be")
        ->type_name("PERCENT")
        ->capture_default_str();
    verb->footer(
        "Each change is shown with the range in which it lies, judging by how much the numbers "
        "went\n"
        "up and down during each run. Compare runs of 10 seconds or more.\n"
        "A file may have 16 MiB, and 16 levels of nesting.\n"
        "Exit codes: 0 NEW is not slower by more than the threshold, or that may be noise; 1 it "
        "is\n"
        "slower; 64 a file is not such a run.");
    verb->callback([&context, flags] {
        context.action = [&context, flags] { return run_compare(context, *flags); };
    });
}

}  // namespace quorumlock::cli
