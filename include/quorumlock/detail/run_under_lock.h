// How execute() and execute_async() run a function while they hold a lock.
#pragma once

#include <quorumlock/detail/standard.h>

#include <coroutine>
#include <exception>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include <quorumlock/detail/open_operation.h>
#include <quorumlock/detail/unfinished.h>
#include <quorumlock/execution.h>
#include <quorumlock/lock.h>
#include <quorumlock/operation.h>
#include <quorumlock/task.h>

namespace quorumlock::detail {

/// What is held while f runs. The destructor releases it in the background.
class RunHold {
  public:
    virtual ~RunHold() = default;
    /// Is stopped when the lock is lost. May be a token that is never stopped.
    virtual std::stop_token lost() const = 0;
    /// Not null if the hold was acquired for a function that takes the lock.
    virtual Lock* lock() const { return nullptr; }
    /// Releases the lock. True if it was held until then. Call it once.
    virtual Operation<bool> end() = 0;
};
/// Null if the lock was not acquired.
using RunHoldPtr = std::unique_ptr<RunHold>;

// ---- what f may be ----

template <class A>
decltype(auto) awaiter_of(A&& awaited) {
    if constexpr (requires { std::forward<A>(awaited).operator co_await(); }) {
        return std::forward<A>(awaited).operator co_await();
    } else if constexpr (requires { operator co_await(std::forward<A>(awaited)); }) {
        return operator co_await(std::forward<A>(awaited));
    } else {
        return std::forward<A>(awaited);
    }
}
template <class A>
concept Awaitable = requires(A&& awaited) {
    awaiter_of(std::forward<A>(awaited)).await_ready();
    awaiter_of(std::forward<A>(awaited)).await_resume();
};

template <class F>
concept TakesLock = !std::is_invocable_v<F&> && !std::is_invocable_v<F&, std::stop_token>;

/// f(), f(lost) or f(lock).
template <class F>
decltype(auto) call(F& f, const RunHold& hold) {
    if constexpr (std::is_invocable_v<F&>) {
        return f();
    } else if constexpr (TakesLock<F>) {
        static_assert(std::is_invocable_v<F&, Lock&>,
                      "execute() calls f(), f(std::stop_token lost) or f(Lock& lock)");
        return f(*hold.lock());
    } else {
        return f(hold.lost());
    }
}
template <class F>
using Called = decltype(call(std::declval<F&>(), std::declval<const RunHold&>()));

/// What execute() awaits. Some optionals can be awaited only in a coroutine of their own kind, as a
/// way to return early. Such a one is a plain value here.
template <class A>
concept Awaited = Awaitable<A> &&
    (!OptionalLike<A> ||
     requires(A && awaited, std::coroutine_handle<Unawaited::promise_type> ours) {
         awaiter_of(std::forward<A>(awaited)).await_suspend(ours);
     });

template <class C>
struct ValueOf {
    using type = std::remove_cvref_t<C>;
};
template <Awaited C>
struct ValueOf<C> {
    using type = std::remove_cvref_t<decltype(awaiter_of(std::declval<C>()).await_resume())>;
};
/// The T of f's Execution<T>.
template <class F>
using ValueUnderLock = typename ValueOf<Called<std::decay_t<F>>>::type;

// ---- running it ----

struct ExecutionAccess {
    /// The result if `hold` is an error or null, so that f does not run.
    template <class T>
    static Result<Execution<T>> skipped(std::string_view resource, Result<RunHoldPtr> hold) {
        if (hold) {
            Execution<T> execution;
            execution.skipped_ = SkipNotice(resource, Errc::contended);
            return execution;
        }
        const Errc why = hold.error().code();
        Result<Execution<T>> failed(std::move(hold).error());
        if (why != Errc::cancelled) failed.unread_ = SkipNotice(resource, why);
        return failed;
    }
    template <class T, class F>
    static void run(Execution<T>& execution, F& f, const RunHold& hold) {
        execution.ran_ = true;
        if constexpr (std::is_void_v<T>) {
            call(f, hold);
            execution.value_.emplace();
        } else {
            execution.value_.emplace(call(f, hold));
        }
    }
    template <class T>
    static std::optional<typename Execution<T>::value_type>& begin(Execution<T>& execution) {
        execution.ran_ = true;
        return execution.value_;
    }
    template <class T>
    static void threw(Execution<T>& execution) {
        execution.exception_ = std::current_exception();
    }
    template <class T>
    static void ended(Execution<T>& execution, const Result<bool>& held) {
        execution.held_ = held.has_value() && *held;
    }
};

/// Resumes on the callback thread even if the operation is done already. So f always runs there,
/// and what it captured and returned is destroyed there.
template <class T>
struct OnServiceThread {
    OperationState* state;
    explicit OnServiceThread(Operation<T>&& operation)
        : state(std::exchange(handle_of(operation), nullptr)) {}
    bool await_ready() const noexcept { return false; }
    void await_suspend(std::coroutine_handle<> waiting) {
        attach(*state, [waiting](OperationState&) noexcept { waiting.resume(); });
    }
    Result<T> await_resume() {
        Result<T> result = take<T>(*state);
        drop(state);
        return result;
    }
};

template <class T, class F>
Unawaited run_async(std::string resource, Operation<RunHoldPtr> asked, std::optional<F> f,
                    OpenOperation<Execution<T>> answer) {
    // NOLINTNEXTLINE(bugprone-use-after-move): the check takes a suspension for a loop.
    Result<RunHoldPtr> hold = co_await OnServiceThread<RunHoldPtr>(std::move(asked));
    if (!hold || *hold == nullptr) {
        f.reset();
        answer.complete(ExecutionAccess::skipped<T>(resource, std::move(hold)));
        co_return;
    }
    Execution<T> execution;
#ifdef __cpp_exceptions
    try {
#endif
        if constexpr (!Awaited<Called<F>>) {
            ExecutionAccess::run(execution, *f, **hold);
        } else if constexpr (std::is_void_v<T>) {
            auto& value = ExecutionAccess::begin(execution);
            co_await call(*f, **hold);
            value.emplace();
        } else {
            auto& value = ExecutionAccess::begin(execution);
            value.emplace(co_await call(*f, **hold));
        }
#ifdef __cpp_exceptions
    } catch (...) {
        ExecutionAccess::threw(execution);
    }
#endif
    const Result<bool> held = co_await OnServiceThread<bool>((*hold)->end());
    ExecutionAccess::ended(execution, held);
    hold->reset();
    f.reset();  // what it captured is destroyed before the caller hears of the end
    answer.complete(std::move(execution));
}

/// Runs f on the callback thread when `asked` is done.
template <class F>
auto run_later(std::string_view resource, Operation<RunHoldPtr> asked, F&& f) {
    using Value = ValueUnderLock<F>;
    std::optional<std::decay_t<F>> kept(std::forward<F>(f));
    OpenOperation<Execution<Value>> answer(asked);
    auto handle = answer.handle();
    run_async<Value, std::decay_t<F>>(std::string(resource), std::move(asked), std::move(kept),
                                      std::move(answer));
    return handle;
}

}  // namespace quorumlock::detail
