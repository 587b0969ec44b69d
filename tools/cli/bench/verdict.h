// Says in words what a run means.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/cli/bench/latency_text.h"
#include "tools/cli/bench/record.h"

namespace quorumlock::cli {

/// The verdict on each server, in order. If one is clearly worse than the others: "stalls: it alone
/// was slow 7 times, for up to 48 ms". Otherwise empty. Stalls during `outages` are not one
/// server's.
std::vector<std::string> judge_servers(std::vector<ServerRecord>& servers,
                                       const std::vector<Outage>& outages = {});

/// A line for each server, with its verdict.
std::string servers_text(BenchRecord& record);

}  // namespace quorumlock::cli
