// The lines of text that split a run's time: into acquire and release, by role, and by server.
#pragma once

#include <string>

#include "tools/cli/bench/plan.h"
#include "tools/cli/bench/verdict.h"

namespace quorumlock::cli {

std::string breakdown_text(const BenchReport& report, BenchRecord& record, const BenchPlan& plan);

/// A line for each server, with its verdict.
std::string servers_text(const BenchRecord& record, const Conclusion& conclusion);

}  // namespace quorumlock::cli
