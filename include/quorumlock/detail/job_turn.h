// The asynchronous steps of a job that runs once. LockService::once(), the C interface and
// `quorumlock run` are built on them.
#pragma once

#include <quorumlock/detail/standard.h>

#include <memory>
#include <optional>
#include <stop_token>
#include <string_view>

#include <quorumlock/lock_service.h>

namespace quorumlock::detail {

struct JobResult {
    bool succeeded = false;
    bool counts_anyway = false;  ///< Later callers skip the job although this run failed.
    std::optional<int> exit_code{};
};

class JobRun;

/// The answer to "do I have to run the job?". If so, it holds the job's lock. If you destroy it
/// before record() or end(), the run is recorded as failed and the lock is released, both in the
/// background. Use it from one thread at a time. No method blocks.
class JobTurn {
  public:
    explicit JobTurn(Run earlier);
    explicit JobTurn(std::shared_ptr<JobRun> mine);
    JobTurn(JobTurn&& other) noexcept = default;
    JobTurn& operator=(JobTurn&& other) noexcept;
    ~JobTurn();

    bool must_run() const noexcept { return mine_ != nullptr; }
    /// This run, or else the earlier one that makes it needless.
    const Run& run() const noexcept { return run_; }

    // The rest requires must_run().

    /// The job's lock. It keeps its address for as long as this turn exists, also across a move.
    Lock& lock() const noexcept;
    /// Records the result, and keeps the lock. Retries while the lock is held, for up to two
    /// minutes. Call this or end(), once.
    Operation<void> record(const JobResult& result);
    /// Records the result and releases the lock. Returns what LockService::once() returns.
    Operation<Once> end(const JobResult& result);

  private:
    void abandon() noexcept;

    Run run_;
    std::shared_ptr<JobRun> mine_;
};

/// Waits until this caller has to run the job, or another run has made that needless. The call is
/// the invocation that the period counts from. `stop` cancels it, and so does dropping it.
Operation<JobTurn> begin_job(LockService& locks, std::string_view job, Nanos period,
                             const OnceOptions& options, const std::stop_token& stop = {});

/// Each record of a job is a mark (node.h) under a name of its own. Returns the job that such a
/// name belongs to.
std::string_view job_of_record(std::string_view name) noexcept;
/// Copies the record with this name to the servers that lack it, and waits for their replies.
/// Errors: `no_quorum` if one of them did not store it, or if too few replied to the read.
Operation<void> restore_record(LockService& locks, std::string_view name);

}  // namespace quorumlock::detail
