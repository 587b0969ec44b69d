// Decides where a process is preempted. It draws once for each event of the loop and for each
// write, and never for a clock read. So one more read in the library shifts no later random choice.
#pragma once

#include <cstdint>
#include <utility>

#include "tests/sim/world/clock.h"
#include "tests/sim/world/random.h"

namespace quorumlock::sim {

class Preemption {
  public:
    enum class Point : std::uint8_t {
        before_event_time,  ///< Before event_now() reads the clock.
        after_event_time,
        before_other_read,
    };

    Preemption(Random luck, Time longest) : luck_(luck), longest_(longest) {}

    /// Returns the length of a pause, which is usually zero.
    Time draw(std::uint64_t one_in) noexcept {
        return longest_ > 0 && luck_.chance(1, one_in) ? luck_.scaled(1, longest_) : 0;
    }

    void begin_event() noexcept {
        pause_ = draw(30);
        if (pause_ == 0) return;
        point_ = luck_.pick(std::array{Point::before_event_time, Point::after_event_time,
                                       Point::after_event_time, Point::before_other_read});
        // A pause before the first of the other reads is the same as one after the event's time.
        passes_ = point_ == Point::before_other_read ? luck_.scaled(1, 4) : 0;
    }
    /// Returns the event's pause if it belongs here.
    Time at(Point point) noexcept {
        return pause_ > 0 && point == point_ && passes_-- == 0 ? end_event() : 0;
    }
    /// Returns the event's pause if the event has not reached its point.
    Time end_event() noexcept { return std::exchange(pause_, 0); }

  private:
    Random luck_;
    const Time longest_;
    Time pause_ = 0;
    Point point_ = Point::before_event_time;
    std::int64_t passes_ = 0;
};

}  // namespace quorumlock::sim
