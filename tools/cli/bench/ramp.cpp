#include "tools/cli/bench/ramp.h"

#include <cmath>
#include <cstdio>
#include <utility>

#include <nlohmann/json.hpp>

#include "tools/cli/bench/thresholds.h"
#include "tools/cli/bench/words.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/table.h"

namespace quorumlock::cli {

namespace {

constexpr int kSteps = 10;

RampStep run_step(const BenchRun& run, double rate, BenchReport& sum) {
    BenchPlan plan = run.plan;
    plan.rate = rate;
    // Each step numbers its names from 0.
    if (!plan.reuse_names) plan.run += "." + std::to_string(sum.cycles);
    BenchRecord record;
    record.began = run.record.began;
    BenchErrors errors(run.window);
    const BenchReport report = run_paced(
        {run.service, plan, errors, run.progress, run.window, run.servers, record, run.meter});
    // Errors from overload are what the ramp looks for, except at the first rate.
    const std::vector<Error> kept = errors.kept();
    if (run.record.steps.empty()) run.errors.add_all(errors);
    record.settle(bench_now());
    run.record.merge(record);
    sum.cycles += report.cycles;
    sum.cpu_us += report.cpu_us;
    RampStep step = ramp_step(record, rate, static_cast<std::int64_t>(report.seconds * 1e9));
    step.error = record.most_frequent_error().first.text;
    if (step.error.empty() && !kept.empty()) step.error = one_line(kept.front().message());
    return step;
}

/// Whole, except for a low rate.
double rounded_rate(double rate) {
    return rate < 10 ? std::round(rate * 100) / 100 : std::round(rate);
}

void climb(const BenchRun& run, BenchReport& sum) {
    std::vector<RampStep>& steps = run.record.steps;
    auto limit = static_cast<std::uint64_t>(run.plan.max_p99.count());
    const double ratio = std::pow(run.plan.rate_to / run.plan.rate, 1.0 / (kSteps - 1));
    for (int i = 0; i < kSteps; ++i) {
        const double rate = run.plan.rate * std::pow(ratio, i);
        const std::int64_t began = i == 0 ? 0 : bench_now() - run.record.began;
        RampStep step;
        for (int tries = 0; tries < 2; ++tries) {  // Something else may have disturbed one.
            step = run_step(run, rate, sum);
            step.began = began;
            if (run.window.is_over(bench_now())) {  // By a signal, or by errors.
                if (step.broke()) steps.push_back(step);
                return;
            }
            if (limit == 0 && step.error.empty()) limit = kTimesTheFirst * step.p99;
            step.limit = limit;
            step.slow = limit > 0 && step.p99 > limit;
            if (!step.broke()) break;
        }
        steps.push_back(step);
        if (step.broke()) return;
    }
}

}  // namespace

BenchReport run_ramp(const BenchRun& run) {
    BenchReport sum;
    sum.mode = "ramp";
    climb(run, sum);
    if (run.record.began > 0) {
        sum.seconds = static_cast<double>(bench_now() - run.record.began) / 1e9;
    }
    return sum;
}

RampStep ramp_step(const BenchRecord& record, double rate, std::int64_t length) {
    const LatencyHistogram latency = record.all_cycles();
    return {.rate = rate,
            .reached = record.rate_reached(length),
            .p10 = latency.quantile(0.1),
            .p50 = latency.quantile(0.5),
            .p99 = latency.quantile(0.99),
            .max = latency.max(),
            .behind = record.started_late(),
            .failed = record.failed.total().count()};
}

std::string ramp_verdict(const std::vector<RampStep>& steps) {
    if (steps.empty()) return "ended before the first step was done";
    const RampStep& last = steps.back();
    if (!last.broke()) {
        return "latency holds up to " + rate_text(last.rate) + " cycles a second: p99 was " +
               latency_text(last.p99);
    }
    const std::string where =
        steps.size() == 1
            ? "at " + rate_text(last.rate)
            : "between " + rate_text(steps[steps.size() - 2].rate) + " and " + rate_text(last.rate);
    std::string why = last.error;
    if (why.empty() && last.behind) why = "only " + rate_text(last.reached) + " were reached";
    if (why.empty()) {
        why = "p99 was " + latency_text(last.p99) +
              (steps.size() == 1 ? ", and the limit is " + latency_text(last.limit)
                                 : ", at first " + latency_text(steps.front().p99));
    }
    return "latency breaks " + where + " cycles a second: " + why;
}

std::string ramp_text(const std::vector<RampStep>& steps) {
    std::vector<std::vector<std::string>> rows{
        {"CYCLES/S", "REACHED", "P50", "P99", "MAX", "FAILED"}};
    for (const RampStep& step : steps) {
        rows.push_back({rate_text(step.rate), rate_text(step.reached), latency_text(step.p50),
                        latency_text(step.p99), latency_text(step.max),
                        std::to_string(step.failed)});
    }
    return table_text(rows) + ramp_verdict(steps) + "\n";
}

nlohmann::ordered_json ramp_json(const std::vector<RampStep>& steps) {
    nlohmann::ordered_json all = nlohmann::ordered_json::array();
    for (const RampStep& step : steps) {
        all.push_back({{"rate", rounded_rate(step.rate)},
                       {"reached", rounded_rate(step.reached)},
                       {"p50_us", static_cast<double>(step.p50) / 1e3},
                       {"p99_us", static_cast<double>(step.p99) / 1e3},
                       {"max_us", static_cast<double>(step.max) / 1e3},
                       {"failed", step.failed},
                       {"p99_limit_us", static_cast<double>(step.limit) / 1e3},
                       {"broke", step.broke()}});
    }
    return all;
}

}  // namespace quorumlock::cli
