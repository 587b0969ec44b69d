// Locks by name as an interface, so that you can test your code without a lock.
//
//   void ship(NamedLocksInterface& locks) {
//       auto shipped = locks.execute("orders:42", [] { ship_order(); });
//       if (shipped && !shipped->ran()) log("somebody else ships it");
//   }
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <stop_token>
#include <string_view>
#include <type_traits>
#include <utility>

#include <quorumlock/detail/run_under_lock.h>
#include <quorumlock/execution.h>
#include <quorumlock/operation.h>
#include <quorumlock/time.h>

namespace quorumlock {

/// NamedLocks implements this interface with real servers, and testing/mock_named_locks.h has a
/// GoogleMock double. Every method returns an Operation that has already started: `.get()` blocks,
/// `co_await` suspends, `.then(f)` calls back.
///
/// In all methods `resource` has 1 .. 4096 bytes, and `expiry` is the time after which the lock
/// ends by itself: 10 ms .. ServiceOptions::max_ttl. Other values are `invalid_argument`. Locks are
/// not re-entrant: you cannot acquire a name twice.
///
/// A Result<bool> does not convert to bool, because an error and the answer false are different.
/// Write `locks.try_acquire(name).get().value()` if you don't expect errors.
class NamedLocksInterface {
  public:
    static constexpr Nanos kDefaultExpiry = std::chrono::seconds(60);

    virtual ~NamedLocksInterface() = default;

    /// Tries to acquire the lock, without waiting. true: you hold it until you release it or until
    /// `expiry` has passed. false: somebody holds it, perhaps you. `stop` cancels and undoes it,
    /// and so does dropping the Operation. Errors as LockService::try_acquire(), without
    /// `contended`.
    QUORUMLOCK_MUST_USE_VIRTUAL
    [[nodiscard]] virtual Operation<bool> try_acquire(std::string_view resource,
                                                      Nanos expiry = kDefaultExpiry,
                                                      std::stop_token stop = {}) = 0;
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
    /// f may have a parameter of type std::stop_token. It is stopped when the lock is lost, at the
    /// latest after `expiry`: only extend() prolongs the lock. An ordinary f runs on this thread.
    /// If f is a coroutine, it runs on the service's callback thread. `stop` cancels the acquire,
    /// not f.
    ///
    /// Errors: those of try_acquire(), and `would_deadlock` on the callback thread.
    template <class F>
    auto execute(std::string_view resource, F&& f, Nanos expiry = kDefaultExpiry,
                 std::stop_token stop = {}) -> Result<Execution<detail::ValueUnderLock<F>>> {
        using Answer = Execution<detail::ValueUnderLock<F>>;
        auto asked = acquire_for_run(resource, expiry, std::move(stop));
        if constexpr (detail::Awaitable<detail::Called<std::decay_t<F>>>) {
            // f must not run if nobody can wait for it.
            if (detail::must_not_block(asked)) return detail::would_deadlock_error();
            return detail::run_later(std::move(asked), std::forward<F>(f)).get();
        } else {
            auto hold = asked.get();
            if (!hold) return std::move(hold).error();
            Answer execution;
            if (*hold == nullptr) return execution;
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

    /// The same without blocking. f, a function or a coroutine, runs on the service's callback
    /// thread (or in your libuv loop) and should not block there. If f throws, get(), co_await and
    /// the future throw the exception, and then() finds it in Execution::exception(). If you drop
    /// the Operation, f still runs.
    ///
    /// With gcc 12, give the operation a name before you await it: `auto run =
    /// locks.execute_async(...); co_await run;`. That compiler destroys the captures of f twice
    /// otherwise. The direct form does not compile if that would do harm.
    template <class F>
    auto execute_async(std::string_view resource, F&& f, Nanos expiry = kDefaultExpiry,
                       std::stop_token stop = {})
        -> detail::Started<Execution<detail::ValueUnderLock<F>>, F> {
        return detail::Started<Execution<detail::ValueUnderLock<F>>, F>(detail::run_later(
            acquire_for_run(resource, expiry, std::move(stop)), std::forward<F>(f)));
    }

  protected:
    NamedLocksInterface() = default;
    NamedLocksInterface(const NamedLocksInterface&) = default;
    NamedLocksInterface& operator=(const NamedLocksInterface&) = default;

    /// How execute() acquires and releases. The default calls try_acquire() and release(), so you
    /// need not implement it. This object must then exist until f has returned.
    [[nodiscard]] virtual Operation<detail::RunHoldPtr> acquire_for_run(std::string_view resource,
                                                                        Nanos expiry,
                                                                        std::stop_token stop);
};

}  // namespace quorumlock
