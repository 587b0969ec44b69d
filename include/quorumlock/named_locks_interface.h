// Locks by name as an interface, so that you can test your code without a lock.
//
//   void ship(NamedLocksInterface& locks) {
//       auto shipped = locks.execute("orders:42", [] { ship_order(); });
//       if (shipped && !shipped->ran()) log("somebody else ships it");
//   }
#pragma once

#include <quorumlock/detail/standard.h>

#include <chrono>
#include <concepts>
#include <functional>
#include <memory>
#include <stop_token>
#include <string_view>
#include <type_traits>
#include <utility>

#include <quorumlock/detail/run_under_lock.h>
#include <quorumlock/detail/warnings.h>
#include <quorumlock/execution.h>
#include <quorumlock/operation.h>
#include <quorumlock/options.h>
#include <quorumlock/time.h>

namespace quorumlock {

/// The options of try_acquire() and execute(): `{.expiry = 10s, .wait = 5s}`.
struct NamedLockOptions {
    Nanos expiry = std::chrono::seconds(60);
    /// How long to wait while somebody holds the lock. That may be another thread that uses the
    /// same object. Zero: don't wait.
    Nanos wait{0};
    /// Extends the lock until it is released. `expiry` is then how long a crash keeps others out.
    /// By default, execute() and execute_async() of NamedLocks renew, except on Dapr. try_acquire()
    /// renews only if you set this, because nothing would end its lock if you skip the release.
    Renewal renew{};
};

/// NamedLocks implements this interface with real servers, and testing/mock_named_locks.h has a
/// GoogleMock double. Every method returns an Operation that has already started: `.get()` blocks,
/// `co_await` suspends, `.then(f)` calls back.
///
/// In all methods `resource` has 1 .. 4096 bytes, and `expiry` is the time after which the lock
/// ends by itself: 10 ms .. 24 h. Other values are `invalid_argument`. Locks are
/// not re-entrant: you cannot acquire a name twice.
///
/// A Result<bool> does not convert to bool, because an error and the answer false are different.
/// Write `locks.try_acquire(name).get().value()` if you don't expect errors.
class NamedLocksInterface {
  public:
    static constexpr Nanos kDefaultExpiry = NamedLockOptions{}.expiry;

    virtual ~NamedLocksInterface() = default;

    /// Tries to acquire the lock, without waiting. true: you hold it until you release it or until
    /// `expiry` has passed. false: somebody holds it, perhaps you. `stop` cancels and undoes it,
    /// and so does dropping the Operation. Errors as LockService::try_acquire(), without
    /// `contended`.
    QUORUMLOCK_MUST_USE_VIRTUAL
    [[nodiscard]] virtual Operation<bool> try_acquire(std::string_view resource,
                                                      Nanos expiry = kDefaultExpiry,
                                                      std::stop_token stop = {}) = 0;
    /// The same with options. false: somebody still held the lock at the end of `wait`.
    // The overloads with options are templates, so that `{30s}` is an expiry and not ambiguous.
    template <std::same_as<NamedLockOptions> Options = NamedLockOptions>
    [[nodiscard]] Operation<bool> try_acquire(std::string_view resource, Options options,
                                              std::stop_token stop = {}) {
        if (options.renew.on.is_default()) options.renew.on = false;
        return try_acquire_with(resource, options, std::move(stop));
    }
    /// Releases the lock that this object acquired under this name, on whichever thread. true: it
    /// was held until now. false: it had expired, was lost or was never acquired here. Locks of
    /// others are not touched. But if your lock has expired and another thread has acquired the
    /// name with this object since, that thread's lock is released. After an error (`no_quorum`)
    /// you no longer hold it either, but the servers may keep it until its expiry. The release
    /// continues if you drop the Operation.
    virtual Operation<bool> release(std::string_view resource) = 0;
    /// Keeps the lock for `expiry` from now. Never shortens it. true: extended. false: it is no
    /// longer held. Errors: `no_quorum` (the lock stays valid until its expiry), `unsupported`
    /// (Dapr). The extension continues if you drop the Operation.
    QUORUMLOCK_MUST_USE("the extension can fail; stop your work if the lock is lost")
    QUORUMLOCK_MUST_USE_VIRTUAL
    virtual Operation<bool> extend(std::string_view resource, Nanos expiry = kDefaultExpiry) = 0;

    /// Tries to acquire the lock, calls f() if that succeeded, and releases the lock. Blocks. See
    /// Execution for what it returns. If f throws, the lock is released and the exception passes
    /// on.
    ///
    /// f may take a Lock&, for fence(), held() and lost(). Don't move that lock. Or f may take just
    /// the std::stop_token of lost(). NamedLocks renews the lock while f runs: see
    /// NamedLockOptions::renew. An ordinary f runs on this thread. `stop` cancels the acquire,
    /// not f.
    ///
    /// f may be a coroutine that any other coroutine can await, such as quorumlock::Task. It then
    /// starts on the service's callback thread. folly::coro::Task and Asio's awaitable don't work,
    /// because they need their own executors. In those, await an acquire and keep its Lock.
    ///
    /// Errors: those of try_acquire(), and `would_deadlock` on the callback thread.
    template <class F>
    auto execute(std::string_view resource, F&& f, Nanos expiry = kDefaultExpiry,
                 std::stop_token stop = {}) -> Result<Execution<detail::ValueUnderLock<F>>> {
        return execute(resource, std::forward<F>(f), NamedLockOptions{expiry}, std::move(stop));
    }
    /// The same with options, for example to wait for the lock.
    template <class F, std::same_as<NamedLockOptions> Options = NamedLockOptions>
    auto execute(std::string_view resource, F&& f, Options options, std::stop_token stop = {})
        -> Result<Execution<detail::ValueUnderLock<F>>> {
        return detail_execute(resource, std::forward<F>(f), options, std::move(stop));
    }
    /// The compiler warns if f returns work that execute() cannot wait for, such as a std::future
    /// or folly's Task. That work would run without the lock, or not at all. The warning cannot
    /// know every such type.
    template <class F>
    QUORUMLOCK_MISTAKE(QUORUMLOCK_UNFINISHED)
    auto execute(std::string_view resource, F&& f, Nanos expiry = kDefaultExpiry,
                 std::stop_token stop = {}) -> Result<Execution<detail::ValueUnderLock<F>>>
    requires detail::Unfinished<detail::ValueUnderLock<F>> {
        return detail_execute(resource, std::forward<F>(f), {expiry}, std::move(stop));
    }
    template <class F, std::same_as<NamedLockOptions> Options = NamedLockOptions>
    QUORUMLOCK_MISTAKE(QUORUMLOCK_UNFINISHED)
    auto execute(std::string_view resource, F&& f, Options options, std::stop_token stop = {})
        -> Result<Execution<detail::ValueUnderLock<F>>>
    requires detail::Unfinished<detail::ValueUnderLock<F>> {
        return detail_execute(resource, std::forward<F>(f), options, std::move(stop));
    }

    /// The same without blocking. f, a function or a coroutine as for execute(), runs on the
    /// service's callback thread (or in your libuv loop) and should not block there. If f throws,
    /// get(), co_await and the future throw the exception, and then() finds it in
    /// Execution::exception(). If you drop the Operation, f still runs.
    template <class F>
    auto execute_async(std::string_view resource, F&& f, Nanos expiry = kDefaultExpiry,
                       std::stop_token stop = {})
        -> Operation<Execution<detail::ValueUnderLock<F>>> {
        return execute_async(resource, std::forward<F>(f), NamedLockOptions{expiry},
                             std::move(stop));
    }
    /// The same with options.
    template <class F, std::same_as<NamedLockOptions> Options = NamedLockOptions>
    auto execute_async(std::string_view resource, F&& f, Options options, std::stop_token stop = {})
        -> Operation<Execution<detail::ValueUnderLock<F>>> {
        return detail_execute_async(resource, std::forward<F>(f), options, std::move(stop));
    }
    /// The compiler warns of the same work as for execute().
    template <class F>
    QUORUMLOCK_MISTAKE(QUORUMLOCK_UNFINISHED)
    auto execute_async(std::string_view resource, F&& f, Nanos expiry = kDefaultExpiry,
                       std::stop_token stop = {}) -> Operation<Execution<detail::ValueUnderLock<F>>>
    requires detail::Unfinished<detail::ValueUnderLock<F>> {
        return detail_execute_async(resource, std::forward<F>(f), {expiry}, std::move(stop));
    }
    template <class F, std::same_as<NamedLockOptions> Options = NamedLockOptions>
    QUORUMLOCK_MISTAKE(QUORUMLOCK_UNFINISHED)
    auto execute_async(std::string_view resource, F&& f, Options options, std::stop_token stop = {})
        -> Operation<Execution<detail::ValueUnderLock<F>>>
    requires detail::Unfinished<detail::ValueUnderLock<F>> {
        return detail_execute_async(resource, std::forward<F>(f), options, std::move(stop));
    }

  protected:
    NamedLocksInterface() = default;
    NamedLocksInterface(const NamedLocksInterface&) = default;
    NamedLocksInterface& operator=(const NamedLocksInterface&) = default;

    /// Override this if your class can wait or renew. The default calls try_acquire() once. It
    /// warns if it should have waited, and returns `unsupported` for `renew`.
    [[nodiscard]] virtual Operation<bool> try_acquire_with(std::string_view resource,
                                                           const NamedLockOptions& options,
                                                           std::stop_token stop);

    /// How execute() acquires and releases. The default calls try_acquire() and release(), so you
    /// need not implement it. This object must then exist until f has returned.
    [[nodiscard]] virtual Operation<detail::RunHoldPtr> acquire_for_run(std::string_view resource,
                                                                        Nanos expiry,
                                                                        std::stop_token stop);
    /// The same with options. The default calls acquire_for_run(), or try_acquire_with() if the
    /// caller has set `wait` or `renew`. It has no Lock, so it returns `unsupported` if f takes
    /// one.
    [[nodiscard]] virtual Operation<detail::RunHoldPtr> hold_for_run(
        std::string_view resource, const NamedLockOptions& options, bool takes_lock,
        std::stop_token stop);

  private:
    template <class F>
    auto detail_execute(std::string_view resource, F&& f, const NamedLockOptions& options,
                        std::stop_token stop) -> Result<Execution<detail::ValueUnderLock<F>>> {
        using Value = detail::ValueUnderLock<F>;
        auto asked = hold_for_run(resource, options, detail::TakesLock<F>, std::move(stop));
        if constexpr (detail::Awaited<detail::Called<std::decay_t<F>>>) {
            // f must not run if nobody can wait for it.
            if (detail::must_not_block(asked)) {
                return detail::ExecutionAccess::skipped<Value>(resource,
                                                               detail::would_deadlock_error());
            }
            return detail::run_later(resource, std::move(asked), std::forward<F>(f)).get();
        } else {
            auto hold = detail::get_outside_callback(asked);
            if (!hold || *hold == nullptr) {
                return detail::ExecutionAccess::skipped<Value>(resource, std::move(hold));
            }
            Execution<Value> execution;
#ifdef __cpp_exceptions
            try {
                detail::ExecutionAccess::run(execution, f, **hold);
            } catch (...) {
                (void)(*hold)->end().get();
                throw;
            }
#else
            detail::ExecutionAccess::run(execution, f, **hold);
#endif
            detail::ExecutionAccess::ended(execution, (*hold)->end().get());
            return execution;
        }
    }
    template <class F>
    auto detail_execute_async(std::string_view resource, F&& f, const NamedLockOptions& options,
                              std::stop_token stop)
        -> Operation<Execution<detail::ValueUnderLock<F>>> {
        auto asked =
            hold_for_run(resource, options, detail::TakesLock<std::decay_t<F>>, std::move(stop));
        return detail::run_later(resource, std::move(asked), std::forward<F>(f));
    }
};

}  // namespace quorumlock
