// `run --once-per`: skips a job that has already run, and records a run.
#pragma once

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/lock_service.h>

#include "tools/cli/run/plan.h"

namespace quorumlock::cli {

void add_once_per_options(CLI::App& verb, RunFlags& flags);
/// Checks these options, and fills in RunPlan::once_per.
Result<void> plan_once_per(const RunFlags& flags, RunPlan& plan);

OnceOptions once_options_of(const RunPlan& plan, const RunFlags& flags);

/// Says that `earlier` makes this run needless.
void explain_skip(const Context& context, const RunPlan& plan, const RunFlags& flags,
                  const Run& earlier);

/// Whether the run that this call stands for has started, less than a period ago.
bool has_begun_elsewhere(LockService& service, const RunPlan& plan, const RunFlags& flags);
/// What to do if another holder keeps the job from running.
std::string missed_period_text(const RunFlags& flags);

/// Records the run. `lock` is the turn's lock, which must not have been released yet.
void record(const Context& context, const RunFlags& flags, detail::JobTurn& turn, Lock& lock,
            const Ending& ending);

}  // namespace quorumlock::cli
