// Explains the outages of a run: which servers failed, and how long recovery took.
#pragma once

#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "tools/cli/bench/record.h"

namespace quorumlock::cli {

/// Fills in `recovery` and `servers` of each of the record's outages.
void explain_outages(BenchRecord& record);

/// Lines for the longest few. Empty if there are none.
std::string outages_text(const std::vector<Outage>& outages);
/// A line about the outages before the counting began. Empty if there were none.
std::string warmup_text(const BenchRecord& record);
/// Adds "unavailable_seconds", "outage_count", and the longest hundred as "outages".
void put_outages(nlohmann::ordered_json& document, const std::vector<Outage>& outages);

}  // namespace quorumlock::cli
