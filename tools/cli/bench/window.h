// The time in which the contended benchmark counts, the same in every process. In every benchmark
// it is also used to end the run early.
#pragma once

#include <atomic>
#include <cstdint>

#include "tools/cli/bench/occupancy.h"

namespace quorumlock::cli {

/// It is in memory that the forked processes share, so everything in it is atomic. Any thread.
class BenchWindow {
  public:
    /// Creates it in shared memory; aborts if there is none. It opens when all `processes` have
    /// arrived. It is over after `cycles` in all, or, if that is 0, after `seconds`.
    static BenchWindow& make_shared(int processes, double seconds, std::uint64_t cycles);

    /// One process has warmed up, or never will. The last one opens the window.
    void arrive(std::int64_t now) noexcept;
    bool is_open(std::int64_t now) const noexcept { return from() <= now && now < until(); }
    /// No new cycle may start.
    bool is_over(std::int64_t now) const noexcept { return now >= until(); }
    /// Counts one more cycle. Returns false if others that ended at the same time have already
    /// completed the number of cycles.
    bool count(std::int64_t now) noexcept;
    /// Ends the run early: at a signal, if it gets no locks, or if a process is missing. A
    /// signal handler may call this.
    void end(std::int64_t now) noexcept;

    /// On bench_now()'s clock. The largest number means: not known yet.
    std::int64_t from() const noexcept { return from_.load(std::memory_order_acquire); }
    std::int64_t until() const noexcept { return until_.load(std::memory_order_acquire); }
    /// 0 if it was ended before it opened.
    double seconds() const noexcept;
    /// These sleep until the window opens, or is over.
    void wait_for_start() const;
    void wait_for_end() const;
    /// Sleeps until `when`, or until the window is over.
    void wait_until(std::int64_t when) const;

    /// Any process has got a lock.
    void granted(std::int64_t now) noexcept {
        // Most grants only read, so that fast threads don't compete for this memory.
        constexpr std::int64_t kPrecision = 1'000'000;
        if (now >= last_grant() + kPrecision) last_grant_.store(now, std::memory_order_relaxed);
    }
    /// 0 before the first grant.
    std::int64_t last_grant() const noexcept { return last_grant_.load(std::memory_order_relaxed); }

    Occupancy occupancy;
    std::atomic<int> start_error{0};       ///< The errno, if a thread or a process could not start.
    std::atomic<bool> wrong_usage{false};  ///< A process has reported an invalid option.
    std::atomic<bool> ended_for_memory{false};
    std::atomic<std::uint64_t> requested_holds{0};  ///< Locks of --hold, in all processes.

  private:
    BenchWindow(int processes, double seconds, std::uint64_t cycles);

    const std::int64_t length_;  ///< 0: it is over when `cycles_` are counted.
    const std::uint64_t cycles_;
    std::atomic<int> missing_;
    std::atomic<std::uint64_t> counted_{0};
    std::atomic<std::int64_t> from_, until_;
    std::atomic<std::int64_t> last_grant_{0};
};

}  // namespace quorumlock::cli
