// NamedLocks: keeps its locks in a LockTable, and turns the results into true and false.
#include <atomic>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/lock.h>
#include <quorumlock/named_locks.h>
#include <quorumlock/named_locks_interface.h>
#include <quorumlock/result.h>

#include "lib/recipes/lock_table.h"
#include "lib/service/errors.h"
#include "lib/service/handles/service_ref.h"

namespace quorumlock {

using detail::LockTable;
using detail::RunHold;
using detail::RunHoldPtr;
using detail::ServiceRef;
using LockPtr = LockTable::LockPtr;

namespace {

/// Returns false if the lock is no longer held. All other errors are outages or mistakes, and stay
/// errors.
Result<bool> held_or(Error error) {
    const Errc why = error.code();
    if (why == Errc::not_held || why == Errc::expired || why == Errc::lost) return false;
    return error;
}

void observe_run(const ServiceRef& service, std::string_view resource, Instant started,
                 Nanos expiry, bool ran, bool held, std::optional<Errc> error = std::nullopt) {
    ExecuteEvent event;
    event.duration = service.now() - started;
    event.error = error;
    event.expiry = expiry;
    event.ran = ran;
    event.held = held;
    service.observe(resource, event);
}

/// The lock that execute() holds. Ends only this acquisition, not a later one of the same name.
class NamedRunHold final : public RunHold {
  public:
    NamedRunHold(std::shared_ptr<LockTable> table, LockPtr lock, Instant started, Nanos expiry,
                 std::stop_token stop)
        : table_(std::move(table)),
          lock_(std::move(lock)),
          started_(started),
          expiry_(expiry),
          stop_(std::move(stop)) {}
    ~NamedRunHold() override { leave_table(); }

    std::stop_token lost() const override { return lock_->lost(); }
    Lock* lock() const override { return lock_.get(); }

    Operation<bool> end() override {
        const ServiceRef& service = table_->service();
        const bool held = lock_->held();
        leave_table();
        // It has expired, was lost, or was released by its name. Dropping it cleans up.
        if (!held) {
            observe_run(service, lock_->resource(), started_, expiry_, true, false);
            return service.done<bool>(false);
        }
        return detail::and_then<bool>(
            detail::end_block(*lock_, stop_), [lock = lock_, table = table_, started = started_,
                                               expiry = expiry_](const Result<void>& verdict) {
                const bool to_the_end = verdict.has_value();
                observe_run(table->service(), lock->resource(), started, expiry, true, to_the_end);
                return Result<bool>(to_the_end);
            });
    }

  private:
    void leave_table() {
        if (!table_->service().forked()) table_->forget(0, lock_);
    }

    const std::shared_ptr<LockTable> table_;
    const LockPtr lock_;
    const Instant started_;
    const Nanos expiry_;
    const std::stop_token stop_;
};

/// Keeps an acquired lock under its name. Returns null if the lock is contended, and other errors
/// as they are.
Result<LockPtr> admit(LockTable& table, Result<Lock> lock) {
    const auto refused = [](const Error& why) {
        return why.code() == Errc::contended ? Result<LockPtr>(LockPtr()) : Result<LockPtr>(why);
    };
    if (!lock) return refused(lock.error());
    const auto kept = std::make_shared<Lock>(*std::move(lock));
    const Result<void> admitted = table.admit(0, kept);
    return admitted ? Result<LockPtr>(kept) : refused(admitted.error());
}

/// Acquires a lock, unless its name is held here and the caller does not wait. The entry is made
/// only when the caller takes the result, so a dropped acquire leaves none.
template <class T, class F>
Operation<T> acquire(const std::shared_ptr<LockTable>& table, std::string_view resource,
                     const NamedLockOptions& options, const std::stop_token& stop, F answer) {
    const auto& service = table->service();
    // A cancelled acquire returns `cancelled`, even if the name is held.
    if (options.wait == Nanos{0} && !service.forked() && !stop.stop_requested() &&
        table->refuses_try({resource}, options.expiry)) {
        return service.done<T>(answer(Result<LockPtr>(LockPtr())));
    }
    return detail::and_then<T>(
        service.acquire(
            resource, {.ttl = options.expiry, .wait = options.wait, .renew = options.renew}, stop),
        [table, answer = std::move(answer)](Result<Lock> lock) mutable -> Result<T> {
            return answer(admit(*table, std::move(lock)));
        });
}

}  // namespace

Result<NamedLocks> NamedLocks::open(std::vector<std::string> uris, ServiceOptions options) {
    auto service = LockService::open(std::move(uris), std::move(options));
    if (!service) return std::move(service).error();
    NamedLocks locks = over(*service);
    locks.own_.emplace(std::move(service).value());
    return locks;
}

NamedLocks NamedLocks::over(LockService& service) {
    const ServiceRef ref(service);
    return NamedLocks(ref ? std::make_shared<LockTable>(ref) : nullptr);
}

NamedLocks::NamedLocks(std::shared_ptr<LockTable> table) : table_(std::move(table)) {}
NamedLocks::NamedLocks(NamedLocks&&) noexcept = default;

NamedLocks& NamedLocks::operator=(NamedLocks&& other) noexcept {
    if (this != &other) {
        end();
        own_ = std::move(other.own_);
        table_ = std::move(other.table_);
    }
    return *this;
}

NamedLocks::~NamedLocks() { end(); }

void NamedLocks::end() noexcept {
    if (table_ == nullptr) return;
    if (table_->service().forked()) {
        // In a forked child, the table's mutex may stay locked for ever.
        new (std::nothrow) std::shared_ptr<LockTable>(std::move(table_));
        return;
    }
    (void)table_->close();
    own_.reset();
    table_.reset();
}

Operation<bool> NamedLocks::try_acquire(std::string_view resource, Nanos expiry,
                                        std::stop_token stop) {
    return try_acquire_with(resource, {.expiry = expiry, .renew = false}, std::move(stop));
}

Operation<bool> NamedLocks::try_acquire_with(std::string_view resource,
                                             const NamedLockOptions& options,
                                             std::stop_token stop) {
    if (table_ == nullptr) return Operation<bool>::ready(detail::moved_from_error());
    return acquire<bool>(table_, resource, options, stop, [](Result<LockPtr> lock) -> Result<bool> {
        if (!lock) return std::move(lock).error();
        return *lock != nullptr;
    });
}

Operation<RunHoldPtr> NamedLocks::hold_for_run(std::string_view resource,
                                               const NamedLockOptions& options, bool /*takes_lock*/,
                                               std::stop_token stop) {
    if (table_ == nullptr) return Operation<RunHoldPtr>::ready(detail::moved_from_error());
    const ServiceRef& service = table_->service();
    return acquire<RunHoldPtr>(
        table_, resource, options, stop,
        [table = table_, name = std::string(resource), expiry = options.expiry, stop,
         started = service.now()](Result<LockPtr> lock) -> Result<RunHoldPtr> {
            if (!lock || *lock == nullptr) {
                std::optional<Errc> error;
                if (!lock) error = lock.error().code();
                observe_run(table->service(), name, started, expiry, false, false, error);
                if (!lock) return std::move(lock).error();
                return RunHoldPtr();
            }
            RunHoldPtr hold = std::make_unique<NamedRunHold>(table, std::move(lock).value(),
                                                             started, expiry, stop);
            if (auto begun = detail::begin_block(*hold->lock()); !begun) return begun.error();
            return hold;
        });
}

Operation<bool> NamedLocks::release(std::string_view resource) {
    if (table_ == nullptr) return Operation<bool>::ready(detail::moved_from_error());
    const ServiceRef& service = table_->service();
    if (service.forked()) return Operation<bool>::ready(detail::forked_error());
    if (auto refused = service.check_resource(resource)) {
        return service.done<bool>(*std::move(refused));
    }
    auto releasing = table_->release(table_->take({resource}));
    return detail::and_then<bool>(std::move(releasing), [](Result<void> released) -> Result<bool> {
        if (released) return true;
        return held_or(std::move(released).error());
    });
}

Operation<bool> NamedLocks::extend(std::string_view resource, Nanos expiry) {
    if (table_ == nullptr) return Operation<bool>::ready(detail::moved_from_error());
    const ServiceRef& service = table_->service();
    if (service.forked()) return Operation<bool>::ready(detail::forked_error());
    Result<LockPtr> found = table_->find_to_extend({resource}, expiry);
    if (!found) return service.done<bool>(held_or(std::move(found).error()));
    LockPtr lock = *std::move(found);
    auto extending = lock->extend(expiry);
    return detail::and_then<bool>(
        std::move(extending), [lock = std::move(lock)](Result<void> extended) {
            return extended ? Result<bool>(lock->held()) : held_or(std::move(extended).error());
        });
}

namespace {

/// Lets execute() work with any implementation of NamedLocksInterface.
class ByName final : public detail::RunHold {
  public:
    ByName(NamedLocksInterface& locks, std::string_view resource)
        : locks_(locks), resource_(resource) {}
    ~ByName() override {
        if (!ended_) (void)locks_.release(resource_);
    }

    std::stop_token lost() const override { return {}; }
    Operation<bool> end() override {
        ended_ = true;
        return locks_.release(resource_);
    }

  private:
    NamedLocksInterface& locks_;
    const std::string resource_;
    bool ended_ = false;
};

Operation<RunHoldPtr> hold_by_name(NamedLocksInterface& locks, std::string_view resource,
                                   Operation<bool> acquiring) {
    return detail::and_then<RunHoldPtr>(
        std::move(acquiring),
        [&locks, name = std::string(resource)](Result<bool> acquired) -> Result<RunHoldPtr> {
            if (!acquired.has_value()) return std::move(acquired).error();
            if (!*acquired) return RunHoldPtr();
            return RunHoldPtr(std::make_unique<ByName>(locks, name));
        });
}

}  // namespace

Operation<bool> NamedLocksInterface::try_acquire_with(std::string_view resource,
                                                      const NamedLockOptions& options,
                                                      std::stop_token stop) {
    if (options.renew.on.is_requested()) {
        return Operation<bool>::ready(Error(
            Errc::unsupported,
            "this subclass of NamedLocksInterface cannot renew; override try_acquire_with()"));
    }
    auto acquiring = try_acquire(resource, options.expiry, std::move(stop));
    if (options.wait == Nanos{0}) return acquiring;
    return detail::and_then<bool>(std::move(acquiring), [](Result<bool> acquired) {
        static std::atomic<bool> warned{false};
        if (acquired.has_value() && !*acquired && !warned.exchange(true)) {
            ServiceRef::warn(
                "this subclass of NamedLocksInterface cannot wait, so it tried only once; override "
                "try_acquire_with()");
        }
        return acquired;
    });
}

Operation<RunHoldPtr> NamedLocksInterface::acquire_for_run(std::string_view resource, Nanos expiry,
                                                           std::stop_token stop) {
    return hold_by_name(*this, resource, try_acquire(resource, expiry, std::move(stop)));
}

Operation<RunHoldPtr> NamedLocksInterface::hold_for_run(std::string_view resource,
                                                        const NamedLockOptions& options,
                                                        bool takes_lock, std::stop_token stop) {
    if (takes_lock) {
        return Operation<RunHoldPtr>::ready(
            Error(Errc::unsupported,
                  "this subclass of NamedLocksInterface has no Lock to pass to the function; use "
                  "NamedLocks or MockNamedLocks"));
    }
    if (options.wait == Nanos{0} && !options.renew.on.is_requested()) {
        return acquire_for_run(resource, options.expiry, std::move(stop));
    }
    return hold_by_name(*this, resource, try_acquire(resource, options, std::move(stop)));
}

}  // namespace quorumlock
