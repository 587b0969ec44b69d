// The rule by which each call that runs a function under a lock warns of work that outlasts it.
// Asking for a member of a template that returns `auto` compiles its body, which may be invalid.
// So the rule asks for a common name, such as valid() or value(), only after a rare one.
// Each name needs a requirement of its own, because gcc compiles both sides of a comma.
#pragma once

#include <quorumlock/detail/standard.h>

#include <memory>
#include <optional>
#include <type_traits>
#include <utility>

#include <quorumlock/detail/lazy_coroutine.h>
#include <quorumlock/operation.h>
#include <quorumlock/time.h>

#define QUORUMLOCK_UNFINISHED "the lock is released before the coroutine or future has finished"

namespace quorumlock::detail {

/// Only members count. A search for a free operator could instantiate incomplete types.
template <class R>
concept HasAwait = (requires(R awaited) { awaited.await_ready(); }) ||
                   (requires(R awaited) { std::move(awaited).operator co_await(); });

/// A protobuf message with a field of that name.
template <class R>
concept HasWaitField = requires(R message) {
    message.clear_wait();
};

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
                     (requires(R future) {
                         future.wait();
                         future.valid();
                     }) ||
                     (requires(R future) {
                         future.wait_for(Nanos{0});
                         future.valid();
                     }) ||
                     (requires(R thread) {
                         thread.joinable();
                         thread.join();
                     }) ||
                     (requires(R future) { future.waitForFinished(); });

/// Some coroutine types are finished values, such as folly::Optional and folly::Expected.
template <class R>
concept OptionalLike = ((requires(R optional) { optional.has_value(); }) ||
                        (requires(R optional) { optional.hasValue(); })) &&
                       (requires(R optional) {
                           static_cast<bool>(optional);
                           optional.value();
                       });

/// A call of the service needs no lock to finish, as in `return lock.extend(ttl);`.
template <class R>
concept OwnOperation = requires(R operation) {
    detail::handle_of(operation);
};

template <class R>
concept CoroutineLike = Coroutine<R> ||(!OwnOperation<R> && HasAwait<R>);

/// What a standard optional or sequence holds. The value_type of another class may be incomplete.
template <class R>
struct Content : std::type_identity<void> {};
template <class T>
struct Content<std::optional<T>> : std::type_identity<T> {};
template <template <class, class> class Sequence, class T>
struct Content<Sequence<T, std::allocator<T>>> : std::type_identity<T> {};

/// `kDepth` ends the search in a type that contains itself.
template <class R, int kDepth = 3>
constexpr bool is_unfinished() {
    if constexpr (kDepth == 0 || HasWaitField<R>) {
        return false;
    } else if constexpr (FutureLike<R>) {
        return true;
    } else if constexpr (CoroutineLike<R>) {
        if constexpr (OptionalLike<R>) {
            return is_unfinished<std::remove_cvref_t<decltype(std::declval<R&>().value())>,
                                 kDepth - 1>();
        }
        return true;
    } else if constexpr (requires {
                             typename R::error_type;
                             typename R::value_type;
                         }) {
        return is_unfinished<typename R::value_type, kDepth - 1>();
    } else {
        return is_unfinished<typename Content<R>::type, kDepth - 1>();
    }
}

/// The result of a function whose work may continue, or may not have begun, when it has returned.
template <class R>
#ifdef QUORUMLOCK_NO_MISTAKE_WARNINGS
concept Unfinished = is_unfinished<R, /*kDepth=*/0>();
#else
concept Unfinished = is_unfinished<R>();
#endif

}  // namespace quorumlock::detail
