// K cycles at a time: each worker starts its next cycle in the callback that ended the last.
#include <algorithm>
#include <condition_variable>
#include <memory>

#include "tools/cli/bench/restarter.h"
#include "tools/cli/bench/worker.h"

namespace quorumlock::cli {

bool check_acquired(const BenchRun& run, const Result<Lock>& lock, CycleTimes& times,
                    BenchRole role) {
    times.granted = times.left = bench_now();
    times.acquired = lock.has_value();
    if (!lock) {
        run.fail(lock.error(), times);
        return false;
    }
    run.window.granted(times.granted);
    if (!lock->held()) run.errors.add("a lock was acquired and is not held");
    if (run.plan.contended && !run.window.occupancy.enter(std::max(lock->slot(), 0), role)) {
        run.errors.add("two hold one lock at the same time");
    }
    return true;
}

void check_leaving(const BenchRun& run, const Lock& lock, BenchRole role) {
    if (run.plan.contended) run.window.occupancy.leave(std::max(lock.slot(), 0), role);
}

namespace {

/// Except for some starts, everything happens in the service's callbacks, one at a time. So the
/// members need no mutex.
class AsyncBench final : public CycleWorker::Events {
  public:
    explicit AsyncBench(const BenchRun& run) : run_(run), plan_(run.plan) {
        for (int i = 0; i < plan_.workers; ++i) {
            workers_.push_back(std::make_unique<CycleWorker>(run_, *this, plan_.names(i)));
        }
    }

    BenchReport run() {
        const std::int64_t now = bench_now();
        warmup_end_ = plan_.warmup_end(now);
        if (plan_.warmup == 0) begin_counting(now);
        const std::uint64_t most = plan_.cycles > 0 ? plan_.warmup + plan_.cycles : workers_.size();
        const std::uint64_t first = std::min<std::uint64_t>(workers_.size(), most);
        begun_ = active_ = first;
        for (std::uint64_t i = 0; i < first; ++i) workers_[i]->start(now, true);
        std::unique_lock guard(mutex_);
        ended_.wait(guard, [this] { return done_; });
        return std::move(report_);
    }

  private:
    void cycle_ended(CycleWorker& worker, bool well) override {
        const std::int64_t now = bench_now();
        run_.progress.store(++finished_, std::memory_order_relaxed);
        if (counting_) {
            if (well) ++report_.cycles;
            worker.times.ended = now;
            run_.record.add(worker.times, well);
        } else if (finished_ >= plan_.warmup || now >= warmup_end_) {
            begin_counting(now);
        }
        const bool more =
            plan_.cycles > 0 ? begun_ < plan_.warmup + plan_.cycles : !counting_ || now < deadline_;
        if (more && !run_.window.is_over(now)) {
            ++begun_;
            restarter_.start(worker, now, well);
        } else if (--active_ == 0) {
            if (!counting_) begin_counting(now);  // It ended during the warm-up.
            run_.servers.stop(now);
            report_.mode = "async";
            report_.seconds = static_cast<double>(now - counted_from_) / 1e9;
            report_.cpu_us = run_.cpu_us() - cpu_from_;
            const std::lock_guard guard(mutex_);
            done_ = true;
            ended_.notify_one();
        }
    }

    void begin_counting(std::int64_t now) {
        counting_ = true;
        run_.begin(now);
        counted_from_ = now;
        deadline_ = now + static_cast<std::int64_t>(plan_.seconds * 1e9);
        cpu_from_ = run_.cpu_us();
    }

    const BenchRun& run_;
    const BenchPlan& plan_;
    std::vector<std::unique_ptr<CycleWorker>> workers_;
    std::uint64_t begun_ = 0, finished_ = 0, active_ = 0;
    bool counting_ = false;
    std::int64_t warmup_end_ = 0, counted_from_ = 0, deadline_ = 0;
    double cpu_from_ = 0;
    BenchReport report_;
    std::mutex mutex_;
    std::condition_variable ended_;
    bool done_ = false;
    Restarter restarter_;
};

}  // namespace

BenchReport run_async(const BenchRun& run) { return AsyncBench(run).run(); }

}  // namespace quorumlock::cli
