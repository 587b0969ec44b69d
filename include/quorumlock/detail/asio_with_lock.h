// The coroutine behind AsioLocks::with_lock().
#pragma once

#include <exception>
#include <optional>
#include <stop_token>
#include <string>
#include <type_traits>
#include <utility>

#include <quorumlock/detail/asio_waits.h>
#include <quorumlock/lock_service.h>

#if defined(QUORUMLOCK_STANDALONE_ASIO) ? defined(ASIO_HAS_CO_AWAIT) \
                                        : defined(BOOST_ASIO_HAS_CO_AWAIT)
#define QUORUMLOCK_ASIO_AWAITS

#if QUORUMLOCK_ASIO_CANCELS && defined(QUORUMLOCK_STANDALONE_ASIO)
#include <asio/experimental/awaitable_operators.hpp>
#elif QUORUMLOCK_ASIO_CANCELS
#include <boost/asio/experimental/awaitable_operators.hpp>
#endif

namespace quorumlock::detail {

inline namespace QUORUMLOCK_ASIO_KIND {

#ifdef QUORUMLOCK_STANDALONE_ASIO
using AsioError = ::asio::system_error;
#else
using AsioError = ::boost::system::system_error;
#endif

/// Runs the work, and keeps how it ended. Never throws, because Asio's || waits for a success.
template <class T>
struct AsioWork {
    template <class F>
    net::awaitable<void> run(F& work, Lock& lock) {
        try {
            if constexpr (std::is_void_v<T>) {
                co_await work(lock);
                result.emplace();
            } else {
                result.emplace(co_await work(lock));
            }
        } catch (const AsioError& error) {
            const bool stopped = error.code() == net::error::operation_aborted && !lock.held();
            if (!stopped) thrown = std::current_exception();
        } catch (...) {
            thrown = std::current_exception();
        }
    }

    std::optional<Result<T>> result;
    std::exception_ptr thrown;
};

inline std::stop_token stopped_if(bool cancelled) {
    if (!cancelled) return {};
    std::stop_source source;
    source.request_stop();
    return source.get_token();
}

template <class T, class Locks, class F>
net::awaitable<Result<T>> asio_with_lock(Locks locks, std::string name, AcquireOptions options,
                                         F work) {
    Result<Lock> lock = co_await locks.async_acquire(name, options, net::use_awaitable);
    if (!lock) co_return std::move(lock).error();
    if (Result<void> begun = begin_block(*lock); !begun) co_return std::move(begun).error();
    AsioWork<T> ended;
#if QUORUMLOCK_ASIO_CANCELS
    using net::experimental::awaitable_operators::operator||;
    co_await (ended.run(work, *lock) || locks.async_lost(*lock, net::use_awaitable));
#else
    co_await ended.run(work, *lock);
#endif
    const bool kept = lock->held();  // The work must not give it up.
#if QUORUMLOCK_ASIO_CANCELS
    // After a cancellation, the next co_await would throw, and lose the work's value or exception.
    const bool throws = co_await net::this_coro::throw_if_cancelled();
    co_await net::this_coro::throw_if_cancelled(false);
    const net::cancellation_state state = co_await net::this_coro::cancellation_state;
    const std::stop_token stop = stopped_if(state.cancelled() != net::cancellation_type::none);
    const Result<void> verdict =
        co_await locks.async_get(end_block(*lock, stop), net::use_awaitable);
    co_await net::this_coro::throw_if_cancelled(throws);
#else
    const Result<void> verdict = co_await locks.async_get(end_block(*lock), net::use_awaitable);
#endif
    if (ended.thrown) std::rethrow_exception(ended.thrown);
    // A cancellation only ends the wait for the servers' replies. The work is done by then.
    const bool is_lost = !verdict && verdict.error().code() != Errc::cancelled;
    if (kept && !is_lost && ended.result) co_return *std::move(ended.result);
    co_return Error(Errc::lost, "the lock on " + name + " was lost before the work had finished");
}

}  // namespace QUORUMLOCK_ASIO_KIND
}  // namespace quorumlock::detail

#endif
