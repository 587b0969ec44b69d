// quorumlock bench compare: whether the second of two runs was slower, or the difference is noise.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include <quorumlock/result.h>

#include "tools/cli/bench/histogram.h"

namespace CLI {
class App;
}

namespace quorumlock::cli {

class Context;

/// A run that was saved with `bench --json`.
struct SavedRun {
    double slice_seconds = 0;
    /// The latencies of what ended in each slice of the run, in order. The last one includes the
    /// rest of the run, so that the percentiles are those of the whole run.
    std::vector<LatencyHistogram> acquire, release;
    /// Only their counts matter: the successful cycles of each whole slice. Empty: those of
    /// `acquire`.
    std::vector<LatencyHistogram> succeeded{};
    LatencyHistogram all_acquires{};
    double throughput = 0;
    std::uint64_t errors = 0;
    std::optional<double> unavailable_seconds{};     ///< Versions before 0.7.0 don't record it.
    std::vector<std::pair<double, double>> sweep{};  ///< Each step's rate, and its p99 in us.
    std::vector<std::string> flagged_servers{};      ///< Each with its verdict.
    std::vector<SavedRun> roles{};  ///< The cycles of each of kBenchRoles that took part.

    /// Returns invalid_argument if the document is not a run, or the run is too short. The message
    /// begins with `name`.
    static Result<SavedRun> from(const std::string& name, const nlohmann::ordered_json& document);
};

/// One line of the comparison. Changes are fractions of the old value.
struct Difference {
    std::string what;
    bool is_rate = false;  ///< Cycles per second, where more is better. Otherwise nanoseconds.
    double before = 0, after = 0;
    double change = 0;
    double least = 0, most = 0;  ///< The 98 % confidence interval of the change.

    bool is_certain() const noexcept { return least > 0 || most < 0; }
    /// One value is at least twice the other. An outage in a part of a run can cause that.
    bool is_large() const noexcept { return change >= 1 || change <= -0.5; }
    bool is_noise() const noexcept { return !is_certain() && !is_large(); }
    /// Below 0: perhaps it is not slower at all.
    double slower_by_at_least() const noexcept { return is_rate ? -most : least; }
};
std::vector<Difference> compare_runs(const SavedRun& before, const SavedRun& after);
/// Returns true if the p99 of `run`'s acquires is certainly lower than `other`'s by more than the
/// fraction `threshold`, and nothing is certainly slower by more than that.
bool certainly_beats(const SavedRun& run, const SavedRun& other, double threshold);

/// Adds the verb below `bench`.
void add_bench_compare(CLI::App& bench, Context& context);

}  // namespace quorumlock::cli
