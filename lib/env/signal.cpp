#include "lib/env/signal.h"

#include <bit>
#include <ctime>

#include "lib/env/os/os.h"

namespace quorumlock::env {

namespace {

/// Up to 32 threads of a process sleep on this word, each in its own slot, so one system call wakes
/// any of them. Further threads sleep on their signals. The word changes before each wake-up.
std::atomic<std::uint32_t> shared_word{0};
/// In a forked child, the slots of the parent's threads stay taken. That only costs speed.
std::atomic<std::uint32_t> free_slots{~std::uint32_t{0}};

/// Returns -1 if none is free.
int take_slot() noexcept {
    std::uint32_t free = free_slots.load();
    while (free != 0) {
        if (free_slots.compare_exchange_weak(free, free & (free - 1)))
            return std::countr_zero(free);
    }
    return -1;
}

}  // namespace

void Signal::Batch::set(Signal& signal) noexcept {
    auto* const word = &signal.state_;
    const std::uint32_t before = word->exchange(kSet);
    if (before == kAwaited) os::wake(word);
    if (before >= kInSlot) slots_ |= std::uint32_t{1} << (before - kInSlot);
}

Signal::Batch::~Batch() {
    if (slots_ == 0) return;
    ++shared_word;
    os::wake_slots(&shared_word, slots_);
}

/// Records where the waiter is going to sleep, unless the signal is set.
void Signal::announce(std::uint32_t state) noexcept {
    std::uint32_t seen = state_.load();
    if (seen != kSet) state_.compare_exchange_strong(seen, state);
}

void Signal::wait() noexcept {
    const int slot = take_slot();
    if (slot < 0) {
        announce(kAwaited);
        while (!is_set()) os::sleep_while(state_, kAwaited, nullptr);
        return;
    }
    announce(kInSlot + static_cast<std::uint32_t>(slot));
    // The word is read before the state, so a wake-up between the two ends the sleep at once.
    for (std::uint32_t seen = shared_word; !is_set(); seen = shared_word) {
        os::sleep_in_slot(shared_word, seen, slot);
    }
    free_slots |= std::uint32_t{1} << slot;
}

bool Signal::wait_for(std::chrono::nanoseconds time) noexcept {
    const auto end = std::chrono::steady_clock::now() + time;
    announce(kAwaited);
    while (!is_set()) {
        const std::chrono::nanoseconds left = end - std::chrono::steady_clock::now();
        if (left.count() <= 0) return false;
        const timespec limit{left.count() / 1'000'000'000, left.count() % 1'000'000'000};
        os::sleep_while(state_, kAwaited, &limit);
    }
    return true;
}

}  // namespace quorumlock::env
