// What a benchmark run is asked to do, and what its parts share.
#pragma once

#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <string>
#include <vector>

#include <quorumlock/lock_service.h>

#include "tools/cli/bench/names.h"
#include "tools/cli/bench/record.h"
#include "tools/cli/bench/report.h"
#include "tools/cli/bench/servers.h"
#include "tools/cli/bench/window.h"

namespace quorumlock::cli {

struct BenchPlan {
    int workers = 1;           ///< Cycles in flight (async); with `rate`: at most.
    int threads = 0;           ///< Above 0: this many blocked threads instead.
    std::uint64_t cycles = 0;  ///< 0: as many as fit in `seconds`.
    double seconds = 3;
    /// The warm-up ends after this time at the latest.
    double warmup_seconds = 1e9;
    std::uint64_t warmup = 500;  ///< Cycles before the counting starts.
    double rate = 0;             ///< Cycles started per second; 0: each when the last has ended.
    double rate_to = 0;          ///< Above 0: the rate rises from `rate` to this: run_ramp().
    Nanos max_p99{0};            ///< A rising rate ends at this p99; 0: at ten times the first.
    bool contended = false;      ///< All wait for the same resource: run_contended().
    bool reuse_names = false;    ///< Each worker keeps one name. Always true with `contended`.
    int processes = 1;           ///< Only with `contended`.
    int process = 0;             ///< The index of this process.
    int slots = 0;               ///< Above 0: the contended resource is a semaphore of this size.
    int readers = 0;             ///< Above 0: the `threads` of each process are readers.
    int writers = 0;             ///< Further threads beside `readers`, over all processes.
    Nanos hold_time{0};          ///< How long each cycle keeps the lock; only with `contended`.
    Nanos pause{0};              ///< Sleep inside each lock and between locks; only with `threads`.
    std::uint64_t hold = 0;      ///< Locks held during the whole run.
    std::string run;             ///< Part of every name, so that two runs don't disturb each other.
    AcquireOptions acquire{.renew = false};

    BenchNames names(int worker) const {
        return {"bench:" + run + ":" + (contended ? "contended" : std::to_string(worker)),
                reuse_names, pause > Nanos{0}};
    }
    /// The word that a contended run adds to its mode.
    const char* contention() const {
        return readers > 0 ? "read-write" : slots > 0 ? "semaphore" : "contended";
    }
    /// This process's part of `writers`.
    int own_writers() const {
        return writers / processes + (process < writers % processes ? 1 : 0);
    }
    /// How many of kBenchRoles are measured separately.
    std::size_t roles() const { return readers == 0 ? 0 : writers == 0 ? 1 : 2; }
    /// When a warm-up that begins now ends at the latest.
    std::int64_t warmup_end(std::int64_t now) const {
        return now + static_cast<std::int64_t>(warmup_seconds * 1e9);
    }
    /// The time that this workload leaves between two grants.
    std::int64_t idle() const {
        return rate > 0 ? static_cast<std::int64_t>(1e9 / rate) : (2 * pause + hold_time).count();
    }
    /// The name of a held lock. Each process holds its own.
    std::string held(std::uint64_t number) const {
        return "bench:" + run + ":hold:" + std::to_string(getpid()) + ":" + std::to_string(number);
    }
};

inline std::int64_t bench_now() noexcept {
    return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::nanoseconds(1);
}

/// A worker without --rate rests after a failed cycle. Without a quorum a cycle may fail at once,
/// and millions of these would outweigh all others.
inline constexpr std::chrono::milliseconds kPauseAfterFailure{10};

/// The first few distinct errors, for people, and the number of all errors. A run that has never
/// got a lock has nothing to measure, and ends after `max_outages` errors of the servers, or at
/// once if they reject it. Any thread.
class BenchErrors {
  public:
    static constexpr std::size_t kKept = 5;
    static constexpr std::size_t kMostOutages = 100;

    explicit BenchErrors(BenchWindow& window, std::size_t max_outages = kMostOutages)
        : window_(window), max_outages_(max_outages) {}

    void add(const Error& error) {
        const std::lock_guard guard(mutex_);
        ++count_;
        const bool outage = error.code() == Errc::no_quorum;
        const bool rejected = error.code() == Errc::rejected_by_server;
        if (window_.last_grant() == 0 && (rejected || (outage && ++outages_ == max_outages_))) {
            window_.end(bench_now());
        }
        // Messages differ by the lock's name, except those of our own checks.
        const auto same = [&error](const Error& each) {
            return each.code() == error.code() &&
                   (error.code() != Errc::lost || each.message() == error.message());
        };
        if (kept_.size() < kKept && std::ranges::none_of(kept_, same)) kept_.push_back(error);
    }
    /// Adds those of a part of the run.
    void add_all(const BenchErrors& part) {
        const std::vector<Error> errors = part.kept();
        for (const Error& error : errors) add(error);
        const std::uint64_t others = part.count() - errors.size();
        const std::lock_guard guard(mutex_);
        count_ += others;
    }
    void add(const char* what) { add(Error(Errc::lost, what)); }
    std::uint64_t count() const {
        const std::lock_guard guard(mutex_);
        return count_;
    }
    std::vector<Error> kept() const {
        const std::lock_guard guard(mutex_);
        return kept_;
    }

  private:
    BenchWindow& window_;
    const std::size_t max_outages_;
    mutable std::mutex mutex_;
    std::uint64_t count_ = 0, outages_ = 0;
    std::vector<Error> kept_;
};

/// What the parts of a run use and fill in while it runs.
struct BenchRun {
    LockService& service;
    const BenchPlan& plan;
    BenchErrors& errors;
    std::atomic<std::uint64_t>& progress;  ///< Cycles ended so far.
    BenchWindow& window;  ///< Shared between the processes. The run ends when it is over.
    ServerWatch& servers;
    BenchRecord& record;
    const PauseMeter& meter;

    /// The CPU time that the workload has used so far.
    double cpu_us() const { return meter.cpu_us_of_others(); }

    /// Asks for the plan's kind of lock.
    Operation<Lock> acquire(std::string_view name, BenchRole role = BenchRole::writer) const {
        if (plan.slots > 0) return service.acquire_slot(name, plan.slots, plan.acquire);
        AcquireOptions options = plan.acquire;
        options.shared = role == BenchRole::reader;
        return service.acquire(name, options);
    }
    /// Starts the counting.
    void begin(std::int64_t now) const noexcept {
        if (record.began == 0) record.began = now;
        servers.start(now);
    }
    /// An acquire or a release has failed. The run goes on, unless it has got no lock for a minute
    /// and for longer than --seconds: a number of cycles could then take days.
    void fail(const Error& error, CycleTimes& cycle) const {
        cycle.error = error;
        errors.add(error);
        // For example, a read lock on Dapr. This is not an outage, and no retry can succeed.
        if (error.code() == Errc::unsupported) return window.end(bench_now());
        const std::int64_t now = bench_now(), last = window.last_grant();
        const auto patience = static_cast<std::int64_t>(std::max(60.0, plan.seconds) * 1e9);
        if (last != 0 && now - last - plan.idle() > patience) window.end(now);
    }
};

/// Each runs the plan and fills in mode, cycles, seconds and cpu_us. The latencies go to
/// BenchRun::record. The errors go to BenchRun::errors, including those of the warm-up. Call these
/// from a thread of your own, not from a callback.
BenchReport run_async(const BenchRun& run);
BenchReport run_paced(const BenchRun& run);
BenchReport run_threads(const BenchRun& run);
/// For plan.contended, asynchronous or with threads. Also counts the nodes' commands.
BenchReport run_contended(const BenchRun& run);

/// Every mode calls this with the result of each acquire, and check_leaving() before a release.
/// They check that the lock is held and, if contended, that no other holder excludes it. This one
/// fills in `times`, and returns whether there is a lock.
bool check_acquired(const BenchRun& run, const Result<Lock>& lock, CycleTimes& times,
                    BenchRole role = BenchRole::writer);
void check_leaving(const BenchRun& run, const Lock& lock, BenchRole role = BenchRole::writer);

}  // namespace quorumlock::cli
