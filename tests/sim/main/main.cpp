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

}  // namespace

int main(int argc, char** argv) {
    CLI::App app{"Runs the lock service in simulated worlds; exit code 1 when a rule is broken."};
    std::uint64_t count = 1000, first = 1, seed_to_replay = 0;
    double minutes = 0;
    std::string file;
    bool fresh = false, twice = false;
    bool crowds = false, partitions = false, hiccups = false, fleets = false;
    app.add_option("--seeds", count, "how many")->capture_default_str();
    auto* const from = app.add_option("--first", first, "the first one")->capture_default_str();
    auto* const again =
        app.add_option("--replay", seed_to_replay, "print what happens in this one");
    app.add_option("--minutes", minutes, "for so long, whatever --seeds says")
        ->check(CLI::Range(0.01, 24.0 * 60));
    app.add_option("--file", file, "the seeds of this file, one a line")->check(CLI::ExistingFile);
    app.add_flag("--fresh", fresh, "begin with a seed of the time of day; it is printed")
        ->excludes(from);
    app.add_flag("--twice", twice, "run every seed twice and compare the traces");
    auto* const only =
        app.add_flag("--crowds", crowds, "run only the crowds of waiters that these seeds have");
    app.add_flag("--partitions", partitions, "run only the lasting partitions of these seeds")
        ->excludes(only);
    app.add_flag("--hiccups", hiccups, "run only the short outages of these seeds")
        ->excludes(only, "--partitions");
    app.add_flag("--fleets", fleets, "run only the fleets of these seeds")
        ->excludes(only, "--partitions", "--hiccups");
    CLI11_PARSE(app, argc, argv);
    print_seed_on_crash();
    if (*again) return replay(seed_to_replay);
    if (fresh) {
        first = fresh_seed();
        std::printf("first seed: %llu\n", static_cast<unsigned long long>(first));
    }
    const Runs::Only others = partitions ? Runs::Only::partitions
                              : hiccups  ? Runs::Only::hiccups
                              : fleets   ? Runs::Only::fleets
                                         : Runs::Only::all;
    Runs runs(twice, crowds ? Runs::Only::crowds : others);
    if (!file.empty()) {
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
