// Writes the outages of a run and their recovery, as text and as JSON.
#pragma once

#include <string>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "tools/cli/bench/outages.h"

namespace quorumlock::cli {

/// Lines for the longest few. Empty if there are none.
std::string outages_text(const std::vector<Outage>& outages);
/// A line about the outages before the counting began. Empty if there were none.
std::string warmup_text(std::int64_t length);
/// Adds "unavailable_seconds", "outage_count", and the longest hundred as "outages".
void put_outages(nlohmann::ordered_json& document, const std::vector<Outage>& outages);

}  // namespace quorumlock::cli
