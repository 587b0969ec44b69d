// One run of a job, while it holds the job's lock: records its start and its result. Rule O2.
#pragma once

#include <memory>
#include <stop_token>
#include <vector>

#include <quorumlock/detail/job_turn.h>

#include "lib/recipes/job_locks.h"
#include "lib/recipes/record_set.h"

namespace quorumlock::detail {

class JobRun {
  public:
    /// Starts the run. `records` were read while `locks` were held.
    JobRun(Invocation invocation, JobLocks locks, const RecordSet& records);

    Run summary() const;
    /// Returns the writes that record the result. Call it once.
    MarkRequest finish(const JobResult& result);
    bool finished() const noexcept { return run_.outcome != RunOutcome::running; }
    /// True if this run makes other callers skip the job.
    bool counts() const noexcept { return run_.counts > Nanos{0}; }

    const Invocation call;
    Lock lock;

  private:
    /// A run that hangs after a loss, or beyond `max_hold`, must not keep its key's lock.
    struct LetKeyExpire {
        std::shared_ptr<Lock> key;
        void operator()() const noexcept;
    };

    std::stop_callback<LetKeyExpire> on_loss_;
    std::stop_source finishing_;
    StoredRun run_;
    Instant until_;                        ///< When the records of the run's start expire.
    std::vector<MarkWrite> plain_copies_;  ///< The plain record, as earlier runs have left it.
};

/// Adds a run to the history that has only a plain record. Call it while the lock
/// is held.
void adopt_plain_run(const Invocation& call, const RecordSet& records, StoredRun run);

}  // namespace quorumlock::detail
