// Locks for programs that use Boost.Asio or standalone Asio, with any completion token.
//
//   AsioLocks locks(io.get_executor(), service);
//   Result<Lock> lock = co_await locks.async_acquire("orders:42", {.wait = 5s}, use_awaitable);
//
// This header uses the Asio that you have included before it, or else Boost.Asio if that is
// installed. To choose, define QUORUMLOCK_BOOST_ASIO or QUORUMLOCK_STANDALONE_ASIO. Cancellation
// needs Boost 1.77 or Asio 1.19.
#pragma once

#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <quorumlock/detail/asio_waits.h>
#include <quorumlock/detail/asio_with_lock.h>
#include <quorumlock/detail/run_under_lock.h>
#include <quorumlock/lock_service.h>

// Qt defines this word as an empty macro.
#pragma push_macro("slots")
#undef slots

namespace quorumlock {
inline namespace QUORUMLOCK_ASIO_KIND {

/// An I/O object over a LockService, which must outlive it. Cheap to copy. Thread-safe.
///
/// Every operation has the completion signature void(Result<T>). The handler runs on its associated
/// executor, or else on this object's, and never inside the call. While an operation is open, the
/// executor has work. A cancelled operation completes with `cancelled`. If the execution context is
/// destroyed, open acquires are cancelled and undone.
///
/// Locks are renewed on the service's own thread, so a busy executor does not lose them.
class AsioLocks {
  public:
    using executor_type = QUORUMLOCK_ASIO::any_io_executor;

    AsioLocks(executor_type executor, LockService& locks)
        : executor_(std::move(executor)), locks_(&locks) {}

    executor_type get_executor() const noexcept { return executor_; }
    LockService& service() const noexcept { return *locks_; }

#ifdef QUORUMLOCK_ASIO_AWAITS
    /// Acquires the lock, awaits work(Lock&), releases the lock, and returns the work's
    /// value. If the work throws, the lock is released and the exception passes on. If the lock is
    /// lost, the work is cancelled, where Asio has cancellation. If several threads run the
    /// context, await this on a strand. The work may extend or downgrade the lock, but must keep
    /// it. The compiler warns if the work's value is a future or another coroutine.
    ///
    /// A cancellation is passed on to running work. You still get the work's value or exception.
    ///
    /// Errors: those of acquire(), and the work did not start. Or `lost`, after the work has ended.
    template <class F, class T = typename std::invoke_result_t<F&, Lock&>::value_type>
    [[nodiscard]] QUORUMLOCK_ASIO::awaitable<Result<T>> with_lock(std::string_view resource,
                                                                  AcquireOptions options,
                                                                  F work) const {
        return detail::asio_with_lock<T>(*this, std::string(resource), options, std::move(work));
    }
    template <class F, class T = typename std::invoke_result_t<F&, Lock&>::value_type>
    QUORUMLOCK_MISTAKE(QUORUMLOCK_UNFINISHED)
    [[nodiscard]] QUORUMLOCK_ASIO::awaitable<Result<T>> with_lock(
        std::string_view resource, AcquireOptions options,
        F work) const requires detail::Unfinished<T> {
        return detail::asio_with_lock<T>(*this, std::string(resource), options, std::move(work));
    }
#endif

    /// LockService::acquire(). Completes with a Result<Lock>.
    template <class Token>
    auto async_acquire(std::string_view resource, AcquireOptions options, Token&& token) const {
        return initiate<Lock, Token>(
            token, true,
            [locks = locks_, name = std::string(resource), options](const auto& reply) {
                locks->acquire(name, options, reply.stop).then(reply);
            });
    }
    /// LockService::acquire_slot(). Completes with a Result<Lock>.
    template <class Token>
    auto async_acquire_slot(std::string_view name, int slots, AcquireOptions options,
                            Token&& token) const {
        return initiate<Lock, Token>(
            token, true,
            [locks = locks_, its = std::string(name), slots, options](const auto& reply) {
                locks->acquire_slot(its, slots, options, reply.stop).then(reply);
            });
    }
    /// LockService::acquire_slots(). Completes with a Result<std::vector<Lock>>.
    template <class Token>
    auto async_acquire_slots(std::string_view name, int slots, int permits, AcquireOptions options,
                             Token&& token) const {
        return initiate<std::vector<Lock>, Token>(
            token, true,
            [locks = locks_, its = std::string(name), slots, permits, options](const auto& reply) {
                locks->acquire_slots(its, slots, permits, options, reply.stop).then(reply);
            });
    }
    /// LockService::acquire_all(). Completes with a Result<std::vector<Lock>>.
    template <class Token>
    auto async_acquire_all(std::vector<std::string> names, AcquireOptions options,
                           Token&& token) const {
        return initiate<std::vector<Lock>, Token>(
            token, true, [locks = locks_, all = std::move(names), options](const auto& reply) {
                locks->acquire_all(all, options, reply.stop).then(reply);
            });
    }

    /// Waits for any other operation, such as lock.downgrade() or lock.release(). Completes with
    /// its result. Cancellation ends the wait, not the operation.
    template <class T, class Token>
    auto async_get(Operation<T> operation, Token&& token) const {
        return initiate<T, Token>(
            token, false,
            [its = std::move(operation)](const auto& reply) mutable { its.then(reply); });
    }

    /// Completes with the error `lost` when the lock is lost. It does not complete if you release
    /// the lock, so cancel it then. To stop your work after a loss, use with_lock().
    template <class Token>
    auto async_lost(const Lock& lock, Token&& token) const {
        const Error error(Errc::lost, "the lock on " + std::string(lock.resource()) + " was lost");
        return initiate<void, Token>(token, true, [lost = lock.lost(), error](const auto& reply) {
            if (const auto watch = reply.watch.lock())
                watch->emplace(lost, [reply, error] { reply(error); });
        });
    }

  private:
    template <class T, class Token, class Start>
    auto initiate(Token& token, bool leaves_no_trace, Start start) const {
        return QUORUMLOCK_ASIO::async_initiate<Token, void(Result<T>)>(
            detail::AsioStart<T>{executor_, leaves_no_trace}, token, std::move(start));
    }

    executor_type executor_;
    LockService* locks_;
};

}  // namespace QUORUMLOCK_ASIO_KIND
}  // namespace quorumlock

#pragma pop_macro("slots")
