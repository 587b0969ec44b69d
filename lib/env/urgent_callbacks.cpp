#include "lib/env/urgent_callbacks.h"

#include <chrono>
#include <exception>
#include <utility>

#include "lib/env/system.h"

namespace quorumlock::env {

namespace {

/// How long tasks may wait before one more thread takes part.
constexpr auto kLongestDelay = std::chrono::milliseconds(2);

thread_local const UrgentCallbacks* spare_of = nullptr;

}  // namespace

bool UrgentCallbacks::add(Task& task) noexcept {
    const Lock lock(mutex_);
    tasks_.push(task);
    if (!watched_) start_spare();
    return !std::exchange(announced_, true);
}

void UrgentCallbacks::run() {
    Lock lock(mutex_);
    announced_ = false;
    run_all(lock);
}

/// Takes one task at a time, so that other threads can take the rest if it blocks.
void UrgentCallbacks::run_all(Lock& lock) {
    while (Task* const task = tasks_.pop()) {
        lock.unlock();
        task->run();
        lock.lock();
    }
    changed_.notify_all();
}

void UrgentCallbacks::start_spare() noexcept {
    try {
        start_thread("ql-loss", [self = shared_from_this()] { self->work_as_spare(); }).detach();
        ++spares_;
        watched_ = true;
    } catch (const std::exception&) {
        watched_ = false;  // No thread or no memory is left. The callback thread still comes.
    }
}

void UrgentCallbacks::work_as_spare() {
    spare_of = this;
    Lock lock(mutex_);
    watched_ = !changed_.wait_for(lock, kLongestDelay, [this] { return tasks_.empty(); });
    if (watched_) {
        start_spare();  // The next task may block this thread too.
        run_all(lock);
    }
    --spares_;
    changed_.notify_all();
}

/// Looks at the count first: in a library that was loaded later, a thread's first use of a
/// thread_local allocates.
bool UrgentCallbacks::on_spare_thread() const noexcept { return spares_ > 0 && spare_of == this; }

void UrgentCallbacks::wait() noexcept {
    Lock lock(mutex_);
    changed_.wait(lock, [this] { return spares_ == 0; });
}

}  // namespace quorumlock::env
