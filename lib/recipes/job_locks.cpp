#include "lib/recipes/job_locks.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include <quorumlock/task.h>

#include "lib/recipes/stored_run.h"

namespace quorumlock::detail {

namespace {

constexpr Nanos kLongestNumbering = std::chrono::seconds(1);

AcquireManner job_manner(const Invocation& call) {
    return {.purpose = Purpose::job, .has_deadline = call.options.wait != Nanos{0}};
}

/// The lock of the run key comes first, so that a standby keeps no other caller from the job's
/// lock, and so that the fencing tokens of one key grow (rule O7).
Unawaited acquire_for_parallel_run(const Invocation& call, Nanos wait, std::stop_token stop,
                                   OpenOperation<JobLocks> answer) {
    const ServiceRef& service = call.service;
    const Instant deadline = service.now() + wait;
    const Nanos ttl = call.options.ttl;
    const Renewal renew = ServiceRef::bounded(call.acquire_options(wait)).renew;
    auto acquiring = service.acquire(key_lock_name(call.job, key_hash(call.options.key)),
                                     {.ttl = ttl,
                                      .wait = wait,
                                      .renew = Renewal(renew.every),
                                      .fence = false,
                                      .label = call.options.label},
                                     stop, job_manner(call));
    Result<Lock> key = co_await acquiring;
    if (!key) co_return answer.complete(std::move(key).error());
    (void)key->lost();  // Silences the warning of an unwatched loss: the caller starts again.

    acquiring = service.acquire(call.job,
                                call.acquire_options(std::max(deadline - service.now(), Nanos{0})),
                                stop, job_manner(call));
    Result<Lock> share = co_await acquiring;
    if (!share) co_return answer.complete(std::move(share).error());
    JobLocks locks{*std::move(share), std::make_shared<Lock>(*std::move(key))};
    ServiceRef::rest_on(locks.job, locks.key);

    acquiring = service.acquire(numbering_lock_name(call.job),
                                {.ttl = std::min(ttl, 2 * kLongestNumbering),
                                 .wait = std::min(ttl / 4, kLongestNumbering),
                                 .renew = false,
                                 .fence = false},
                                stop, {Purpose::job});
    Result<Lock> numbering = co_await acquiring;
    if (numbering) locks.numbering = *std::move(numbering);
    (void)locks.numbering.lost();  // Silences the same warning: this loss does no harm.
    answer.complete(std::move(locks));
}

}  // namespace

Operation<JobLocks> acquire_job_locks(const Invocation& call, Nanos wait,
                                      const std::stop_token& stop) {
    if (!call.options.parallel) {
        return and_then<JobLocks>(
            call.service.acquire(call.job, call.acquire_options(wait), stop, job_manner(call)),
            [](Result<Lock> lock) -> Result<JobLocks> {
                if (!lock) return std::move(lock).error();
                return JobLocks{*std::move(lock)};
            });
    }
    auto answer = call.service.open<JobLocks>();
    auto handle = answer.handle();
    acquire_for_parallel_run(call, wait, stop, std::move(answer));
    return handle;
}

}  // namespace quorumlock::detail
