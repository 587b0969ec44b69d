// Everything about a run as one JSON object: to repeat it, to compare it, and for the report.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "tools/cli/bench/plan.h"
#include "tools/cli/bench/verdict.h"
#include "tools/cli/common/context.h"

namespace quorumlock::cli {

nlohmann::ordered_json bench_document(const BenchReport& report, BenchRecord& record,
                                      const Conclusion& conclusion, const BenchPlan& plan,
                                      const Settings& settings);

/// The figures and slices of a series, in a run of this length. `exact`: with the counts, so that
/// two runs can be compared.
nlohmann::ordered_json latency_json(Timeline& timeline, std::int64_t run, bool exact);

}  // namespace quorumlock::cli
