#include "lib/env/loop_runner.h"

#include <utility>

#include "lib/base/check.h"
#include "lib/env/caller_guard.h"
#include "lib/env/guest_runner.h"
#include "lib/env/thread_runner.h"

namespace quorumlock::env {

Result<std::unique_ptr<LoopRunner>> LoopRunner::create(uv_loop_s* callers_loop) {
    std::unique_ptr<LoopRunner> runner;
    if (callers_loop != nullptr) {
        runner = std::make_unique<GuestRunner>();
    } else {
        runner = std::make_unique<ThreadRunner>();
    }
    auto env = UvEnv::create(callers_loop, *runner);
    if (!env) return std::move(env).error();
    runner->env_ = std::move(*env);
    if (auto error = runner->make_threads()) return *std::move(error);
    return runner;
}

void LoopRunner::discard(std::unique_ptr<Runner> runner) {
    auto* const self = static_cast<LoopRunner*>(runner.get());
    if (!self->in_callers_loop()) return;
    (void)runner.release();
    self->env_->close_handles([self] { delete self; });
}

void LoopRunner::start(std::function<void()> out_of_memory) {
    const Lock lock(mutex_);
    out_of_memory_ = std::move(out_of_memory);
}

bool LoopRunner::on_callback_thread() const noexcept {
    const auto self = std::this_thread::get_id();
    return in_callbacks_.load(std::memory_order_relaxed) == self ||
           on_loop_.load(std::memory_order_relaxed) == self;
}

void LoopRunner::run_in_loop(Task& task) {
    Lock lock(mutex_);
    if (!ended_) return queue(task, inbox_, lock);
    inbox_.push(task);
    lock.unlock();
    drain();
}

void LoopRunner::run_later(Task& task) {
    Lock lock(mutex_);
    QL_CHECK(!ended_);
    queue(task, later_, lock);
}

void LoopRunner::call_back(Task& task) {
    Lock lock(mutex_);
    if (!callbacks_ended_) return queue(task, callbacks_, lock);
    callbacks_.push(task);
    lock.unlock();
    drain();
}

/// Unlocks `lock`.
void LoopRunner::queue(Task& task, TaskQueue& where, Lock& lock) {
    where.push(task);
    on_queued(lock);
}

void LoopRunner::run_tasks(Lock& lock) {
    if (env_->out_of_memory() && out_of_memory_) {
        const auto end = std::exchange(out_of_memory_, nullptr);
        lock.unlock();
        end();
        lock.lock();
    }
    while (!inbox_.empty()) run_all(inbox_, lock);
    // Once per turn: what these tasks queue again waits for the next turn.
    if (!later_.empty()) run_all(later_, lock);
}

/// Runs the tasks that are queued now, in order, with the mutex unlocked.
void LoopRunner::run_all(TaskQueue& queue, Lock& lock) {
    TaskQueue batch;
    queue.move_to(batch);
    lock.unlock();
    env_->new_event();  // A wait must not count from a reading of the clock that precedes its call.
    while (Task* task = batch.pop()) env_->guarded([&] { task->run(); });
    lock.lock();
}

void LoopRunner::woke() {
    const Lock lock(mutex_);
    polling_ = false;
}

void LoopRunner::run_callback_batch(Lock& lock) {
    in_callbacks_.store(std::this_thread::get_id(), std::memory_order_relaxed);
    TaskQueue batch;
    callbacks_.move_to(batch);
    lock.unlock();
    while (Task* const task = batch.pop()) {
        blocked_.on_callback(/*has_more=*/!batch.empty());
        task->run();
    }
    lock.lock();
    in_callbacks_.store({}, std::memory_order_relaxed);
}

void LoopRunner::drain() {
    const CancellationDeferred deferred;
    std::shared_ptr<void> owner;
    Lock lock(mutex_);
    if (draining_) return;
    owner = owner_.lock();
    draining_ = true;
    // Makes wait() return false in these tasks: only this thread could do what they would wait for.
    on_loop_ = std::this_thread::get_id();
    while (has_work() || (callbacks_ended_ && !callbacks_.empty())) {
        while (!inbox_.empty()) run_all(inbox_, lock);
        run_all(later_, lock);
        if (callbacks_ended_) run_callbacks(lock);
    }
    on_loop_ = std::thread::id{};
    draining_ = false;
    lock.unlock();
    // Destroying `owner` may destroy this runner, so use no member from here on.
}

void LoopRunner::end_in_callers_loop(std::weak_ptr<void> owner) {
    {
        const Lock lock(mutex_);
        ended_ = callbacks_ended_ = true;
        owner_ = std::move(owner);
    }
    drain();
}

}  // namespace quorumlock::env
