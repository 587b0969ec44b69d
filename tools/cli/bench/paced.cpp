// An open loop: cycles start at a fixed rate, whether or not the earlier ones have ended, and are
// timed from when they should have started. A stall then shows in every cycle it delayed.
#include <algorithm>
#include <cmath>
#include <condition_variable>
#include <memory>

#include "tools/cli/bench/worker.h"

namespace quorumlock::cli {

namespace {

class PacedBench final : public CycleWorker::Events {
  public:
    explicit PacedBench(const BenchRun& run) : run_(run), plan_(run.plan) {
        for (int i = 0; i < plan_.workers; ++i) {
            workers_.push_back(std::make_unique<CycleWorker>(run_, *this, plan_.names(i)));
            free_.push_back(workers_.back().get());
        }
    }

    BenchReport run() {
        const double gap = 1e9 / plan_.rate;
        // Rounded up, but 1.1 s at 100 a second are 110 cycles, although the product is above 110.
        const auto fitting =
            static_cast<std::uint64_t>(std::ceil(plan_.seconds * plan_.rate - 1e-6));
        const std::uint64_t counted = plan_.cycles > 0 ? plan_.cycles : fitting;
        const std::uint64_t warmup =
            std::min(plan_.warmup, static_cast<std::uint64_t>(plan_.warmup_seconds * plan_.rate));
        const std::int64_t start = bench_now();
        std::int64_t counted_from = start;
        double cpu_from = run_.cpu_us();
        const auto due_of = [&](std::uint64_t cycle) {
            return start + static_cast<std::int64_t>(static_cast<double>(cycle) * gap);
        };
        Pace pace{plan_.rate};
        for (std::uint64_t i = 0; i < warmup + counted; ++i) {
            const std::int64_t due = due_of(i);
            run_.window.wait_until(due);
            if (run_.window.is_over(bench_now())) break;
            if (i == warmup) {
                counted_from = due;
                run_.begin(due);
                cpu_from = run_.cpu_us();
            }
            CycleWorker& worker = take_free(pace);
            pace.late = bench_now() - due;
            worker.start(due, i >= warmup);
        }
        wait_for_all();
        // The last cycle has its share of the time too, or a low rate would seem higher.
        const std::int64_t last_end = bench_now(), planned_end = due_of(warmup + counted);
        run_.window.wait_until(planned_end);
        const std::int64_t end = std::max(last_end, std::min(planned_end, bench_now()));
        run_.servers.stop(end);
        run_.record.pace = pace;
        report_.mode = "paced";
        report_.seconds = static_cast<double>(end - counted_from) / 1e9;
        report_.cpu_us = run_.cpu_us() - cpu_from;
        return std::move(report_);
    }

  private:
    void cycle_ended(CycleWorker& worker, bool well) override {
        const std::int64_t now = bench_now();
        const std::lock_guard guard(mutex_);
        run_.progress.fetch_add(1, std::memory_order_relaxed);
        if (worker.counted) {
            if (well) ++report_.cycles;
            worker.times.ended = now;
            run_.record.add(worker.times, well);
        }
        free_.push_back(&worker);
        freed_.notify_one();
    }
    CycleWorker& take_free(Pace& pace) {
        std::unique_lock guard(mutex_);
        if (free_.empty()) pace.busy_workers = plan_.workers;
        freed_.wait(guard, [this] { return !free_.empty(); });
        CycleWorker* worker = free_.back();
        free_.pop_back();
        return *worker;
    }
    void wait_for_all() {
        std::unique_lock guard(mutex_);
        freed_.wait(guard, [this] { return free_.size() == workers_.size(); });
    }

    const BenchRun& run_;
    const BenchPlan& plan_;
    std::vector<std::unique_ptr<CycleWorker>> workers_;
    std::mutex mutex_;
    std::condition_variable freed_;
    std::vector<CycleWorker*> free_;
    BenchReport report_;
};

}  // namespace

BenchReport run_paced(const BenchRun& run) { return PacedBench(run).run(); }

}  // namespace quorumlock::cli
