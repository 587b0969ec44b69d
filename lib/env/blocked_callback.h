// Notices that one callback keeps the others waiting. It counts regular looks instead of reading
// the clock, so a callback needs no timestamp, and a pause of the whole process does not count.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

namespace quorumlock::env {

class BlockedCallback {
  public:
    static constexpr std::chrono::milliseconds kLookEvery{250};
    static constexpr int kLooks = std::chrono::seconds(10) / kLookEvery;
    static constexpr std::string_view kWarning =
        "a callback, coroutine or observer has blocked the service's callback thread for 10 s, so "
        "other callbacks cannot run. On this thread, as_future().get() waits "
        "forever: use co_await or then() instead, and move slow work to a thread of your own";

    /// Only the thread that runs callbacks calls this, before each one. `has_more`: that thread
    /// has already taken further callbacks from the queue.
    void on_callback(bool has_more) noexcept {
        begun_.store(begun_.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
        has_more_.store(has_more, std::memory_order_relaxed);
    }

    /// Call it regularly, under a mutex, while a callback runs. Returns true at most once: when
    /// the warning is due.
    bool look(bool has_queued) noexcept {
        const std::uint32_t begun = begun_.load(std::memory_order_relaxed);
        if (std::exchange(seen_, begun) != begun) looks_ = 0;
        if (has_warned_ || !(has_queued || has_more_.load(std::memory_order_relaxed))) return false;
        has_warned_ = ++looks_ > kLooks;
        return has_warned_;
    }
    bool has_warned() const noexcept { return has_warned_; }

  private:
    std::atomic<std::uint32_t> begun_{0};
    std::atomic<bool> has_more_{false};
    std::uint32_t seen_ = 0;
    int looks_ = 0;  ///< How often others were seen waiting for the same callback.
    bool has_warned_ = false;
};

}  // namespace quorumlock::env
