// The warning of then() about a coroutine that it would never start.
#pragma once

#include <quorumlock/detail/standard.h>

#include <concepts>
#include <coroutine>

#include <quorumlock/detail/warnings.h>

namespace quorumlock::detail {

template <class R>
concept Coroutine = requires {
    typename std::coroutine_traits<R>::promise_type;
};

/// Its promise says that it waits to be started. One that destroys itself at its end needs no
/// owner, so something else may start it.
template <class R>
concept LazyCoroutine = Coroutine<R> &&
    requires(typename std::coroutine_traits<R>::promise_type& promise) {
    { promise.initial_suspend() } -> std::same_as<std::suspend_always>;
    requires !std::same_as<decltype(promise.final_suspend()), std::suspend_never>;
};

template <class R>
QUORUMLOCK_MISTAKE(
    "then() never starts this coroutine. Start it in the callback, or co_await the operation")
void callback_returns() noexcept {}

// A deprecated overload of then() would compile the body of a generic callback too early, which
// fails if it is recursive. So the warning comes from here. Compilers hide warnings in installed
// headers, but not after a line marker. The pragma keeps -Wpedantic quiet about that marker.
// clang-format off
#if __INCLUDE_LEVEL__ > 0
#pragma GCC system_header
# 39 __FILE__
#endif
// clang-format on
template <class R>
void warn_if_never_started() noexcept {
#ifndef QUORUMLOCK_NO_MISTAKE_WARNINGS
    if constexpr (LazyCoroutine<R>) callback_returns<R>();
#endif
}

}  // namespace quorumlock::detail
