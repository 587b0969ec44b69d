// All workers want the same lock or semaphore: how long they wait, who gets it, and what that costs
// the nodes.
#include <condition_variable>
#include <future>
#include <memory>
#include <thread>
#include <utility>

#include "tools/cli/bench/restarter.h"
#include "tools/cli/bench/thread_group.h"
#include "tools/cli/bench/worker.h"

namespace quorumlock::cli {

namespace {

/// How many commands were sent so far to the nodes that count them.
struct Commands {
    std::uint64_t sent = 0;
    int nodes = 0;
};

Commands commands_of(const Result<std::vector<NodeInfo>>& nodes) {
    Commands all;
    if (!nodes) return all;
    for (const NodeInfo& node : *nodes) {
        if (!node.commands) continue;
        all.sent += *node.commands;
        ++all.nodes;
    }
    return all;
}

class ContendedBench final : public CycleWorker::Events {
  public:
    explicit ContendedBench(const BenchRun& run) : run_(run), plan_(run.plan) {}

    BenchReport run() {
        warmup_end_ = plan_.warmup_end(bench_now());
        if (plan_.warmup == 0) arrive(bench_now());
        std::vector<std::jthread> threads;
        if (plan_.threads > 0) {
            threads = start_threads(plan_.threads + plan_.own_writers(), [this](int index) {
                work(index < plan_.readers ? BenchRole::reader : BenchRole::writer);
            });
        } else {
            active_ = plan_.workers;
            for (int i = 0; i < plan_.workers; ++i) {
                workers_.push_back(std::make_unique<CycleWorker>(run_, *this, plan_.names(i)));
                workers_.back()->start(bench_now(), true);
            }
        }
        measure();
        threads.clear();
        std::unique_lock guard(mutex_);
        ended_.wait(guard, [this] { return active_ == 0; });
        report_.mode = plan_.threads > 0 ? "threads" : "async";
        report_.contended = true;
        report_.seconds = run_.window.seconds();
        return std::move(report_);
    }

  private:
    /// Measures what is counted elsewhere, while the window is open.
    void measure() {
        run_.window.wait_for_start();
        std::unique_lock guard(mutex_);
        start_measuring();
        guard.unlock();
        run_.window.wait_for_end();
        run_.servers.stop(run_.window.until());
        const double cpu_us = run_.cpu_us() - cpu_from_;
        const Commands before = commands_of(nodes_before_.get());
        const Commands after = commands_of(run_.service.nodes().get());
        guard.lock();
        report_.cpu_us = cpu_us;
        report_.commands = after.sent - before.sent;
        report_.nodes = after.nodes;
    }

    /// Workers call it too, because a short run can be over before the main thread wakes up.
    void start_measuring() {
        if (std::exchange(measuring_, true)) return;
        if (run_.window.seconds() > 0) run_.servers.start(run_.window.from());
        nodes_before_ = run_.service.nodes().as_future();
        cpu_from_ = run_.cpu_us();
    }

    void arrive(std::int64_t now) {
        if (!std::exchange(arrived_, true)) run_.window.arrive(now);
    }

    /// Returns false if no more cycles may start.
    bool ended(const CycleTimes& times, bool well, BenchRole role) {
        const std::int64_t now = times.ended;
        run_.progress.fetch_add(1, std::memory_order_relaxed);
        const std::lock_guard guard(mutex_);
        if (++finished_ >= plan_.warmup || now >= warmup_end_) arrive(now);
        const bool counts = run_.window.is_open(now) && run_.window.count(now);
        // A failure also counts if the window closed while the cycle waited.
        if (counts || (!well && run_.window.is_open(times.started))) {
            start_measuring();
            if (well) ++report_.cycles;
            run_.record.began = run_.window.from();
            run_.record.add(times, well, role);
        }
        return !run_.window.is_over(now);
    }

    void cycle_ended(CycleWorker& worker, bool well) override {
        worker.times.ended = bench_now();
        if (ended(worker.times, well, BenchRole::writer)) {
            restarter_.start(worker, worker.times.ended, well);
            return;
        }
        const std::lock_guard guard(mutex_);
        if (--active_ == 0) ended_.notify_one();
    }

    void work(BenchRole role) {
        const std::string resource(plan_.names(0).next());
        CycleTimes times{.ended = bench_now()};
        while (true) {
            times.started = times.ended;
            const bool well = cycle(resource, times, role);
            times.ended = bench_now();
            if (!ended(times, well, role)) return;
            if (well) continue;
            std::this_thread::sleep_for(kPauseAfterFailure);
            times.ended = bench_now();
        }
    }

    bool cycle(const std::string& resource, CycleTimes& times, BenchRole role) {
        auto lock = run_.acquire(resource, role).get();
        if (!check_acquired(run_, lock, times, role)) return false;
        // After the end, each remaining waiter's hold would only delay the exit.
        if (plan_.hold_time > Nanos{0} && !run_.window.is_over(times.granted)) {
            std::this_thread::sleep_for(plan_.hold_time);
            times.left = bench_now();
        }
        check_leaving(run_, *lock, role);
        auto answer = lock->release().get();
        if (!answer) run_.fail(answer.error(), times);
        return answer.has_value();
    }

    const BenchRun& run_;
    const BenchPlan& plan_;
    std::vector<std::unique_ptr<CycleWorker>> workers_;
    std::mutex mutex_;
    std::condition_variable ended_;
    BenchReport report_;
    std::uint64_t finished_ = 0;
    std::int64_t warmup_end_ = 0;
    bool arrived_ = false, measuring_ = false;
    std::future<Result<std::vector<NodeInfo>>> nodes_before_;
    double cpu_from_ = 0;
    int active_ = 0;  ///< Workers that still run.
    Restarter restarter_;
};

}  // namespace

BenchReport run_contended(const BenchRun& run) { return ContendedBench(run).run(); }

}  // namespace quorumlock::cli
