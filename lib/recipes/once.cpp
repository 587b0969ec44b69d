// Decides whether a caller has to run a job. Rules O1 and O3.
#include "lib/recipes/once.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/detail/late_use.h>
#include <quorumlock/task.h>

#include "lib/base/bounds.h"
#include "lib/base/error_parts.h"
#include "lib/recipes/cancellation.h"
#include "lib/recipes/job_run.h"
#include "lib/service/errors.h"

namespace quorumlock::detail {

namespace {

using namespace std::chrono_literals;

/// How long a standby waits: for the whole of `wait` while another machine has the lock, but for
/// only two minutes on end without a quorum. Otherwise nobody would notice the outage before the
/// next day. An acquire reports only how it ended, so the time is cut into slices.
class StandbyDeadline {
  public:
    StandbyDeadline(Instant now, Nanos wait)
        : end_(now +
               std::min<Nanos>(wait < Nanos{0} ? ServiceRef::bounded({.wait = wait}).wait : wait,
                               kLongestTime)),
          outage_end_(now + kLongestOutage) {}

    Nanos next_slice(Instant now) const {
        const Nanos slice = outage_end_ == kNoOutage ? 60s : 10s;
        return std::clamp(std::min(end_, outage_end_) - now, Nanos{0}, slice);
    }
    /// Returns true if the standby keeps waiting after this error.
    bool keeps_waiting(const Error& error, Instant now) {
        const Errc why = error.code();
        if (why == Errc::contended) {
            outage_end_ = kNoOutage;
        } else if (why == Errc::no_quorum || why == Errc::timed_out || why == Errc::expired) {
            outage_end_ = std::min(outage_end_, now + kLongestOutage);
        } else {
            return false;
        }
        return now < std::min(end_, outage_end_);
    }

  private:
    static constexpr Nanos kLongestOutage = 2min;
    static constexpr Instant kNoOutage = Instant::max();

    const Instant end_;
    Instant outage_end_;
};

std::optional<Error> check_invocation(const Invocation& call) {
    const OnceOptions& options = call.options;
    if (call.period < kShortestPeriod || call.period > kLongestPeriod) {
        return wrong_argument("period", "period must be within 1 s .. 366 days");
    }
    if (options.shared) {
        return wrong_option("shared", "is on: then a job could run twice at a time");
    }
    if (options.key.size() > limits::kMaxRunKeyBytes) {
        return wrong_argument(
            "run_key",
            std::format("the run key has {} bytes; it may have at most 256", options.key.size()));
    }
    if (auto wrong = call.service.check_resource(call.job)) return wrong;
    if (options.parallel && options.key.empty()) {
        return wrong_option("parallel",
                            "needs a run key: only runs with different keys may overlap");
    }
    if (options.parallel &&
        key_lock_name(call.job, key_hash("")).size() > limits::kMaxResourceBytes) {
        return Error(Errc::invalid_argument,
                     "with parallel, a job's name may have at most 4064 bytes");
    }
    if (auto wrong = call.service.check_marks()) return wrong;
    return call.service.check_acquire(call.acquire_options(options.wait));
}

std::vector<std::string> names_to_read(const Invocation& call) {
    const std::string& key = call.options.key;
    return {key.empty() ? call.job : key_name(call.job, key), success_name(call.job),
            last_name(call.job)};
}

/// Returns a run that makes this caller skip the job. One copy of its record is proof enough
/// (rules O1 and O3).
std::optional<StoredRun> covering_run(const Invocation& call, const RecordSet& records) {
    const std::string& key = call.options.key;
    for (const RecordSet::Version& version : records.versions()) {
        if (!version.run || !version.run->covers(call.at)) continue;
        if (records.is_replaced(version)) continue;
        if (key.empty() ? version.run->key.empty() : version.name == key_name(call.job, key)) {
            return version.run;
        }
    }
    return std::nullopt;
}

/// Returns true if the caller seems covered by a run other than the last one. Only the whole
/// history shows whether that run was replaced (rule O3).
bool needs_history(const Invocation& call, const RecordSet& records) {
    if (!call.options.key.empty() || call.options.again) return false;
    const std::optional<StoredRun> run = covering_run(call, records);
    if (!run) return records.plain_run(call.job).has_value();
    const std::optional<StoredRun>& last = records.versions().front().run;
    return last && last->number != run->number;
}

/// Returns the turn of a caller that need not run the job.
std::optional<JobTurn> skip(const Invocation& call, const RecordSet& records, bool has_lock) {
    if (call.options.again) return std::nullopt;
    std::optional<StoredRun> earlier = covering_run(call, records);
    if (!earlier) {
        // record_run() writes only this record (rule O6).
        earlier = records.plain_run(call.job);
        if (!earlier || !earlier->covers(call.at)) return std::nullopt;
        if (has_lock && !records.check()) adopt_plain_run(call, records, *earlier);
    }
    return JobTurn(Run(earlier->by, earlier->started, earlier->counts_for(call.service.now())));
}

/// The caller runs the job only if it holds the lock, a majority has answered, and no record covers
/// it. A minority could have missed the last run (rule O1).
Result<JobTurn> decide(const Invocation& call, Result<JobLocks> lock, const RecordSet& records) {
    // The date of a minority may be wrong, and would replace that of the nodes that have failed.
    if (!records.check()) (void)records.restore();
    if (auto skipped = skip(call, records, lock.has_value())) return *std::move(skipped);
    if (!lock) return std::move(lock).error();
    if (auto unknown = records.check()) return *std::move(unknown);
    if (!lock->job.held()) return ended_early_error(lock->job);  // Another machine may run the job.
    if (auto begun = begin_block(lock->job); !begun) return std::move(begun).error();
    return JobTurn(std::make_shared<JobRun>(call, *std::move(lock), records));
}

/// Returns true if the holder of the lock does this caller's work. Behind a run with another key,
/// the caller has work of its own, which nobody else may do.
bool is_standby(const Invocation& call, const RecordSet& records) {
    if (call.options.again) return false;
    if (call.options.key.empty() || call.options.parallel) return true;
    const auto& newest_first = records.versions();
    if (newest_first.empty()) return false;
    const std::optional<StoredRun>& run = newest_first.front().run;
    return run && run->outcome == RunOutcome::running && run->key == call.options.key;
}

Task<Result<RecordSet>> read_for_turn(const Invocation* call, Nanos pause) {
    auto reading = read_records(call->service, names_to_read(*call), pause);
    Result<RecordSet> records = co_await reading;
    if (!records || !needs_history(*call, *records)) co_return records;
    reading = read_records(call->service, history_names(call->job));
    co_return co_await reading;
}

Error job_cancelled_error(const Invocation& call) {
    return with_name(call.job,
                     Error(Errc::cancelled, "the call was cancelled before the job began"));
}

Unawaited await_turn(std::unique_ptr<const Invocation> call,
                     std::unique_ptr<Cancellation> cancellation, std::stop_token host_stops,
                     OpenOperation<JobTurn> answer) {
    const ServiceRef& service = call->service;
    const std::stop_token stop = cancellation->token();
    StandbyDeadline deadline(call->at, call->options.wait);
    Nanos pause{0};
    Nanos slice_while_stopping{0};
    std::optional<JobTurn> unsure;  // A minority's skip, in case no majority returns.
    for (;;) {
        // When the host stops, a single try shows whether there is another holder (rule R11).
        const bool is_stopping = host_stops.stop_requested();
        Nanos slice = deadline.next_slice(service.now());
        if (is_stopping) slice = std::min(slice, std::exchange(slice_while_stopping, 2s));
        Cancellation of_slice(stop);
        const std::stop_callback<std::function<void()>> on_host_stop(
            is_stopping ? std::stop_token() : host_stops, [&of_slice] { of_slice.cancel(); });
        const Instant slice_end = service.now() + slice;
        auto acquiring = acquire_job_locks(*call, slice, of_slice.token());
        Result<JobLocks> lock = co_await acquiring;
        const bool is_cancelled = !lock && lock.error().code() == Errc::cancelled;
        if (is_cancelled && !stop.stop_requested()) continue;
        if (is_cancelled) co_return answer.complete(job_cancelled_error(*call));
        // An acquire gives up a little early if there is no time for another attempt.
        const bool slice_used = !lock && lock.error().code() != Errc::expired;
        const Instant now = slice_used ? std::max(service.now(), slice_end) : service.now();
        if (!lock && lock.error().code() != Errc::contended) {
            // An error that came long before the end of the slice, such as a failed random
            // generator, is not cured by waiting.
            const bool waited = now - service.now() < 1s;
            if (waited && deadline.keeps_waiting(lock.error(), now)) continue;
            if (unsure && waited && !stop.stop_requested())
                co_return answer.complete(*std::move(unsure));
            co_return answer.complete(std::move(lock).error());
        }
        // Read the records even without the lock. This caller may be covered already, while the
        // holder works on a later period or on another key.
        Result<RecordSet> records = co_await read_for_turn(call.get(), pause);
        if (!records) co_return answer.complete(std::move(records).error());
        if (stop.stop_requested()) co_return answer.complete(job_cancelled_error(*call));
        Result<JobTurn> turn = decide(*call, std::move(lock), *records);
        // A minority may have only a run that was replaced, so wait for more replies (rule O1).
        const std::optional<Error> few = records->check();
        if (!few) unsure.reset();
        if (turn && few && !records->has_refusal() && deadline.keeps_waiting(*few, now))
            unsure = *std::exchange(turn, *few);
        // If an outage has begun after the acquire, start again: the next acquire waits for its end
        // (rule A10).
        const bool has_grace = !turn && turn.error().code() == Errc::no_quorum &&
                               call->options.wait == 0s &&
                               service.now() < service.retries_end(call->at, call->options.ttl);
        if (turn || records->hopeless() ||
            !(has_grace || deadline.keeps_waiting(turn.error(), now))) {
            if (!turn && unsure) turn = *std::move(unsure);
            co_return answer.complete(std::move(turn));
        }
        if (is_stopping && turn.error().code() == Errc::contended && is_standby(*call, *records)) {
            co_return answer.complete(
                Error(Errc::closed, "this program is stopping, and another caller runs the job"));
        }
        pause = turn.error().code() == Errc::no_quorum ? 200ms : 0ms;
    }
}

}  // namespace

Operation<JobTurn> begin_job(LockService& locks, std::string_view job, Nanos period,
                             const OnceOptions& options, const std::stop_token& stop) {
    return begin_job(locks, job, period, options, stop, /*host_stops=*/{});
}

Operation<JobTurn> begin_job(LockService& locks, std::string_view job, Nanos period,
                             const OnceOptions& options, const std::stop_token& stop,
                             const std::stop_token& host_stops) {
    const ServiceRef service(locks);
    if (!service) return Operation<JobTurn>::ready(moved_from_error());
    auto call = std::make_unique<const Invocation>(
        Invocation{service, std::string(job), period, options, service.now()});
    if (auto wrong = check_invocation(*call)) return service.done<JobTurn>(*std::move(wrong));
    auto cancellation = std::make_unique<Cancellation>(stop);
    auto answer = service.open<JobTurn>();
    // The lock may expire before the caller takes the result, so check again then (rule T4).
    auto handle = and_then<JobTurn>(cancellation->tie(answer.handle()),
                                    [name = std::string(job)](Result<JobTurn> turn) {
                                        if (!turn) return with_name(name, std::move(turn));
                                        if (!turn->must_run() || turn->lock().held()) return turn;
                                        return Result<JobTurn>(ended_early_error(turn->lock()));
                                    });
    await_turn(std::move(call), std::move(cancellation), host_stops, std::move(answer));
    return handle;
}

}  // namespace quorumlock::detail

namespace quorumlock {

Result<Once> LockService::run_once(std::string_view job, Nanos period, const OnceOptions& options,
                                   const std::stop_token& stop,
                                   const std::function<bool(Lock&)>& f) {
    auto turn = detail::begin_job(*this, job, period, options, stop).get();
    if (!turn) return std::move(turn).error();
    if (!turn->must_run()) return Once{/*ran=*/false, turn->run()};
    (void)detail::begin_block(turn->lock());  // Records that this thread works under the lock.
    bool succeeded = false;
    try {
        succeeded = f(turn->lock());
    } catch (...) {
        // Wait for the record now, because unwinding may destroy the service.
        (void)turn->end({}).get();
        throw;
    }
    return turn->end({.succeeded = succeeded}).get();
}

}  // namespace quorumlock
