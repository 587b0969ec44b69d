#include "tests/sim/main/runs.h"

#include <algorithm>
#include <cstdio>

#include "tests/sim/main/crash.h"
#include "tests/sim/main/story.h"

namespace quorumlock::sim {

namespace {

using Printed = unsigned long long;

/// One line of JSON.
void print_digest(const Scenario& scenario, const Outcome& outcome) {
    const Totals& its = outcome.totals;
    const bool is_accused = outcome.violation && outcome.violation->rule == "exclusion";
    std::vector<std::pair<std::string, std::int64_t>> totals = {
        {"violations", outcome.violation.has_value()},
        {"calls", its.calls},
        {"failed calls", its.failed_calls},
        {"lost locks", its.lost_locks},
        {"locks left behind", its.locks_left},
        {"overlaps", is_accused},
        {"excused overlaps", std::max<std::int64_t>(its.overlaps - is_accused, 0)},
        {"time to recover (ms)", its.recovery / kMilli},
        {"connections", its.connections}};
    for (const auto& [reason, count] : its.excused_passes)
        totals.emplace_back("passed: " + std::string(reason), count);
    for (const auto& [limit, count] : its.excuses)
        totals.emplace_back("limit: " + std::string(limit), count);
    std::string text;
    for (const auto& [name, value] : totals)
        text += (text.empty() ? "\"" : ", \"") + name + "\": " + std::to_string(value);
    std::printf("{\"scenario\": \"%s\", \"seed\": %llu, \"hash\": \"%016llx\", \"totals\": {%s}}\n",
                std::string(scenario.name).c_str(), static_cast<Printed>(outcome.seed),
                static_cast<Printed>(outcome.hash), text.c_str());
}

/// In the order of the hash, which is not always that of the time.
void print_hashed_lines(const Outcome& outcome) {
    for (const Trace::Line& line : outcome.lines) {
        std::printf("#%016llx %.9f  %s\n", static_cast<Printed>(line.hash),
                    static_cast<double>(line.at) / 1e9, line.text.c_str());
    }
}

}  // namespace

bool Runs::selects(const Scenario& scenario, std::uint64_t seed) const {
    return scenario.belongs_to(seed) &&
           (options_.only.empty() || std::ranges::count(options_.only, scenario.name) > 0);
}

void Runs::run(std::uint64_t seed) {
    note_seed(seed);
    ++seeds_;
    for (const Scenario& scenario : scenarios()) {
        if (!selects(scenario, seed)) continue;
        Outcome outcome = scenario.run(seed, /*telling=*/false);
        // A recording must not change the run either.
        if (options_.twice && scenario.run(seed, /*telling=*/true).hash != outcome.hash)
            outcome.violation = {0, "determinism", "a second run went another way"};
        count(scenario, outcome);
        if (options_.digests) print_digest(scenario, outcome);
        if (!outcome.violation) continue;
        print_violation(outcome);
        // For later violations, one line is enough.
        if (violations_ == 1 && scenario.name == kWorlds && !options_.digests) print_smallest(seed);
    }
}

void Runs::replay(std::uint64_t seed) {
    note_seed(seed);
    ++seeds_;
    for (const Scenario& scenario : scenarios()) {
        if (!selects(scenario, seed) || violations_ > 0) continue;
        std::printf("=== %s\n", std::string(scenario.name).c_str());
        if (scenario.name == kWorlds) print_world(Plan::draw(seed));
        const Outcome outcome = scenario.run(seed, /*telling=*/true);
        options_.digests ? print_hashed_lines(outcome) : print_lines(outcome);
        count(scenario, outcome);
    }
}

void Runs::count(const Scenario& scenario, const Outcome& outcome) {
    // One hash for all traces, in order. If two programs print the same hash, they did the same.
    hash_ = (hash_ ^ outcome.hash) * 0x100000001b3U;
    if (outcome.violation) ++violations_;
    if (scenario.name != kWorlds && scenario.name != kDrills) return;
    grants_ += static_cast<std::uint64_t>(outcome.grants);
    operations_ += static_cast<std::uint64_t>(outcome.operations);
    faults_ += static_cast<std::uint64_t>(outcome.faults);
    hits_ += static_cast<std::uint64_t>(outcome.hits);
    steps_ += outcome.steps;
    strict_ += outcome.strict ? 1 : 0;
    excused_ += outcome.excused_time > 0 || outcome.excused_overlaps > 0 ? 1 : 0;
    lasted_ += outcome.lasted;
}

int Runs::sum_up() const {
    const auto n = static_cast<double>(std::max<std::uint64_t>(seeds_, 1));
    const auto mean = [n](std::uint64_t sum) { return static_cast<double>(sum) / n; };
    std::printf(
        "a seed: %.1f grants, %.1f operations, %.1f faults, of which %.1f hit an open round, %.0f "
        "steps\n",
        mean(grants_), mean(operations_), mean(faults_), mean(hits_), mean(steps_));
    std::printf(
        "of the seeds: %.1f %% draw no fault that excuses two holders, %.1f %% excuse one\n",
        100 * mean(strict_), 100 * mean(excused_));
    std::printf("trace of all: %016llx\n", static_cast<Printed>(hash_));
    std::printf("%llu seeds, %llu violations, %llu grants, %.1f simulated hours, %llu faults\n",
                static_cast<Printed>(seeds_), static_cast<Printed>(violations_),
                static_cast<Printed>(grants_), static_cast<double>(lasted_) / 3.6e12,
                static_cast<Printed>(faults_));
    return violations_ == 0 ? 0 : 1;
}

}  // namespace quorumlock::sim
