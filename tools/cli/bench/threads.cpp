// K threads, each blocked in get() for its acquire and for its release.
#include <barrier>
#include <string_view>
#include <thread>

#include "tools/cli/bench/plan.h"
#include "tools/cli/bench/thread_group.h"

namespace quorumlock::cli {

namespace {

class ThreadsBench {
  public:
    explicit ThreadsBench(const BenchRun& run)
        : run_(run), plan_(run.plan), warm_(plan_.threads, WarmUpEnd{this}) {}

    BenchReport run() {
        start_threads(plan_.threads, [this](int i) { work(i); }).clear();
        run_.servers.stop(bench_now());
        report_.mode = "threads";
        report_.seconds = static_cast<double>(bench_now() - counted_from_) / 1e9;
        report_.cpu_us = run_.cpu_us() - cpu_from_;
        return std::move(report_);
    }

  private:
    struct WarmUpEnd {
        ThreadsBench* bench;
        void operator()() noexcept { bench->begin_counting(); }
    };

    void begin_counting() noexcept {
        counted_from_ = bench_now();
        deadline_ = counted_from_ + static_cast<std::int64_t>(plan_.seconds * 1e9);
        cpu_from_ = run_.cpu_us();
        warm_begun_ = begun_.load();
        run_.begin(counted_from_);
    }

    void work(int index) {
        BenchNames names = plan_.names(index);
        BenchRecord record;
        CycleTimes times;
        std::uint64_t cycles = 0;
        const auto share = plan_.warmup / static_cast<std::uint64_t>(plan_.threads);
        const std::int64_t last = plan_.warmup_end(bench_now());
        for (std::uint64_t i = 0; i < share; ++i) {
            if (run_.window.is_over(bench_now()) || bench_now() >= last) break;
            if (!cycle(names.next(), times)) std::this_thread::sleep_for(kPauseAfterFailure);
        }
        warm_.arrive_and_wait();
        record.began = counted_from_;
        times.ended = bench_now();
        while (more(times.ended)) {
            times.started = times.ended;
            const bool well = cycle(names.next(), times);
            times.ended = bench_now();
            record.add(times, well);
            if (well) {
                ++cycles;
            } else {
                std::this_thread::sleep_for(kPauseAfterFailure);
                times.ended = bench_now();
            }
        }
        record.settle(bench_now());
        const std::lock_guard guard(mutex_);
        report_.cycles += cycles;
        run_.record.merge(record);
    }

    /// Claims one more cycle. Returns false if there are to be no more.
    bool more(std::int64_t now) {
        if (run_.window.is_over(now)) return false;
        if (plan_.cycles == 0) return now < deadline_;
        return begun_.fetch_add(1, std::memory_order_relaxed) - warm_begun_ < plan_.cycles;
    }

    /// The pause does not count, so the cycle's earlier times move by its length.
    void pause(CycleTimes& times) const {
        if (plan_.pause == Nanos{0}) return;
        const std::int64_t before = bench_now();
        std::this_thread::sleep_for(plan_.pause);
        const std::int64_t slept = bench_now() - before;
        times.started += slept;
        times.granted += slept;
        times.left += slept;
    }

    bool cycle(std::string_view resource, CycleTimes& times) {
        run_.progress.fetch_add(1, std::memory_order_relaxed);
        pause(times);
        auto lock = run_.acquire(resource).get();
        if (!check_acquired(run_, lock, times)) return false;
        pause(times);
        check_leaving(run_, *lock);
        auto answer = lock->release().get();
        if (!answer) run_.fail(answer.error(), times);
        return answer.has_value();
    }

    const BenchRun& run_;
    const BenchPlan& plan_;
    std::barrier<WarmUpEnd> warm_;
    std::atomic<std::uint64_t> begun_{0};
    std::uint64_t warm_begun_ = 0;
    std::int64_t counted_from_ = 0, deadline_ = 0;
    double cpu_from_ = 0;
    std::mutex mutex_;
    BenchReport report_;
};

}  // namespace

BenchReport run_threads(const BenchRun& run) { return ThreadsBench(run).run(); }

}  // namespace quorumlock::cli
