// The timers of one loop: a binary heap of intrusive timers. Timers for the same time fire in the
// order in which they were armed. Used by the real Env and by the simulated one.
//
// A timer that is armed again for a later time keeps its place. It moves only when its old time
// comes. That is cheap, because most time limits are never reached.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "lib/env/env.h"

namespace quorumlock::env {

class TimerQueue {
  public:
    TimerQueue() = default;
    TimerQueue(const TimerQueue&) = delete;
    TimerQueue& operator=(const TimerQueue&) = delete;
    /// Disarms all timers. Not from within fire_due().
    ~TimerQueue();

    void arm(Timer& timer, Instant when);
    void disarm(Timer& timer) noexcept;
    /// Disarms the timer and takes it out of the queue.
    void remove(Timer& timer) noexcept;
    /// Disarms all timers.
    void clear() noexcept;
    bool empty() const noexcept { return armed_ == 0; }
    std::size_t size() const noexcept { return armed_; }
    /// The earliest time. The queue must not be empty. Not from within fire_due().
    Instant next() noexcept;
    /// No timer is due before this time. Costs nothing, but may be earlier than next().
    Instant not_before() const noexcept {
        return heap_.empty() ? Instant::max() : heap_.front().when;
    }
    /// Fires every timer that is due at `now`, earliest first. If a callback arms a timer for `now`
    /// or earlier, it counts as armed for `now` and waits for the next call. So no callback can
    /// hold up the loop.
    void fire_due(Instant now);

  private:
    /// With many locks the timers are cold memory, so the heap compares these copies. `when` is
    /// never later than the time that the timer is armed for, unless both have passed.
    struct Entry {
        Instant when;
        std::uint64_t order;
        Timer* timer;
        bool operator<(const Entry& other) const noexcept {
            return when != other.when ? when < other.when : order < other.order;
        }
    };

    bool first_is_right() noexcept;
    void place(std::size_t slot, const Entry& entry) noexcept;
    void sift_up(std::size_t slot) noexcept;
    void sift_down(std::size_t slot) noexcept;
    void insert(Timer& timer);

    std::vector<Entry> heap_;
    std::size_t armed_ = 0;
    std::uint64_t order_ = 0;
    Instant firing_at_ = Instant::min();  ///< The time of fire_due(), while that runs.
};

}  // namespace quorumlock::env
