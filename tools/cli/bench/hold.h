// Holds locks while the benchmark runs, and measures what each of them costs.
#pragma once

#include <cstdint>
#include <vector>

#include "tools/cli/bench/plan.h"

namespace quorumlock::cli {

/// How long to sleep before the next look at a batch that has taken `waited` so far.
Nanos batch_poll_interval(Nanos waited);

class HeldLocks {
  public:
    /// How many requests are in flight at a time.
    static constexpr std::uint64_t kBatch = 256;

    /// `taken` counts the locks while they are acquired. It may be null.
    HeldLocks(LockService& service, const BenchPlan& plan, BenchWindow& window,
              std::atomic<std::uint64_t>* taken = nullptr)
        : service_(service), plan_(plan), window_(window), taken_(taken) {}

    /// Acquires plan.hold locks, a few hundred at a time. Stops at the first error, or with
    /// `cancelled` at the end of the window.
    Result<void> take();
    /// The same, after a first batch that is released again. So bytes_each() does not include what
    /// is allocated only once.
    Result<void> take_warm();
    /// How many have ended by themselves.
    std::uint64_t lost() const;
    /// Counts locks that are no longer held as errors, then releases all.
    void give_back(BenchErrors& errors);
    std::uint64_t count() const { return locks_.size(); }
    /// How much this process's resident memory grew for each lock; set by take_warm().
    double bytes_each() const { return bytes_each_; }

  private:
    Result<void> take_batch(std::uint64_t first, std::uint64_t count);

    LockService& service_;
    const BenchPlan& plan_;
    BenchWindow& window_;
    std::atomic<std::uint64_t>* const taken_;
    std::vector<Lock> locks_;
    std::uint64_t requested_ = 0;  ///< A lock that is requested twice counts once.
    double bytes_each_ = 0;
};

}  // namespace quorumlock::cli
