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
    /// Sets several signals, and wakes their threads together when it is destroyed. A thread that
    /// is woken alone often takes the processor from the loop, which still has others to wake.
    /// Avoiding that gains 7 to 10 % with 32 threads.
    class Batch {
      public:
        Batch() = default;
        Batch(const Batch&) = delete;
        Batch& operator=(const Batch&) = delete;
        ~Batch();

        /// The waiter may destroy the signal as soon as it is set.
        void set(Signal& signal) noexcept;

      private:
        std::uint32_t slots_ = 0;  ///< One bit for each thread to wake.
    };

    bool is_set() const noexcept { return state_.load(std::memory_order_acquire) == kSet; }
    /// The waiter may destroy this as soon as it is set.
    void set() noexcept { Batch().set(*this); }
    /// Blocks until it is set. One thread at a time.
    void wait() noexcept;
    /// The same, but for at most `time`. Returns whether it is set.
    bool wait_for(std::chrono::nanoseconds time) noexcept;
    /// Resets it for the next use. Nobody may be waiting.
    void reset() noexcept { state_.store(kOpen, std::memory_order_relaxed); }

  private:
    /// kAwaited: a thread sleeps on state_. kInSlot + n: it sleeps in slot n of the shared word.
    enum : std::uint32_t { kOpen, kSet, kAwaited, kInSlot };

    void announce(std::uint32_t state) noexcept;

    std::atomic<std::uint32_t> state_{kOpen};
};

}  // namespace quorumlock::env
