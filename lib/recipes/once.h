// Begins a job whose standby a stopping host can end.
#pragma once

#include <stop_token>
#include <string_view>

#include <quorumlock/detail/job_turn.h>

namespace quorumlock::detail {

/// Once `host_stops` is stopped, the call fails with `closed` instead of standing by for another
/// holder's run. It still runs a job whose lock is free. Rule R11.
Operation<JobTurn> begin_job(LockService& locks, std::string_view job, Nanos period,
                             const OnceOptions& options, const std::stop_token& stop,
                             const std::stop_token& host_stops);

}  // namespace quorumlock::detail
