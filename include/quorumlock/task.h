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

#include <chrono>
#include <coroutine>
#include <exception>
#include <functional>
#include <future>
#include <optional>
#include <type_traits>
#include <utility>

#include <quorumlock/result.h>

namespace quorumlock {

template <class T = void>
class Task;

namespace detail {

/// The common part of the promises of Task<T> and Task<void>.
class TaskPromiseBase {
  public:
    struct Final {
        bool await_ready() noexcept { return false; }
        template <class Promise>
        std::coroutine_handle<> await_suspend(std::coroutine_handle<Promise> ended) noexcept {
            return ended.promise().waiting_;
        }
        void await_resume() noexcept {}
    };
    std::suspend_always initial_suspend() noexcept { return {}; }
    Final final_suspend() noexcept { return {}; }
    void unhandled_exception() noexcept { exception_ = std::current_exception(); }

  protected:
    template <class T>
    friend class quorumlock::Task;
    std::coroutine_handle<> waiting_;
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
/// void. Await it once. It starts on the thread that awaits it. After `co_await` of an Operation it
/// continues on the service's callback thread, or on the same thread if the result was ready.
/// Destroying it ends it, wherever it waits.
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

/// Calls start(). If that awaits a service in virtual time, lets this time pass until done().
/// Otherwise calls wait().
void start_and_drive(const std::function<void()>& start, const std::function<bool()>& done,
                     const std::function<void()>& wait);

template <class T>
Unawaited run_task(Task<T>& task, std::promise<T> done) {
#ifdef __cpp_exceptions
    try {
#endif
        if constexpr (std::is_void_v<T>) {
            co_await std::move(task);
            done.set_value();
        } else {
            done.set_value(co_await std::move(task));
        }
#ifdef __cpp_exceptions
    } catch (...) {
        done.set_exception(std::current_exception());
    }
#endif
}

}  // namespace detail

/// Runs a task from a function that is not a coroutine, such as main(). Blocks until the task has
/// ended, and returns what it returned or throws what it threw. Don't call it on the service's
/// callback thread or in your libuv loop: the task could never continue. In a test's virtual time,
/// it lets that time pass.
template <class T>
T sync_wait(Task<T> task) {
    std::promise<T> done;
    std::future<T> result = done.get_future();
    detail::start_and_drive(
        [&] { detail::run_task(task, std::move(done)); },
        [&] { return result.wait_for(std::chrono::seconds(0)) == std::future_status::ready; },
        [&] { result.wait(); });
    return result.get();
}

}  // namespace quorumlock
