#include "lib/env/timer_queue.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/base/inline.h"

namespace quorumlock::env {

namespace {
/// This bit in a timer's slot says that it is in held_back_. The other bits are its index there.
constexpr std::uint32_t kHeldBack = ~(~std::uint32_t{0} >> 1);
}  // namespace

Timer::~Timer() {
    if (queue_ != nullptr) queue_->remove(*this);
}

TimerQueue::~TimerQueue() {
    QL_CHECK(!firing_);
    clear();
}

void TimerQueue::clear() noexcept {
    const auto forget = [](Timer* timer) {
        timer->queue_ = nullptr;
        timer->armed_ = false;
    };
    for (const Entry& entry : heap_) forget(entry.timer);
    for (Timer* timer : held_back_) forget(timer);
    heap_.clear();
    held_back_.clear();
    armed_ = 0;
}

void TimerQueue::place(std::size_t slot, const Entry& entry) noexcept {
    heap_[slot] = entry;
    entry.timer->slot_ = static_cast<std::uint32_t>(slot);
}

void TimerQueue::sift_up(std::size_t slot) noexcept {
    const Entry entry = heap_[slot];
    while (slot != 0) {
        const std::size_t parent = (slot - 1) / 2;
        if (!(entry < heap_[parent])) break;
        place(slot, heap_[parent]);
        slot = parent;
    }
    place(slot, entry);
}

void TimerQueue::sift_down(std::size_t slot) noexcept {
    const Entry entry = heap_[slot];
    for (;;) {
        std::size_t child = 2 * slot + 1;
        if (child >= heap_.size()) break;
        if (child + 1 < heap_.size() && heap_[child + 1] < heap_[child]) ++child;
        if (!(heap_[child] < entry)) break;
        place(slot, heap_[child]);
        slot = child;
    }
    place(slot, entry);
}

void TimerQueue::push(Timer& timer) {
    heap_.push_back({timer.when_, timer.order_, &timer});
    timer.queue_ = this;
    sift_up(heap_.size() - 1);
}

void TimerQueue::arm(Timer& timer, Instant when) {
    const bool due = firing_ && when <= firing_at_;
    const bool stays = timer.queue_ == this && !due && (timer.slot_ & kHeldBack) == 0 &&
                       when >= heap_[timer.slot_].when;
    timer.when_ = when;
    timer.order_ = order_++;
    if (!stays) return insert(timer, due);
    if (!std::exchange(timer.armed_, true)) ++armed_;
}

QL_RARE void TimerQueue::insert(Timer& timer, bool due) {
    QL_CHECK(timer.queue_ == nullptr || timer.queue_ == this);
    if (timer.queue_ != nullptr) remove(timer);
    if (due) {
        // Reserve room in the heap now, so that end_firing() cannot fail.
        const std::size_t room = heap_.size() + held_back_.size() + 1;
        if (heap_.capacity() < room) heap_.reserve(2 * room);
        timer.slot_ = kHeldBack | static_cast<std::uint32_t>(held_back_.size());
        timer.queue_ = this;
        held_back_.push_back(&timer);
    } else {
        push(timer);
    }
    timer.armed_ = true;
    ++armed_;
}

void TimerQueue::disarm(Timer& timer) noexcept {
    if (!timer.armed_) return;
    QL_CHECK(timer.queue_ == this);
    if (!timer.frequent_ || (timer.slot_ & kHeldBack) != 0) return remove(timer);
    timer.armed_ = false;
    --armed_;
}

QL_RARE void TimerQueue::remove(Timer& timer) noexcept {
    if (std::exchange(timer.armed_, false)) --armed_;
    timer.queue_ = nullptr;
    if ((timer.slot_ & kHeldBack) != 0) {
        const std::uint32_t slot = timer.slot_ & ~kHeldBack;
        held_back_[slot] = held_back_.back();
        held_back_[slot]->slot_ = kHeldBack | slot;
        held_back_.pop_back();
        return;
    }
    const std::size_t slot = timer.slot_;
    const Entry last = heap_.back();
    heap_.pop_back();
    if (last.timer == &timer) return;
    place(slot, last);
    sift_up(slot);
    sift_down(last.timer->slot_);
}

/// Returns false if the first timer is disarmed or armed for later. It has then been removed or
/// moved.
bool TimerQueue::first_is_right() noexcept {
    Entry& first = heap_.front();
    Timer& timer = *first.timer;
    if (!timer.armed_) {
        remove(timer);
        return false;
    }
    if (first.order == timer.order_) return true;
    first.when = timer.when_;
    first.order = timer.order_;
    sift_down(0);
    return false;
}

Instant TimerQueue::next() noexcept {
    while (!first_is_right()) {
    }
    return heap_.front().when;
}

void TimerQueue::fire_due(Instant now) {
    QL_CHECK(!firing_);
    struct End {  // runs even if fire() throws
        TimerQueue& queue;
        ~End() { queue.end_firing(); }
    } const end{*this};
    firing_ = true;
    firing_at_ = now;
    while (!heap_.empty() && heap_.front().when <= now) {
        if (!first_is_right()) continue;
        Timer* const timer = heap_.front().timer;
        remove(*timer);
        timer->fire();
    }
}

void TimerQueue::end_firing() noexcept {
    firing_ = false;
    for (Timer* timer : held_back_) push(*timer);
    held_back_.clear();
}

}  // namespace quorumlock::env
