// --rate A..B: raises the rate until the servers do not keep up.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "tools/cli/bench/plan.h"

namespace quorumlock::cli {

/// Runs at plan.rate, and rises to plan.rate_to in steps of the same ratio, each for plan.seconds.
/// Ends at the first step that breaks twice in a row.
BenchReport run_ramp(const BenchRun& run);
/// The figures of one step, from the record of that step alone.
RampStep ramp_step(const BenchRecord& record, double rate, std::int64_t length);

/// One line that says at which rate latency breaks.
std::string ramp_verdict(const std::vector<RampStep>& steps);
std::string ramp_text(const std::vector<RampStep>& steps);
nlohmann::ordered_json ramp_json(const std::vector<RampStep>& steps);

}  // namespace quorumlock::cli
