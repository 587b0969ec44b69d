// The locks that one run of a job takes. Rule O7.
#pragma once

#include <memory>
#include <stop_token>
#include <string>

#include "lib/service/handles/service_ref.h"

namespace quorumlock::detail {

/// One call of begin_job().
struct Invocation {
    ServiceRef service;
    std::string job;
    Nanos period;
    OnceOptions options;
    Instant at;

    AcquireOptions acquire_options(Nanos wait) const {
        AcquireOptions its = options.for_lock();
        its.wait = wait;
        its.shared = options.parallel;
        return its;
    }
};

struct JobLocks {
    Lock job;  ///< A parallel run holds it as a reader, and it is then valid only while `key` is.
    // Only a parallel run has the others.
    std::shared_ptr<Lock> key{};
    /// Held until the start is recorded, so that each run gets a number of its own. Only the
    /// history needs that, so it is empty if it took too long.
    Lock numbering{};
};

/// `call` must exist until the operation is done. Errors as LockService::acquire().
Operation<JobLocks> acquire_job_locks(const Invocation& call, Nanos wait,
                                      const std::stop_token& stop);

}  // namespace quorumlock::detail
