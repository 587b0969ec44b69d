// bench compare: judges saved runs against the first one.
#include <CLI/CLI.hpp>

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <memory>

#include <nlohmann/json.hpp>

#include "tools/cli/bench/compare.h"
#include "tools/cli/bench/latency_text.h"
#include "tools/cli/bench/page.h"
#include "tools/cli/bench/setup.h"
#include "tools/cli/common/context.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/json_file.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/own_file.h"
#include "tools/cli/common/table.h"

namespace quorumlock::cli {

namespace {

using nlohmann::ordered_json;

constexpr std::size_t kMaxMebibytes = 16;
constexpr const char* kCompare = "bench compare";

struct CompareFlags {
    std::string before;
    std::vector<std::string> after;
    std::string threshold = "5%";
    std::string html;
};

struct RunFile {
    std::string path;
    std::string name;  ///< In the text: OLD, NEW, or the path if there are more than two.
    ordered_json document;
    SavedRun run;
};

Result<RunFile> read_run(const std::string& path) {
    auto bytes = read_file(path, kMaxMebibytes);
    if (!bytes) return std::move(bytes).error();
    auto document = parse_json(path, *bytes);
    if (!document) return std::move(document).error();
    auto run = SavedRun::from(path, *document);
    if (!run) return std::move(run).error();
    return RunFile{one_line(path), one_line(path), std::move(*document), std::move(*run)};
}

/// "+11.9 %", or for a large change "574 times" or "1/574".
std::string change_text(double share) {
    char text[32];
    const double factor = 1 + share;
    if (factor >= 2) {
        std::snprintf(text, sizeof text, factor < 9.95 ? "%.1f times" : "%.0f times", factor);
    } else if (factor > 0 && factor <= 0.1) {
        std::snprintf(text, sizeof text, "1/%.0f", 1 / factor);
    } else {
        std::snprintf(text, sizeof text, "%+.1f %%", share * 100);
    }
    return text;
}

std::string interval_text(const Difference& difference) {
    return change_text(difference.least) + " to " + change_text(difference.most);
}

const char* verdict_on(const Difference& difference, double threshold) {
    const double slower = difference.slower_by_at_least();
    if (difference.is_certain())
        return slower > threshold ? "SLOWER" : slower > 0 ? "slower" : "faster";
    if (difference.is_large())
        return (difference.change > 0) != difference.is_rate ? "slower at times"
                                                             : "faster at times";
    return difference.most > 1 || difference.least < -0.5 ? "uncertain" : "within the noise";
}

std::vector<std::string> row_for(const Difference& difference, double threshold) {
    const auto text = [&](double value) {
        return difference.is_rate ? std::to_string(std::llround(value))
                                  : latency_text(static_cast<std::uint64_t>(value));
    };
    return {difference.what,           text(difference.before),
            text(difference.after),    change_text(difference.change),
            interval_text(difference), verdict_on(difference, threshold)};
}

ordered_json difference_json(const Difference& difference, double threshold) {
    return {{"what", difference.what},        {"before", difference.before},
            {"after", difference.after},      {"change", difference.change},
            {"least", difference.least},      {"most", difference.most},
            {"noise", difference.is_noise()}, {"verdict", verdict_on(difference, threshold)}};
}

std::string unavailable_text(const SavedRun& run) {
    if (!run.unavailable_seconds) return "unknown";
    if (*run.unavailable_seconds == 0) return "never";
    return latency_text(static_cast<std::uint64_t>(*run.unavailable_seconds * 1e9));
}

/// One run against the first.
struct Judgement {
    ordered_json object;
    std::string text;
};

Judgement judge(const RunFile& before, const RunFile& after, double percent,
                const std::string& percent_text) {
    const std::vector<std::string> notes = setup_differences(before.document, after.document);
    const bool failed = after.run.errors > 0;
    ordered_json object{
        {"slower", false}, {"failed", failed}, {"threshold_percent", percent}, {"notes", notes}};
    std::vector<std::vector<std::string>> rows{{"", "OLD", "NEW", "CHANGE", "98 % CI", ""}};
    bool slower = false;
    for (const Difference& difference : compare_runs(before.run, after.run)) {
        slower = slower || difference.slower_by_at_least() > percent / 100;
        rows.push_back(row_for(difference, percent / 100));
        object["differences"].push_back(difference_json(difference, percent / 100));
    }
    object["slower"] = slower;
    if (failed || before.run.errors > 0) {
        rows.push_back({"errors", std::to_string(before.run.errors),
                        std::to_string(after.run.errors), "", "", failed ? "FAILED" : ""});
    }
    if (before.run.unavailable_seconds > 0 || after.run.unavailable_seconds > 0) {
        rows.push_back({"unavailable", unavailable_text(before.run), unavailable_text(after.run)});
    }
    std::string text = table_text(rows);
    for (const std::string& note : notes) text.append("the runs differ in ").append(note) += '\n';
    if (slower || !failed) {
        text += after.name + (slower ? " is" : " is not certainly") + " slower than " +
                before.name + " by more than " + percent_text + " %\n";
    }
    if (failed) {
        text += after.name +
                " failed: it is not a clean run (errors: " + std::to_string(after.run.errors) +
                ")\n";
    }
    if (!failed && after.run.unavailable_seconds > 0) {
        text.append("warning: ").append(after.name) += " had an outage, but no cycle failed\n";
    }
    for (const RunFile* file : {&before, &after}) {
        for (const std::string& server : file->run.flagged_servers)
            text.append("warning: in ").append(file->name).append(", the server " + server) += '\n';
    }
    if (before.run.errors > 0) {
        text.append("warning: ").append(before.name) += " had errors, so it is a poor baseline\n";
    }
    const std::string warning =
        workload_warning(before.document, before.name, after.document, after.name);
    object["same_workload"] = warning.empty();
    if (!warning.empty()) {
        object["warning"] = warning;
        text.append("warning: ").append(warning) += '\n';
    }
    return {std::move(object), std::move(text)};
}

ordered_json overview_json(const RunFile& file) {
    // Not rounded, or the report would round them twice, and its rows of differences only once.
    const auto us = [&](double share) {
        return static_cast<double>(file.run.all_acquires.quantile(share)) / 1e3;
    };
    ordered_json object{{"file", file.path},
                        {"setup", setup_summary(file.document)},
                        {"throughput", file.run.throughput},
                        {"acquire_p50_us", us(0.5)},
                        {"acquire_p99_us", us(0.99)},
                        {"acquire_p999_us", us(0.999)},
                        {"acquire_max_us", us(1)},
                        {"errors", file.run.errors},
                        {"flagged_servers", file.run.flagged_servers}};
    if (file.run.unavailable_seconds) object["unavailable_seconds"] = *file.run.unavailable_seconds;
    return object;
}

std::string overview_text(const std::vector<RunFile>& files) {
    std::vector<std::vector<std::string>> rows{
        {"RUN", "CYCLES/S", "ACQUIRE P50", "P99", "P99.9", "ERRORS"}};
    std::string setups;
    for (const RunFile& file : files) {
        const LatencyHistogram& latency = file.run.all_acquires;
        rows.push_back({file.path, std::to_string(std::llround(file.run.throughput)),
                        latency_text(latency.quantile(0.5)), latency_text(latency.quantile(0.99)),
                        latency_text(latency.quantile(0.999)), std::to_string(file.run.errors)});
        setups += file.path + ": " + setup_summary(file.document) + "\n";
    }
    return table_text(rows) + "\n" + setups;
}

/// The run that certainly beats each of the others, or null.
const RunFile* winner_of(const std::vector<RunFile>& files, double threshold) {
    const RunFile& best = *std::ranges::min_element(
        files, {}, [](const RunFile& file) { return file.run.all_acquires.quantile(0.99); });
    const bool wins = std::ranges::all_of(files, [&](const RunFile& other) {
        return &other == &best || certainly_beats(best.run, other.run, threshold);
    });
    return wins ? &best : nullptr;
}

/// `result` has a run for each file.
bool write_comparison(const std::string& path, ordered_json result,
                      const std::vector<RunFile>& files, double threshold) {
    const RunFile* const winner = winner_of(files, threshold);
    for (std::size_t i = 0; i < files.size(); ++i) {
        ordered_json& run = result["runs"][i];
        run["curve"] = percentile_curve(files[i].run.all_acquires);
        run["wins"] = &files[i] == winner;
        run["sweep"] = files[i].run.sweep;
        const std::vector<SavedRun>& roles = files[i].run.roles;
        if (roles.size() == kBenchRoles.size()) {
            run["writers_curve"] = percentile_curve(roles.back().all_acquires);
        }
    }
    std::ofstream file(path, std::ios::binary);
    file << comparison_page(std::move(result)) << std::flush;
    return file.good();
}

int run_compare(const Context& context, CompareFlags flags) {
    const std::string number = flags.threshold.substr(0, flags.threshold.find('%'));
    const auto threshold = parse_fraction("--threshold", number, 0, 1000);
    if (!threshold) return context.fail(kCompare, threshold.error());
    std::vector<RunFile> files;
    flags.after.insert(flags.after.begin(), flags.before);
    for (const std::string& path : flags.after) {
        std::error_code absent;
        if (std::filesystem::equivalent(path, flags.html, absent)) {
            return context.usage(kCompare, "--html would overwrite the run " + shown(path));
        }
        auto file = read_run(path);
        if (!file) return context.fail(kCompare, file.error());
        files.push_back(std::move(*file));
    }
    if (auto own = check_overwrite("--html", flags.html, OwnFile::report); !own)
        return context.fail(kCompare, own.error());
    const bool two = files.size() == 2;
    if (two) {
        files[0].name = "OLD";
        files[1].name = "NEW";
    }

    ordered_json result{{"slower", false}, {"failed", false}, {"threshold_percent", *threshold}};
    ordered_json runs = ordered_json::array({overview_json(files[0])});
    std::string text = two ? "" : overview_text(files);
    for (std::size_t i = 1; i < files.size(); ++i) {
        const Judgement judged = judge(files[0], files[i], *threshold, number);
        if (two) result = judged.object;
        for (const char* key : {"slower", "failed"}) {
            if (judged.object[key] == true) result[key] = true;
        }
        runs.push_back(overview_json(files[i]));
        runs.back().update(judged.object);
        if (!two)
            text.append("\nOLD is ").append(files[0].path + ", NEW is " + files[i].path) += '\n';
        text += judged.text;
    }
    result["runs"] = std::move(runs);
    if (!(context.json ? print_json(result) : print_text(text))) {
        return context.not_written(kCompare);
    }
    if (!flags.html.empty() && !write_comparison(flags.html, result, files, *threshold / 100)) {
        return context.not_written(kCompare, "--html: " + shown(flags.html) + " cannot be written");
    }
    return result["slower"] == true || result["failed"] == true ? 1 : kOk;
}

}  // namespace

void add_bench_compare(CLI::App& bench, Context& context) {
    auto flags = std::make_shared<CompareFlags>();
    CLI::App* verb =
        bench.add_subcommand("compare", "Compare runs that bench --json has printed into files");
    verb->add_option("OLD", flags->before, "the baseline")->required();
    verb->add_option("NEW", flags->after, "one or more runs to compare with it")->required();
    verb->add_option("--threshold", flags->threshold, "how much slower NEW may be")
        ->type_name("PERCENT")
        ->capture_default_str();
    verb->add_option("--html", flags->html, "also write a report with each run's percentile curve")
        ->type_name("FILE");
    verb->footer(
        "Each change is shown with the range in which it lies, judging by how much the numbers "
        "went\n"
        "up and down during each run. Compare runs of 10 seconds or more.\n"
        "A file may have 16 MiB, 500,000 values, and 16 levels of nesting.\n"
        "Exit codes: 0 passed; 1 a NEW run had errors, or is certainly slower by more than the\n"
        "threshold; 64 a file is not such a run.");
    verb->callback([&context, flags] {
        context.action = [&context, flags] { return run_compare(context, *flags); };
    });
}

}  // namespace quorumlock::cli
