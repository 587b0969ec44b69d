// The times in which this process did not run, for example because of a container's CPU limit. As
// in jHiccup, a thread sleeps again and again, and notes when it wakes up late.
#pragma once

#include <atomic>
#include <cstdint>
#include <ctime>
#include <deque>
#include <limits>
#include <mutex>
#include <thread>

#include "tools/cli/bench/record.h"
#include "tools/cli/bench/thresholds.h"

namespace quorumlock::cli {

/// A time that is not known yet.
inline constexpr std::int64_t kNeverYet = std::numeric_limits<std::int64_t>::max();

/// Reads no clock. Times are on bench_now()'s clock. Any thread.
class PauseLog {
  public:
    /// How long the thread sleeps. Each wake-up takes CPU time from what is measured.
    static constexpr std::int64_t kTick = kWorthSaying;

    /// The thread has woken up, and will sleep for kTick. Counting began at `began`, or kNeverYet.
    void tick(std::int64_t now, std::int64_t began);
    /// The thread has ended.
    void stop();
    /// For how long this process may have been paused between these times. It includes a pause from
    /// which the caller has woken up sooner than the thread.
    std::int64_t within(std::int64_t from, std::int64_t until) const;
    /// The part of that time which may have delayed a request that was sent at `from`, or a reply
    /// that was read at `until`. After any other pause, this process ran and still had no reply.
    std::int64_t at_ends(std::int64_t from, std::int64_t until) const;
    /// Puts the pauses between these times into the record. Call it once, after stop().
    void move_to(BenchRecord& record, std::int64_t began, std::int64_t ended);

  private:
    struct Pause {
        std::int64_t from = 0, until = 0;
    };
    template <class Visit>
    void visit_backwards(std::int64_t from, std::int64_t until, Visit visit) const;
    void count_oldest(std::int64_t began, std::int64_t ended);

    mutable std::mutex mutex_;
    std::int64_t due_ = kNeverYet;
    std::deque<Pause> recent_;
    Timeline older_;
    std::int64_t older_sum_ = 0;
};

/// The thread that feeds a PauseLog.
class PauseMeter {
  public:
    /// The arguments must outlive this. Throws std::system_error if the thread cannot start.
    PauseMeter(PauseLog& log, const std::atomic<std::int64_t>& began);

    /// The CPU time of this process in microseconds, without that of the thread.
    double cpu_us_of_others() const;

  private:
    std::jthread thread_;
    clockid_t cpu_clock_{};
};

}  // namespace quorumlock::cli
