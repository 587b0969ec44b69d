// How LockService::once() and with_lock() call a function, and how once() reads the result.
#pragma once

#include <concepts>
#include <exception>
#include <functional>
#include <optional>
#include <system_error>
#include <type_traits>
#include <utility>

#include <quorumlock/lock.h>

namespace quorumlock::detail {

template <class F>
using ValueWithLock = std::decay_t<std::invoke_result_t<F, Lock&>>;

template <class F>
concept JobFunction = std::invocable<F> || std::invocable<F, Lock&>;

template <JobFunction F>
decltype(auto) call_job(F&& f, [[maybe_unused]] Lock& lock) {
    if constexpr (std::invocable<F>) {
        return std::invoke(std::forward<F>(f));
    } else {
        return std::invoke(std::forward<F>(f), lock);
    }
}
template <class F>
using JobValue = std::remove_cvref_t<decltype(call_job(std::declval<F>(), std::declval<Lock&>()))>;

/// A type that converts to true if there is an error, such as std::error_code or that of Boost.
template <class R>
concept ErrorValue = std::is_error_code_enum_v<R> || std::is_error_condition_enum_v<R> ||
    std::same_as<R, std::exception_ptr> || std::same_as<R, std::optional<Error>> ||
    (requires(const R& error) {
        error.category();
        error.value();
    });

/// It may be an exit code, where 0 is success, or a count, where 0 is not.
template <class R>
concept AmbiguousValue = (std::integral<R> || std::is_enum_v<R>)&&!std::same_as<R, bool> &&
                         !ErrorValue<R>;

/// Calls the job. Returns true if it has succeeded.
template <JobFunction F>
bool job_succeeds(F&& f, Lock& lock) {
    if constexpr (std::is_void_v<JobValue<F>>) {
        call_job(std::forward<F>(f), lock);
        return true;
    } else {
        return static_cast<bool>(call_job(std::forward<F>(f), lock)) != ErrorValue<JobValue<F>>;
    }
}

}  // namespace quorumlock::detail
