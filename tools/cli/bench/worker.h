// Runs one acquire+release cycle after another, by callbacks and without allocating.
#pragma once

#include <optional>
#include <utility>

#include "tools/cli/bench/plan.h"

namespace quorumlock::cli {

class CycleWorker {
  public:
    class Events {
      public:
        /// A cycle has ended, on the service's own thread. `well`: without an error. May start the
        /// next one.
        virtual void cycle_ended(CycleWorker& worker, bool well) = 0;

      protected:
        ~Events() = default;
    };

    CycleWorker(const BenchRun& run, Events& events, BenchNames names)
        : run_(run), events_(events), names_(std::move(names)) {}

    /// `is_counted` is stored in `counted` for the listener.
    void start(std::int64_t timed_from, bool is_counted) {
        times.started = timed_from;
        counted = is_counted;
        run_.acquire(names_.next()).then([this](Result<Lock> result) {
            acquired(std::move(result));
        });
    }

    CycleTimes times;  ///< The listener adds the end.
    bool counted = false;

  private:
    void acquired(Result<Lock> result) {
        if (!check_acquired(run_, result, times)) return events_.cycle_ended(*this, false);
        lock_.emplace(std::move(*result));
        check_leaving(run_, *lock_);
        lock_->release().then([this](Result<void> answer) { released(answer); });
    }
    void released(const Result<void>& answer) {
        lock_.reset();
        if (!answer) run_.fail(answer.error(), times);
        events_.cycle_ended(*this, answer.has_value());
    }

    const BenchRun& run_;
    Events& events_;
    BenchNames names_;
    std::optional<Lock> lock_;
};

}  // namespace quorumlock::cli
