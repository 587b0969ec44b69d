// quorumlock_sim: runs seeds through the simulated world, and prints those that break a rule.
#include <CLI/CLI.hpp>

#include <chrono>
#include <cstdio>
#include <fstream>
#include <string>
#include <vector>

#include "tests/sim/main/crash.h"
#include "tests/sim/main/runs.h"

namespace {

using namespace quorumlock::sim;

/// A seed that has most probably never been run: the current time in microseconds.
std::uint64_t fresh_seed() {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    return static_cast<std::uint64_t>(
        std::chrono::duration_cast<std::chrono::microseconds>(now).count());
}

/// Reads one seed from each line. The rest of a line is a comment, and so are lines that begin with
/// '#'.
std::vector<std::uint64_t> read_seeds(const std::string& path) {
    std::vector<std::uint64_t> seeds;
    std::ifstream file(path);
    for (std::string line; std::getline(file, line);) {
        if (!line.empty() && line.front() != '#') seeds.push_back(std::stoull(line));
    }
    return seeds;
}

void add_selection(CLI::App& app, std::vector<std::string>& only) {
    std::vector<std::string> names;
    for (const Scenario& each : scenarios()) names.emplace_back(each.name);
    app.add_option("--only", only, "run only these scenarios")
        ->delimiter(',')
        ->check(CLI::IsMember(names));
    const auto add_flag = [&](const std::vector<std::string>& selected) {
        app.add_flag_callback(
            "--" + selected[0],
            [&only, selected] { only.insert(only.end(), selected.begin(), selected.end()); },
            "run only the " + selected[0]);
    };
    for (const char* name : {"crowds", "partitions", "fleets"}) add_flag({name});
    add_flag({"hiccups", "calls-in-outages", "failed-minorities"});
}

}  // namespace

int main(int argc, char** argv) {
    CLI::App app{"Runs the lock service in simulated worlds; exit code 1 when a rule is broken."};
    std::uint64_t count = 1000, first = 1, seed_to_replay = 0;
    double minutes = 0;
    std::string file;
    bool fresh = false;
    Runs::Options options;
    app.add_option("--seeds", count, "how many")->capture_default_str();
    auto* const from = app.add_option("--first", first, "the first one")->capture_default_str();
    auto* const again =
        app.add_option("--replay", seed_to_replay, "print what happens in this one");
    app.add_option("--minutes", minutes, "for so long, whatever --seeds says")
        ->check(CLI::Range(0.01, 24.0 * 60));
    app.add_option("--file", file, "the seeds of this file, one a line")->check(CLI::ExistingFile);
    app.add_flag("--fresh", fresh, "begin with a seed of the time of day; it is printed")
        ->excludes(from);
    app.add_flag("--twice", options.twice, "run every seed twice and compare the traces");
    app.add_flag("--digests", options.digests, "print hashes and totals, for tools/compare");
    add_selection(app, options.only);
    CLI11_PARSE(app, argc, argv);
    print_seed_on_crash();
    if (fresh) {
        first = fresh_seed();
        std::printf("first seed: %llu\n", static_cast<unsigned long long>(first));
    }
    Runs runs(options);
    if (*again) {
        runs.replay(seed_to_replay);
    } else if (!file.empty()) {
        for (const std::uint64_t seed : read_seeds(file)) runs.run(seed);
    } else if (minutes > 0) {
        const auto end =
            std::chrono::steady_clock::now() + std::chrono::duration<double>(60 * minutes);
        for (std::uint64_t seed = first; std::chrono::steady_clock::now() < end; ++seed)
            runs.run(seed);
    } else {
        for (std::uint64_t i = 0; i < count; ++i) runs.run(first + i);
    }
    return runs.sum_up();
}
