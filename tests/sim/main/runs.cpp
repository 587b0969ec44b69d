#include "tests/sim/main/runs.h"

#include <algorithm>
#include <cstdio>

#include "tests/sim/main/crash.h"
#include "tests/sim/main/story.h"
#include "tests/sim/plan/schedule_plan.h"
#include "tests/sim/simulation/call_limits.h"
#include "tests/sim/simulation/crowd.h"
#include "tests/sim/simulation/deployments.h"
#include "tests/sim/simulation/drill.h"
#include "tests/sim/simulation/drill_returns.h"
#include "tests/sim/simulation/fleet.h"
#include "tests/sim/simulation/hiccups.h"
#include "tests/sim/simulation/partition.h"
#include "tests/sim/simulation/relay.h"
#include "tests/sim/simulation/schedule.h"
#include "tests/sim/simulation/shifts.h"

namespace quorumlock::sim {

namespace {

using Printed = unsigned long long;

Outcome run_world(std::uint64_t seed) {
    return is_drill(seed) ? run_drill(seed, false) : run_seed(seed);
}

}  // namespace

/// One hash for all traces, in order. If two programs print the same hash, they did the same.
void Runs::add_trace(const Outcome& outcome) { hash_ = (hash_ ^ outcome.hash) * 0x100000001b3U; }

/// For the runs that a seed has beside its world.
void Runs::run_beside(Outcome (*part)(std::uint64_t, bool), std::uint64_t seed) {
    Outcome outcome = part(seed, false);
    if (twice_ && part(seed, false).hash != outcome.hash) {
        outcome.violation = {0, "determinism", "a second run beside the world went another way"};
    }
    add_trace(outcome);
    if (!outcome.violation) return;
    ++violations_;
    print_violation(outcome);
}

void Runs::run(std::uint64_t seed) {
    note_seed(seed);
    ++seeds_;
    const auto runs = [this](Only part) { return only_ == Only::all || only_ == part; };
    if (has_calls_in_outage(seed) && runs(Only::hiccups)) run_beside(run_calls_in_outage, seed);
    if (has_failed_minority(seed) && runs(Only::hiccups)) run_beside(run_failed_minority, seed);
    if (has_crowd(seed) && runs(Only::crowds)) run_beside(run_crowd, seed);
    if (has_partition(seed) && runs(Only::partitions)) run_beside(run_partition, seed);
    if (has_hiccup(seed) && runs(Only::hiccups)) run_beside(run_hiccup, seed);
    if (has_fleet(seed) && runs(Only::fleets)) run_beside(run_fleet, seed);
    if (only_ != Only::all) return;
    const Outcome outcome = run_world(seed);
    if (outcome.violation) {
        ++violations_;
        print_violation(outcome);
        // For later violations, one line is enough.
        if (violations_ == 1 && !is_drill(seed)) print_smallest(seed);
        std::fflush(stdout);
    }
    if (twice_ && run_world(seed).hash != outcome.hash) {
        ++violations_;
        std::printf("seed %llu: [determinism] a second run went another way\n",
                    static_cast<Printed>(seed));
    }
    if (SchedulePlan::belongs_to(seed)) run_beside(run_schedule, seed);
    if (has_return_drill(seed)) run_beside(run_return_drill, seed);
    if (has_shifts(seed)) run_beside(run_shifts, seed);
    if (has_deployments(seed)) run_beside(run_deployments, seed);
    if (has_relay(seed)) run_beside(run_relay, seed);
    add_trace(outcome);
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

int replay(std::uint64_t seed) {
    note_seed(seed);
    Outcome outcome =
        is_drill(seed) ? print_lines(run_drill(seed, true)) : print_story(Plan::draw(seed));
    if (SchedulePlan::belongs_to(seed) && !outcome.violation) {
        std::printf("--- the schedule\n");
        outcome.violation = print_lines(run_schedule(seed, true)).violation;
    }
    if (has_return_drill(seed) && !outcome.violation) {
        std::printf("--- the drill\n");
        outcome.violation = print_lines(run_return_drill(seed, true)).violation;
    }
    if (has_shifts(seed) && !outcome.violation) {
        std::printf("--- the shifts\n");
        outcome.violation = print_lines(run_shifts(seed, true)).violation;
    }
    if (has_deployments(seed) && !outcome.violation) {
        std::printf("--- the deployments\n");
        outcome.violation = print_lines(run_deployments(seed, true)).violation;
    }
    if (has_relay(seed) && !outcome.violation) {
        std::printf("--- the relay\n");
        outcome.violation = print_lines(run_relay(seed, true)).violation;
    }
    if (has_calls_in_outage(seed) && !outcome.violation) {
        std::printf("--- the calls in an outage\n");
        outcome.violation = print_lines(run_calls_in_outage(seed, true)).violation;
    }
    if (has_failed_minority(seed) && !outcome.violation) {
        std::printf("--- the failed minority\n");
        outcome.violation = print_lines(run_failed_minority(seed, true)).violation;
    }
    if (has_crowd(seed) && !outcome.violation) {
        std::printf("--- the crowd\n");
        outcome.violation = print_lines(run_crowd(seed, true)).violation;
    }
    if (has_partition(seed) && !outcome.violation) {
        std::printf("--- the partition\n");
        outcome.violation = print_lines(run_partition(seed, true)).violation;
    }
    if (has_hiccup(seed) && !outcome.violation) {
        std::printf("--- the hiccup\n");
        outcome.violation = print_lines(run_hiccup(seed, true)).violation;
    }
    if (has_fleet(seed) && !outcome.violation) {
        std::printf("--- the fleet\n");
        outcome.violation = print_lines(run_fleet(seed, true)).violation;
    }
    std::printf("trace: %016llx\n", static_cast<Printed>(outcome.hash));
    std::printf("1 seeds, %d violations, %d grants, %.3f simulated hours, %d faults\n",
                outcome.violation ? 1 : 0, outcome.grants,
                static_cast<double>(outcome.lasted) / 3.6e12, outcome.faults);
    return outcome.violation ? 1 : 0;
}

}  // namespace quorumlock::sim
