// The calls that read or write the records of a job without running it.
#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/jobs.h>
#include <quorumlock/task.h>

#include "lib/base/text.h"
#include "lib/recipes/record_set.h"
#include "lib/service/errors.h"

namespace quorumlock::detail {

namespace {

constexpr std::size_t kMaxRunner = 256;

std::optional<Error> check_job(const ServiceRef& service, std::string_view job) {
    return service ? service.check_resource(job) : moved_from_error();
}

std::optional<Error> check_run(const Run& run) {
    if (run.by.empty() || run.by.size() > kMaxRunner) {
        return Error(Errc::invalid_argument, "run.by has " + std::to_string(run.by.size()) +
                                                 " bytes; it must have 1 .. 256");
    }
    if (run.counts_for > Nanos{0} && run.counts_for <= kLongestPeriod) return std::nullopt;
    return Error(Errc::invalid_argument, "run.counts_for must be above 0 and at most 366 days");
}

bool has_result(const StoredRun& run) {
    return run.outcome == RunOutcome::succeeded || run.outcome == RunOutcome::failed;
}

/// Returns each run once, newest first. Only the newest one and parallel ones can still be running.
std::vector<StoredRun> runs_in(const RecordSet& records, std::string_view job) {
    std::vector<StoredRun> runs;
    for (const RecordSet::Version& version : records.versions()) {
        if (!version.run) continue;
        StoredRun run = *version.run;
        const auto repeats_its_key = [&run](const StoredRun& later) {
            return later.key == run.key && is_later_run(later, run) && later.counts > Nanos{0};
        };
        if (records.is_replaced(version) ||
            (has_whole_key(run) && std::ranges::any_of(runs, repeats_its_key)))
            run.counts = Nanos{0};
        const auto known = std::ranges::find(runs, run.id, &StoredRun::id);
        if (known == runs.end()) {
            runs.push_back(std::move(run));
        } else if (has_result(run)) {
            *known = std::move(run);
        }
    }
    if (auto plain = records.plain_run(job)) {
        const auto older = [&](const StoredRun& run) { return run.started < plain->started; };
        const auto place = std::ranges::find_if(runs, older);
        runs.insert(place, *std::move(plain));
    }
    for (std::size_t i = 1; i < runs.size(); ++i) {
        if (!has_result(runs[i]) && runs[i].key_hash.empty())
            runs[i].outcome = RunOutcome::abandoned;
    }
    return runs;
}

RunRecord record_of(const StoredRun& run, Instant now) {
    return {.by = printable(run.by),
            .key = printable(run.key),
            .outcome = run.outcome,
            .exit_code = run.exit_code,
            .started = run.started,
            .age = std::max(now - run.invoked - run.waited, Nanos{0}),
            .waited = run.waited,
            .duration = run.duration,
            .period = run.period,
            .counts_for = run.counts_for(now)};
}

/// Returns the time until the next success is overdue, or nothing if no run has a period.
std::optional<Nanos> overdue_in(const JobHistory& history, const RunRecord& oldest) {
    const auto known = std::ranges::find_if(
        history.runs, [](const RunRecord& run) { return run.period > Nanos{0}; });
    if (known == history.runs.end()) return std::nullopt;
    const Nanos period = known->period;
    const RunRecord& from = history.last_success ? *history.last_success : oldest;
    Nanos grace = period / 6 + from.duration.value_or(Nanos{0});
    if (history.runs.front().outcome == RunOutcome::running) grace = std::max(grace, period);
    return period + grace - from.age - from.waited;
}

JobHistory history_of(const std::vector<StoredRun>& runs, Instant now) {
    JobHistory history;
    for (const StoredRun& run : runs) {
        const RunRecord record = record_of(run, now);
        if (history.runs.size() < JobHistory::kMaxRuns) history.runs.push_back(record);
        if (run.outcome == RunOutcome::running) continue;
        auto& last =
            run.outcome == RunOutcome::succeeded ? history.last_success : history.last_failure;
        if (!last) last = record;
    }
    if (!runs.empty()) history.overdue_in = overdue_in(history, record_of(runs.back(), now));
    return history;
}

std::string lock_of_run(const std::string& job, const StoredRun& run) {
    return run.key_hash.empty() ? job : key_lock_name(job, run.key_hash);
}

/// False only if an inspection proves that the run no longer has its lock.
bool may_hold(const Result<Inspection>& seen, const StoredRun& run) {
    if (!seen || !seen->check()) return true;
    return std::ranges::any_of(seen->nodes, [&run](const NodeInspection& node) {
        return node.present && node.token.starts_with(run.id);
    });
}

Unawaited read_history(ServiceRef service, std::string job, OpenOperation<JobHistory> answer) {
    std::set<std::string> without_lock;  // The ids of runs that had no result, and then no lock.
    for (bool first = true;; first = false) {
        auto reading = read_records(service, history_names(job));
        Result<RecordSet> records = co_await reading;
        if (!records) co_return answer.complete(std::move(records).error());
        auto restoring = records->restore();
        // A server that is down does not spoil the answer.
        [[maybe_unused]] const Result<void> restored = co_await restoring;
        if (auto unknown = records->check()) co_return answer.complete(*std::move(unknown));
        std::vector<StoredRun> runs = runs_in(*records, job);
        std::vector<std::pair<const StoredRun*, Operation<Inspection>>> open;
        for (StoredRun& run : runs) {
            if (run.outcome != RunOutcome::running) continue;
            if (without_lock.contains(run.id)) run.outcome = RunOutcome::abandoned;
            if (first) open.emplace_back(&run, service.inspect(lock_of_run(job, run)));
        }
        for (auto& each : open) {
            const Result<Inspection> seen = co_await each.second;
            if (!may_hold(seen, *each.first)) without_lock.insert(each.first->id);
        }
        // Read again before calling these runs abandoned: they may have finished since the first
        // read.
        if (first && !without_lock.empty()) continue;
        co_return answer.complete(history_of(runs, service.now()));
    }
}

Unawaited read_and_restore(ServiceRef service, std::vector<std::string> names,
                           OpenOperation<void> answer) {
    auto reading = read_records(service, std::move(names));
    Result<RecordSet> records = co_await reading;
    if (!records) co_return answer.complete(std::move(records).error());
    // One copy is enough, also from a server in quarantine.
    if (auto unknown = records->check(); unknown && records->versions().empty()) {
        co_return answer.complete(*std::move(unknown));
    }
    auto restoring = records->restore();
    Result<void> restored = co_await restoring;
    answer.complete(std::move(restored));
}

Unawaited read_plain_run(ServiceRef service, std::string job,
                         OpenOperation<std::optional<Run>> answer) {
    auto reading = read_records(service, std::vector<std::string>(1, job));
    Result<RecordSet> records = co_await reading;
    if (!records) co_return answer.complete(std::move(records).error());
    (void)records->restore();
    const RecordSet::Version* const found = records->newest(job);
    // Check the expiry here, because a server whose clock was set back keeps a record for too long.
    if (found != nullptr && found->mark.until > service.now()) {
        co_return answer.complete(std::optional(plain_run_in(found->mark, service.now())));
    }
    if (auto unknown = records->check()) co_return answer.complete(*std::move(unknown));
    answer.complete(std::optional<Run>());
}

template <class T>
Operation<T> naming_job(std::string_view job, Operation<T> operation) {
    return and_then<T>(std::move(operation), [name = std::string(job)](Result<T> result) {
        return with_name(name, std::move(result));
    });
}

}  // namespace

Operation<void> restore_record(LockService& locks, std::string_view name) {
    const ServiceRef service(locks);
    if (!service) return Operation<void>::ready(moved_from_error());
    auto answer = service.open<void>();
    auto handle = answer.handle();
    read_and_restore(service, {std::string(name)}, std::move(answer));
    return handle;
}

}  // namespace quorumlock::detail

namespace quorumlock {

const char* run_outcome_name(RunOutcome outcome) noexcept {
    return enum_name(outcome, {"running", "succeeded", "failed", "abandoned"});
}

bool JobHistory::failing() const noexcept {
    const auto ended = std::ranges::find_if(
        runs, [](const RunRecord& run) { return run.outcome != RunOutcome::running; });
    return ended != runs.end() && ended->outcome != RunOutcome::succeeded;
}

Operation<JobHistory> job_history(LockService& locks, std::string_view job) {
    const detail::ServiceRef service(locks);
    if (auto wrong = detail::check_job(service, job)) return Operation<JobHistory>::ready(*wrong);
    auto answer = service.open<JobHistory>();
    auto handle = answer.handle();
    detail::read_history(service, std::string(job), std::move(answer));
    return detail::naming_job(job, std::move(handle));
}

Operation<std::optional<Run>> LockService::last_run(std::string_view job) {
    const detail::ServiceRef service(*this);
    if (auto wrong = detail::check_job(service, job)) {
        return Operation<std::optional<Run>>::ready(*wrong);
    }
    auto answer = service.open<std::optional<Run>>();
    auto handle = answer.handle();
    detail::read_plain_run(service, std::string(job), std::move(answer));
    return detail::naming_job(job, std::move(handle));
}

Operation<void> LockService::record_run(std::string_view job, const Run& run) {
    const detail::ServiceRef service(*this);
    if (auto wrong = detail::check_job(service, job)) return Operation<void>::ready(*wrong);
    if (auto wrong = detail::check_run(run)) return service.done<void>(*wrong);
    detail::MarkRequest request{.quorum_is_enough = true};
    request.writes.push_back({std::string(job), detail::plain_mark_of(run, service.now()),
                              NodeSet::first(service.node_count())});
    const auto judge = [service](Result<detail::MarkReplies> replies) -> Result<void> {
        if (!replies) return std::move(replies).error();
        if (replies->complete.size() >= service.quorum()) return {};
        return detail::not_recorded_error(*replies, /*run_counts=*/true);
    };
    return detail::naming_job(job,
                              detail::and_then<void>(service.ask_marks(std::move(request)), judge));
}

}  // namespace quorumlock
