// The options that only `lead` has.
#pragma once

#include "tools/cli/run/plan.h"

namespace quorumlock::cli {

void add_lead_options(CLI::App& verb, RunFlags& flags);

/// Errors: invalid_argument.
Result<CheckOptions> plan_check(const RunFlags& flags);

}  // namespace quorumlock::cli
