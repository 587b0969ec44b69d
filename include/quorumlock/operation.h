// An operation that has already started. Take its result in one of four ways:
//
//   auto lock = locks.acquire("orders:42").get();                         // blocks
//   auto lock = co_await locks.acquire("orders:42");                      // suspends
//   locks.acquire("orders:42").then([](Result<Lock> lock) { ... });       // calls back
//   std::future<Result<Lock>> lock = locks.acquire("orders:42").as_future();
#pragma once

#include <quorumlock/detail/standard.h>

#include <coroutine>
#include <exception>
#include <future>
#include <memory>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

#include <quorumlock/detail/inline_function.h>
#include <quorumlock/detail/lazy_coroutine.h>
#include <quorumlock/result.h>

namespace quorumlock {

class Lock;
struct Inspection;
struct Run;
struct NodeInfo;
template <class T>
class Operation;

namespace detail {

class OperationState;  // pooled by the service; lib/service/handles/operation_state.h
using Continuation = InlineFunction<void(OperationState&), 64>;

bool is_done(const OperationState& state) noexcept;
/// Blocks until the operation is done. False if that could never happen (Errc::would_deadlock).
bool block(OperationState& state);
/// Runs `f` on the callback thread when the operation is done. Only once for each state.
void attach(OperationState& state, Continuation f);
/// Nobody wants the result any more. An acquire is cancelled and undone. A coroutine that waits for
/// it is not resumed.
void drop(OperationState* state) noexcept;
Error would_deadlock_error();
Error no_result_error();

/// Types of results that are stored without an allocation. All others are allocated.
template <class T>
inline constexpr bool kInPlace =
    std::is_void_v<T> || std::is_same_v<T, bool> || std::is_same_v<T, Lock> ||
    std::is_same_v<T, Inspection> || std::is_same_v<T, std::vector<NodeInfo>> ||
    std::is_same_v<T, std::optional<Run>>;
template <class T>
Result<T> take_in_place(OperationState& state);
template <class T>
void put_in_place(OperationState& state, Result<T> result);
Result<std::shared_ptr<void>> take_box(OperationState& state);
void put_box(OperationState& state, std::shared_ptr<void> box);

/// Moves the result out. The operation must be done.
template <class T>
Result<T> take(OperationState& state) {
    if constexpr (kInPlace<T>) {
        return take_in_place<T>(state);
    } else {
        const auto box = take_box(state);
        if (!box) return box.error();
        return std::move(*static_cast<Result<T>*>(box->get()));
    }
}
template <class T>
void put(OperationState& state, Result<T> result) {
    if constexpr (kInPlace<T>) {
        put_in_place<T>(state, std::move(result));
    } else {
        put_box(state, std::make_shared<Result<T>>(std::move(result)));
    }
}

/// Makes an operation that is done and belongs to no service. Call put() next.
OperationState* new_done_operation();
/// `f` converts the result to another type, on the thread that takes it.
void map(OperationState& state, Continuation f);
/// Access to the private member. Null if the result was taken.
template <class T>
OperationState*& handle_of(Operation<T>& operation) noexcept;

/// Throws the exception that a result carries, if it carries one. Only Execution does.
template <class T>
void rethrow_carried(const Result<T>& result) {
    if constexpr (requires { result->exception(); }) {
        if (result && result->exception()) std::rethrow_exception(result->exception());
    }
}

}  // namespace detail

/// The result has the type Result<T> and can be taken once. A second attempt, or one on an
/// Operation that was moved from, returns `invalid_argument`.
///
/// If you destroy an Operation without taking its result, an acquire is cancelled and undone. A
/// release or an extension continues.
///
/// An Operation can be moved, not copied. Use each one from one thread at a time. In a forked child
/// process, an operation of the parent returns `closed`, and callbacks that the parent has
/// attached are not called.
///
/// You may destroy a coroutine while it waits for an Operation. That drops the operation. Do it on
/// the thread that would resume the coroutine, or at a time when the operation cannot complete: a
/// coroutine must not be destroyed while it runs.
template <class T>
class QUORUMLOCK_WARN_IF_UNUSED Operation {
  public:
    /// Returns an operation that is done already, for test doubles. Its then() calls back at once,
    /// on the calling thread.
    static Operation ready(Result<T> result) {
        Operation operation(detail::new_done_operation());
        detail::put<T>(*operation.state_, std::move(result));
        return operation;
    }

    explicit Operation(detail::OperationState* state) noexcept : state_(state) {}
    Operation(Operation&& other) noexcept : state_(std::exchange(other.state_, nullptr)) {}
    Operation& operator=(Operation&& other) noexcept {
        if (this != &other) {
            detail::drop(state_);
            state_ = std::exchange(other.state_, nullptr);
        }
        return *this;
    }
    ~Operation() { detail::drop(state_); }

    /// Returns true if get() will not block. Also after the result was taken.
    bool done() const noexcept { return state_ == nullptr || detail::is_done(*state_); }

    /// Blocks until the operation is done and returns its result. On the service's callback thread
    /// it never blocks: it drops an operation that is not done, and returns `would_deadlock`.
    Result<T> get() {
        if (state_ == nullptr) return detail::no_result_error();
        if (!detail::block(*state_)) {
            detail::drop(std::exchange(state_, nullptr));
            return detail::would_deadlock_error();
        }
        Result<T> result = finish(std::exchange(state_, nullptr));
        detail::rethrow_carried(result);
        detail::expect_a_look(result, false);
        return result;
    }

    /// Calls f(Result<T>) when the operation is done: on the service's callback thread, one
    /// callback at a time, or in your libuv loop. If the service no longer exists, f is called at
    /// once on this thread. f must not throw (std::terminate). While f blocks, other callbacks
    /// wait, but locks are still renewed. Captures of up to 48 bytes need no allocation.
    ///
    /// What f returns is discarded. A lazy coroutine, such as a Task, would never start, so the
    /// compiler warns of it.
    ///
    /// Throws what copying or moving f throws, and std::bad_alloc. f is then not called.
    template <class F>
    void then(F&& f) {
        if (state_ == nullptr) *this = ready(detail::no_result_error());
        detail::Continuation call([fn = std::decay_t<F>(std::forward<F>(f))](
                                      detail::OperationState& done) mutable noexcept {
            Result<T> result = finish(&done);
            detail::expect_a_look(result, true);
            detail::warn_if_never_started<decltype(fn(std::move(result)))>();
            fn(std::move(result));
        });
        detail::attach(*std::exchange(state_, nullptr), std::move(call));
    }

    /// Returns the result as a std::future. Its get() blocks for ever on the callback thread.
    std::future<Result<T>> as_future() {
        std::promise<Result<T>> promise;
        auto future = promise.get_future();
        then([promise = std::move(promise)](Result<T> result) mutable {
            if constexpr (requires { result->exception(); }) {
                if (result && result->exception())
                    return promise.set_exception(result->exception());
                detail::expect_a_look(result, true);
            }
            promise.set_value(std::move(result));
        });
        return future;
    }

    /// Suspends the coroutine until the operation is done. If it is done already, the coroutine
    /// continues on this thread, perhaps while a callback runs. Otherwise it resumes where then()
    /// would call back. If your code needs its framework's thread, switch back to that executor.
    /// A Task under sync_wait() always continues on the thread that waits for it.
    auto operator co_await() noexcept { return Awaiter{std::exchange(state_, nullptr)}; }

  private:
    template <class U>
    friend detail::OperationState*& detail::handle_of(Operation<U>& operation) noexcept;

    struct Awaiter {
        detail::OperationState* state;
        explicit Awaiter(detail::OperationState* s) noexcept : state(s) {}
        Awaiter(Awaiter&& other) noexcept : state(std::exchange(other.state, nullptr)) {}
        ~Awaiter() { detail::drop(state); }
        bool await_ready() const noexcept { return state == nullptr || detail::is_done(*state); }
        void await_suspend(std::coroutine_handle<> waiting) {
            detail::attach(*state,
                           [waiting](detail::OperationState&) noexcept { waiting.resume(); });
        }
        Result<T> await_resume() {
            if (state == nullptr) return detail::no_result_error();
            Result<T> result = finish(std::exchange(state, nullptr));
            detail::rethrow_carried(result);
            detail::expect_a_look(result, true);
            return result;
        }
    };

    static Result<T> finish(detail::OperationState* state) {
        // Returns the state even if moving the result throws.
        [[maybe_unused]] const Operation taken(state);
        return detail::take<T>(*state);
    }

    detail::OperationState* state_;
};

template <class T>
detail::OperationState*& detail::handle_of(Operation<T>& operation) noexcept {
    return operation.state_;
}

namespace detail {

/// The same operation with the result of f, which is a function Result<To>(Result<From>). f runs on
/// the thread that takes the result, or not at all.
template <class To, class From, class F>
Operation<To> and_then(Operation<From>&& operation, F f) {
    OperationState*& state = handle_of(operation);
    map(*state,
        [f = std::move(f)](OperationState& done) mutable { put<To>(done, f(take<From>(done))); });
    return Operation<To>(std::exchange(state, nullptr));
}

}  // namespace detail

}  // namespace quorumlock
