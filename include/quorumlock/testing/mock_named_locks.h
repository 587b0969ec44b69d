// A GoogleMock double of NamedLocksInterface.
//
//   MockNamedLocks locks;
//   EXPECT_CALL(locks, try_acquire("orders:42", _, _)).WillOnce(Contended());
#pragma once

#include <quorumlock/detail/standard.h>

#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include <gmock/gmock.h>

#include <quorumlock/error.h>
#include <quorumlock/lock_service.h>
#include <quorumlock/named_locks_interface.h>

namespace quorumlock::testing {

/// Every call succeeds unless your test says otherwise. execute() and execute_async() are not
/// mocked: they call try_acquire(), run the function if that returns true, and call release(),
/// whose result is Execution::held(). Operations are done at once, and then() and coroutines run on
/// the calling thread. The mock must exist until all functions that it runs have ended.
///
/// A call with options reaches the mocked try_acquire() once, with its expiry: that answer stands
/// for the whole wait. A function that takes a Lock gets one that is held, from `memory:`.
class MockNamedLocks : public NamedLocksInterface {
  public:
    MockNamedLocks() {
        ON_CALL(*this, try_acquire).WillByDefault([] { return Operation<bool>::ready(true); });
        ON_CALL(*this, release).WillByDefault([] { return Operation<bool>::ready(true); });
        ON_CALL(*this, extend).WillByDefault([] { return Operation<bool>::ready(true); });
    }

    MOCK_METHOD(Operation<bool>, try_acquire, (std::string_view, Nanos, std::stop_token),
                (override));
    MOCK_METHOD(Operation<bool>, release, (std::string_view), (override));
    MOCK_METHOD(Operation<bool>, extend, (std::string_view, Nanos), (override));
    using NamedLocksInterface::try_acquire;

  protected:
    Operation<bool> try_acquire_with(std::string_view resource, const NamedLockOptions& options,
                                     std::stop_token stop) override {
        return try_acquire(resource, options.expiry, std::move(stop));
    }
    Operation<detail::RunHoldPtr> hold_for_run(std::string_view resource,
                                               const NamedLockOptions& options, bool takes_lock,
                                               std::stop_token stop) override {
        auto asked = NamedLocksInterface::hold_for_run(resource, options, false, std::move(stop));
        if (!takes_lock) return asked;
        return detail::and_then<detail::RunHoldPtr>(
            std::move(asked), [name = std::string(resource)](Result<detail::RunHoldPtr> hold) {
                if (hold && *hold != nullptr)
                    *hold = std::make_unique<HoldWithLock>(std::move(*hold), name);
                return hold;
            });
    }

  private:
    class HoldWithLock final : public detail::RunHold {
      public:
        HoldWithLock(detail::RunHoldPtr mocked, std::string_view name)
            : mocked_(std::move(mocked)),
              lock_(service_.acquire(name, {.renew = true}).get().value_or(Lock())) {}

        std::stop_token lost() const override { return lock_.lost(); }
        Lock* lock() const override { return &lock_; }
        Operation<bool> end() override { return mocked_->end(); }

      private:
        detail::RunHoldPtr mocked_;
        LockService service_ = LockService::open("memory:").value();
        mutable Lock lock_;
    };
};

// Actions for WillOnce and WillRepeatedly, for each of the three methods.

/// Returns true: acquired, extended, or released while it was held.
inline auto Granted() {
    return [] { return Operation<bool>::ready(true); };
}
/// Returns false: somebody else holds it, or it is no longer held.
inline auto Contended() {
    return [] { return Operation<bool>::ready(false); };
}
/// Returns an error, by default that too few servers replied.
inline auto Outage(Errc code = Errc::no_quorum,
                   std::string message = "no quorum, as the test says") {
    return [error = Error(code, std::move(message))] { return Operation<bool>::ready(error); };
}

}  // namespace quorumlock::testing
