// One-shot wake-up for a thread that waits for an operation. On Linux it is a futex: libstdc++ 12's
// semaphore can miss a wake-up, and a thread woken by a condition variable has to queue for its
// mutex.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>

namespace quorumlock::env {

class Signal {
  public:
    bool is_set() const noexcept { return state_.load(std::memory_order_acquire) == kSet; }
    /// The waiter may destroy this as soon as it is set.
    void set() noexcept;
    /// Blocks until it is set. One thread at a time.
    void wait() noexcept;
    /// The same, but for at most `time`. Returns whether it is set.
    bool wait_for(std::chrono::nanoseconds time) noexcept;
    /// Resets it for the next use. Nobody may be waiting.
    void reset() noexcept { state_.store(kOpen, std::memory_order_relaxed); }

  private:
    /// kAwaited: a thread sleeps on state_.
    enum : std::uint32_t { kOpen, kSet, kAwaited };

    void announce() noexcept;

    std::atomic<std::uint32_t> state_{kOpen};
};

}  // namespace quorumlock::env
