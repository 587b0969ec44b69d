// The rule by which each call that runs a function under a lock warns of work that outlasts it.
#pragma once

#include <quorumlock/detail/standard.h>

#include <coroutine>
#include <type_traits>
#include <utility>

#include <quorumlock/operation.h>
#include <quorumlock/time.h>

#define QUORUMLOCK_UNFINISHED "the lock is released before the coroutine or future has finished"

namespace quorumlock::detail {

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

template <class R>
concept Coroutine = requires {
    typename std::coroutine_traits<R>::promise_type;
};

/// The futures of the standard library, Boost, folly, POCO and Qt, and threads.
template <class R>
concept FutureLike = (requires(R future) { std::move(future).wait(); }) ||
                     (requires(R future) { future.wait(); }) ||
                     (requires(R future) { future.wait_for(Nanos{0}), future.valid(); }) ||
                     (requires(R future) { future.waitForFinished(); }) ||
                     (requires(R thread) { thread.joinable(); });

/// Such as std::optional and folly::Expected. Some of these are coroutine types too.
template <class R>
concept OptionalLike = (requires(R optional) { static_cast<bool>(optional), optional.value(); }) &&
                       ((requires(R optional) { optional.has_value(); }) ||
                        (requires(R optional) { optional.hasValue(); }));

/// A call of the service needs no lock to finish, as in `return lock.extend(ttl);`.
template <class R>
concept OwnOperation = requires(R operation) {
    detail::handle_of(operation);
};

template <class R>
concept Pending = FutureLike<R> || Coroutine<R> ||(!OwnOperation<R> && Awaitable<R>);

template <class R>
constexpr bool is_unfinished() {
    if constexpr (OptionalLike<R> && !FutureLike<R>) {
        using Value = std::remove_cvref_t<decltype(std::declval<R&>().value())>;
        return is_unfinished<std::conditional_t<std::is_same_v<Value, R>, int, Value>>();
    } else {
        return Pending<R>;
    }
}

/// The result of a function whose work may continue, or may not have begun, when it has returned.
template <class R>
concept Unfinished = is_unfinished<R>();

}  // namespace quorumlock::detail
