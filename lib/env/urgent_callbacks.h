// Callbacks that must not wait for other callbacks: those that report a lost lock. Usually the
// callback thread runs them. If it is held up, spare threads do.
#pragma once

#include <atomic>
#include <condition_variable>
#include <memory>
#include <mutex>

#include "lib/env/task_queue.h"

namespace quorumlock::env {

/// Any thread. Spare threads keep this object alive, and know nothing of the service.
class UrgentCallbacks final : public Task, public std::enable_shared_from_this<UrgentCallbacks> {
  public:
    /// Returns true if the caller must queue this object for the callback thread.
    bool add(Task& task) noexcept;
    bool on_spare_thread() const noexcept;
    /// Waits until the spare threads have ended. Not on one of them.
    void wait() noexcept;

  private:
    using Lock = std::unique_lock<std::mutex>;

    void run() override;
    void run_all(Lock& lock);
    void start_spare() noexcept;
    void work_as_spare();

    std::mutex mutex_;  // guards all below; never held while a task runs
    std::condition_variable changed_;
    TaskQueue tasks_;
    std::atomic<int> spares_ = 0;
    bool announced_ = false;  // the callback thread will call run()
    bool watched_ = false;    // a spare thread watches the queue
};

}  // namespace quorumlock::env
