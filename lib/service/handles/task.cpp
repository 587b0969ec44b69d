// The part of task.h that is not a template.
#include <quorumlock/task.h>

#include "lib/env/caller_guard.h"
#include "lib/env/driver.h"
#include "lib/env/signal.h"
#include "lib/env/user_call.h"

namespace quorumlock::detail {

/// The Tasks under one sync_wait() await each other, so only one of them can have a next step.
class TaskWaiter {
  public:
    struct Step {
        std::coroutine_handle<> task;  ///< Null: the outermost task has ended.
        OperationState* operation = nullptr;
    };

    /// Any thread.
    void post(Step step) noexcept {
        next_ = step;
        posted_.set();
    }

    /// Blocks until a task can continue, and returns it. Null: the outermost task has ended.
    std::coroutine_handle<> await_next() {
        if (posted_.is_set() && !next_.task) return nullptr;
        // The wait may depend on a callback, so a callback must not wait for this thread.
        const env::UserCall::NeedsCallbacks waiting;
        driver_.drive([this] { return posted_.is_set(); });
        posted_.wait();
        posted_.reset();
        // If the operation can never be done, the task finds it open, and gets an error.
        if (next_.operation != nullptr) (void)block(*next_.operation);
        return next_.task;
    }

  private:
    env::DriverSlot driver_;
    env::Signal posted_;
    Step next_;
};

void run_task(std::coroutine_handle<> task, TaskWaiter*& waiter) {
    // The task runs on this thread, and a coroutine catches the unwinding of a cancellation.
    const env::CancellationDeferred deferred;
    TaskWaiter this_thread;
    waiter = &this_thread;
    for (; task; task = this_thread.await_next()) task.resume();
    waiter = nullptr;
}

void resume_task(TaskWaiter& waiter, std::coroutine_handle<> task,
                 OperationState* operation) noexcept {
    waiter.post({task, operation});
}

void end_task(TaskWaiter& waiter) noexcept { waiter.post({}); }

}  // namespace quorumlock::detail
