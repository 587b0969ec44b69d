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

template <class R>
concept Coroutine = requires {
    typename std::coroutine_traits<R>::promise_type;
};

/// Only members count. A search for a free operator could instantiate incomplete types.
template <class R>
concept HasAwait = (requires(R awaited) { awaited.await_ready(); }) ||
                   (requires(R awaited) { std::move(awaited).operator co_await(); });

/// A wait() that returns a number or a duration is only a getter.
template <class Waited, class R>
concept WaitResult = std::is_void_v<Waited> || std::is_enum_v<Waited> ||
    std::is_same_v<Waited, bool> || std::is_same_v<std::remove_cvref_t<Waited>, R>;

/// The futures of the standard library, Boost, folly, POCO and Qt, and threads.
template <class R>
concept FutureLike = (requires(R future) {
                         { future.wait() } -> WaitResult<R>;
                     }) ||
                     (requires(R future) {
                         { std::move(future).wait() } -> WaitResult<R>;
                     }) ||
                     (requires(R future) { future.valid(), future.wait(); }) ||
                     (requires(R future) { future.wait_for(Nanos{0}), future.valid(); }) ||
                     (requires(R future) { future.waitForFinished(); }) ||
                     (requires(R thread) { thread.joinable(), thread.join(); });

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
concept Pending = FutureLike<R> || Coroutine<R> ||(!OwnOperation<R> && HasAwait<R>);

/// Also looks into optionals and containers. `kDepth` ends that for a type that contains itself.
template <class R, int kDepth = 3>
constexpr bool is_unfinished() {
    if constexpr (kDepth == 0) {
        return false;
    } else if constexpr (OptionalLike<R> && !FutureLike<R>) {
        return is_unfinished<std::remove_cvref_t<decltype(std::declval<R&>().value())>,
                             kDepth - 1>();
    } else if constexpr (requires {
                             typename R::allocator_type;
                             typename R::value_type;
                         }) {
        return Pending<R> || is_unfinished<typename R::value_type, kDepth - 1>();
    } else {
        return Pending<R>;
    }
}

/// The result of a function whose work may continue, or may not have begun, when it has returned.
template <class R>
concept Unfinished = is_unfinished<R>();

}  // namespace quorumlock::detail
