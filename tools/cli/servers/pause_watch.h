// Measures for how long this process did not run, because it was stopped or got no CPU.
#pragma once

#include <atomic>
#include <chrono>
#include <future>
#include <system_error>
#include <thread>

#include <quorumlock/time.h>

namespace quorumlock::cli {

class PauseWatch {
  public:
    PauseWatch() {
        try {
            thread_ = std::async(std::launch::async, [this] { watch(); });
        } catch (const std::system_error&) {  // NOLINT(bugprone-empty-catch): it reports no pause.
        }
    }
    ~PauseWatch() { stop(); }

    /// Ends the measurement, and returns the sum of the pauses.
    Nanos stop() {
        stopped_ = true;
        if (thread_.valid()) thread_.wait();
        return paused_;
    }

  private:
    using Clock = std::chrono::steady_clock;
    static constexpr Nanos kTick = std::chrono::milliseconds(5);
    /// The scheduler of a busy machine causes shorter delays.
    static constexpr Nanos kShortestPause = std::chrono::milliseconds(50);

    void watch() {
        do {
            std::this_thread::sleep_for(kTick);
            const Nanos gap = Clock::now() - last_;
            last_ += gap;
            if (gap >= kShortestPause) paused_ += gap;
        } while (!stopped_);
    }

    Clock::time_point last_ = Clock::now();
    Nanos paused_{0};
    std::atomic<bool> stopped_ = false;
    std::future<void> thread_;
};

}  // namespace quorumlock::cli
