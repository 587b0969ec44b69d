// A small coroutine type, for programs that have none.
//
//   Task<int> count(LockService& locks) {
//       auto lock = co_await locks.acquire("orders", {.wait = 5s});
//       co_return lock ? count_orders() : 0;
//   }
//   int main() {
//       auto locks = LockService::open();
//       return sync_wait(count(locks.value()));
//   }
#pragma once

#include <quorumlock/detail/standard.h>

#include <coroutine>
#include <exception>
#include <optional>
#include <type_traits>
#include <utility>

#include <quorumlock/operation.h>
#include <quorumlock/result.h>

namespace quorumlock {

template <class T = void>
class Task;

namespace detail {

class TaskWaiter;  // the thread in sync_wait(); lib/service/handles/task.cpp

/// Sets `waiter`, and runs the task on this thread until it calls end_task().
void run_task(std::coroutine_handle<> task, TaskWaiter*& waiter);
/// The waiter blocks until the operation is done, if there is one, and resumes the task. Any
/// thread.
void resume_task(TaskWaiter& waiter, std::coroutine_handle<> task,
                 OperationState* operation) noexcept;
/// Any thread. The waiter may destroy the task before this returns.
void end_task(TaskWaiter& waiter) noexcept;

/// How a Task awaits an Operation. Without a waiter, it does so like any other coroutine.
template <class T>
struct OperationInTask {
    decltype(std::declval<Operation<T>&>().operator co_await()) usual;
    TaskWaiter* waiter;

    /// With a waiter it always suspends. That returns a task from another thread, and unwinds the
    /// stack, which grows with each nested Task in builds without tail calls.
    bool await_ready() const noexcept { return waiter == nullptr && usual.await_ready(); }
    void await_suspend(std::coroutine_handle<> task) {
        if (waiter == nullptr) return usual.await_suspend(task);
        resume_task(*waiter, task, usual.state);
    }
    Result<T> await_resume() {
        if (waiter == nullptr || usual.await_ready()) return usual.await_resume();
        drop(std::exchange(usual.state, nullptr));
        return would_deadlock_error();
    }
};

/// The common part of the promises of Task<T> and Task<void>.
class TaskPromiseBase {
  public:
    struct Final {
        bool await_ready() noexcept { return false; }
        template <class Promise>
        std::coroutine_handle<> await_suspend(std::coroutine_handle<Promise> ended) noexcept {
            if (ended.promise().waiting_) return ended.promise().waiting_;
            end_task(*ended.promise().waiter_);
            return std::noop_coroutine();
        }
        void await_resume() noexcept {}
    };
    std::suspend_always initial_suspend() noexcept { return {}; }
    Final final_suspend() noexcept { return {}; }
    void unhandled_exception() noexcept { exception_ = std::current_exception(); }

    // The waiter passes only from a Task to the Task that it awaits. Other coroutines on the same
    // thread, such as those of execute(), must continue while that thread blocks or has left.
    template <class T>
    Task<T>&& await_transform(Task<T>&& task) noexcept {
        if (task.handle_) task.handle_.promise().waiter_ = waiter_;
        return std::move(task);
    }
    template <class T>
    OperationInTask<T> await_transform(Operation<T>& operation) noexcept {
        return {operation.operator co_await(), waiter_};
    }
    template <class T>
    OperationInTask<T> await_transform(Operation<T>&& operation) noexcept {
        return await_transform(operation);
    }
    template <class Other>
    Other&& await_transform(Other&& other) noexcept {
        return std::forward<Other>(other);
    }

  protected:
    template <class T>
    friend class quorumlock::Task;
    std::coroutine_handle<> waiting_;  ///< Null for the argument of sync_wait().
    TaskWaiter* waiter_ = nullptr;     ///< Null unless it runs under sync_wait().
    std::exception_ptr exception_;
};

template <class T>
class TaskPromise final : public TaskPromiseBase {
  public:
    Task<T> get_return_object();
    template <class U = T>
    void return_value(U&& value) {
        value_.emplace(std::forward<U>(value));
    }
    std::optional<T> value_;
};

template <>
class TaskPromise<void> final : public TaskPromiseBase {
  public:
    Task<void> get_return_object();
    void return_void() noexcept {}
};

}  // namespace detail

/// A coroutine that starts when it is awaited, and returns a T or throws. T is an object type or
/// void. Await it once. It starts on the thread that awaits it. Destroying it ends it, wherever it
/// waits.
///
/// Under sync_wait(), it continues on the waiting thread after each `co_await` of an Operation, and
/// so do the Tasks that it awaits. If another kind of coroutine or execute() awaits it, it
/// continues on the service's callback thread, or on the same thread if the result was ready.
template <class T>
class [[nodiscard]] Task {
  public:
    using promise_type = detail::TaskPromise<T>;

    explicit Task(std::coroutine_handle<promise_type> handle) noexcept : handle_(handle) {}
    Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}
    Task& operator=(Task&& other) noexcept {
        std::swap(handle_, other.handle_);
        return *this;
    }
    ~Task() {
        if (handle_) handle_.destroy();
    }

    auto operator co_await() && noexcept {
        if (!handle_ || handle_.promise().waiting_) {
            detail::stop("a Task was awaited twice, or after it was moved to another object");
        }
        return Awaiter{handle_};
    }

  private:
    friend class detail::TaskPromiseBase;
    template <class U>
    friend U sync_wait(Task<U> task);

    T run_here() {
        Awaiter awaiter = std::move(*this).operator co_await();
        detail::run_task(handle_, handle_.promise().waiter_);
        return awaiter.await_resume();
    }

    struct Awaiter {
        std::coroutine_handle<promise_type> handle;
        bool await_ready() noexcept { return false; }
        std::coroutine_handle<> await_suspend(std::coroutine_handle<> waiting) noexcept {
            handle.promise().waiting_ = waiting;
            return handle;
        }
        T await_resume() {
            if (handle.promise().exception_) std::rethrow_exception(handle.promise().exception_);
            if constexpr (!std::is_void_v<T>) return *std::move(handle.promise().value_);
        }
    };

    std::coroutine_handle<promise_type> handle_;
};

namespace detail {

template <class T>
Task<T> TaskPromise<T>::get_return_object() {
    return Task<T>(std::coroutine_handle<TaskPromise>::from_promise(*this));
}

inline Task<void> TaskPromise<void>::get_return_object() {
    return Task<void>(std::coroutine_handle<TaskPromise>::from_promise(*this));
}

/// A coroutine that nobody awaits. It starts when this object is destroyed, so call it in a
/// statement of its own.
///
/// It must not start inside the call. As a call returns, gcc 15.2 and newer update a counter in the
/// frame without an atomic operation. If the coroutine ended on another thread at that moment, its
/// frame would leak or be freed twice.
class Unawaited {
  public:
    struct promise_type {
        Unawaited get_return_object() noexcept {
            return Unawaited(std::coroutine_handle<promise_type>::from_promise(*this));
        }
        std::suspend_always initial_suspend() noexcept { return {}; }
        std::suspend_never final_suspend() noexcept { return {}; }
        void return_void() noexcept {}
        void unhandled_exception() noexcept { std::terminate(); }
    };

    Unawaited(Unawaited&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}
    ~Unawaited() {
        if (handle_) handle_.resume();
    }

  private:
    explicit Unawaited(std::coroutine_handle<> handle) noexcept : handle_(handle) {}

    std::coroutine_handle<> handle_;
};

}  // namespace detail

/// Runs a task on this thread, from a function that is not a coroutine, such as main(). Returns
/// what the task returned, or throws what it threw. The task may block, and the tasks of several
/// threads run in parallel. If it awaits something other than an Operation or a Task, that decides
/// on which thread it continues until its next Operation.
///
/// It waits for each Operation as get() does. So in a test's virtual time, it lets that time pass.
/// On the service's callback thread or in your libuv loop, `co_await` returns `would_deadlock`.
template <class T>
T sync_wait(Task<T> task) {
    return task.run_here();
}

}  // namespace quorumlock
