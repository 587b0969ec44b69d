// NamedLocks: keeps the held locks by name, and turns the results of the nodes into true and false.
#include <algorithm>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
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

#include "lib/service/errors.h"
#include "lib/service/handles/service_ref.h"

namespace quorumlock::detail {

/// The locks of one NamedLocks, by name. Calls share ownership of the lock that they use. So no
/// lock is used or destroyed while the mutex is held.
class NamedTable {
  public:
    using LockPtr = std::shared_ptr<Lock>;

    explicit NamedTable(ServiceRef service) : service_(std::move(service)) {}

    const ServiceRef& service() const noexcept { return service_; }

    /// Returns true if the name is held now. A lost lock keeps its entry: its holder may still be
    /// working, and dropping it would free its keys before their expiry.
    bool holds(std::string_view name) {
        const LockPtr lock = find(name);
        return lock != nullptr && lock->held();
    }

    /// Keeps an acquired lock under its name. Returns null if the lock is contended, and other
    /// errors as they are.
    Result<LockPtr> admit(Result<Lock> lock) {
        if (!lock) {
            if (lock.error().code() == Errc::contended) return LockPtr();
            return std::move(lock).error();
        }
        auto kept = std::make_shared<Lock>(std::move(lock).value());
        std::vector<LockPtr> dead;
        LockPtr replaced;
        std::unique_lock guard(mutex_);
        if (closed_) return closed_error();
        LockPtr& entry = entries_[std::string(kept->resource())];
        // The nodes lost their data and granted the lock twice. Here the first holder keeps it.
        if (entry != nullptr && entry->held()) return LockPtr();
        replaced = std::exchange(entry, kept);
        if (entries_.size() >= sweep_at_) {
            std::erase_if(entries_, [&](const auto& each) {
                const bool ended = each.second.use_count() == 1 && !each.second->held();
                if (ended) dead.push_back(each.second);
                return ended;
            });
            sweep_at_ = std::max(kFirstSweep, 2 * entries_.size());
        }
        guard.unlock();
        for (const LockPtr& each : dead) each->detach();  // See holds().
        return kept;
    }

    /// Returns null if there is no such entry.
    LockPtr find(std::string_view name) {
        const std::lock_guard lock(mutex_);
        const auto found = entries_.find(name);
        return found == entries_.end() ? LockPtr() : found->second;
    }

    /// Removes the entry and returns its lock. Only one caller gets it.
    LockPtr take(std::string_view name) {
        const std::lock_guard lock(mutex_);
        const auto found = entries_.find(name);
        if (found == entries_.end()) return {};
        LockPtr taken = std::move(found->second);
        entries_.erase(found);
        return taken;
    }

    /// Removes exactly this lock. Returns false if it is no longer there.
    bool take(const LockPtr& taken) {
        if (service_.forked()) return false;  // The mutex may stay locked for ever.
        const std::lock_guard lock(mutex_);
        const auto found = entries_.find(taken->resource());
        if (found == entries_.end() || found->second != taken) return false;
        entries_.erase(found);
        return true;
    }

    /// Drops all locks. From now on admit() returns an error.
    void close() {
        Entries dead;
        const std::lock_guard lock(mutex_);
        closed_ = true;
        dead.swap(entries_);
    }

  private:
    /// Expired entries that nobody released are removed when the table has doubled. This keeps
    /// their number in proportion to the live entries, at a constant cost for each acquire.
    static constexpr std::size_t kFirstSweep = 64;
    using Entries = std::map<std::string, LockPtr, std::less<>>;

    const ServiceRef service_;
    std::mutex mutex_;  // guards all below; while it is locked, only held() of a lock is called
    Entries entries_;
    std::size_t sweep_at_ = kFirstSweep;
    bool closed_ = false;
};

}  // namespace quorumlock::detail

namespace quorumlock {

using detail::NamedTable;
using detail::RunHold;
using detail::RunHoldPtr;
using detail::ServiceRef;
using LockPtr = NamedTable::LockPtr;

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
    NamedRunHold(std::shared_ptr<NamedTable> table, LockPtr lock, Instant started, Nanos expiry)
        : table_(std::move(table)), lock_(std::move(lock)), started_(started), expiry_(expiry) {}
    ~NamedRunHold() override { (void)table_->take(lock_); }

    std::stop_token lost() const override { return lock_->lost(); }
    Lock* lock() const override { return lock_.get(); }

    Operation<bool> end() override {
        const ServiceRef& service = table_->service();
        const bool held = lock_->held();
        (void)table_->take(lock_);
        // It has expired, was lost, or was released by its name. Dropping it cleans up.
        if (!held) {
            observe_run(service, lock_->resource(), started_, expiry_, true, false);
            return service.done<bool>(false);
        }
        return detail::and_then<bool>(
            lock_->release(), [lock = lock_, table = table_, started = started_,
                               expiry = expiry_](Result<void> released) {
                const bool to_the_end = released || released.error().code() != Errc::not_held;
                observe_run(table->service(), lock->resource(), started, expiry, true, to_the_end);
                return Result<bool>(to_the_end);
            });
    }

  private:
    const std::shared_ptr<NamedTable> table_;
    const LockPtr lock_;
    const Instant started_;
    const Nanos expiry_;
};

/// Acquires a lock, unless its name is held here and the caller does not wait. The entry is made
/// only when the caller takes the result, so a dropped acquire leaves none.
template <class T, class F>
Operation<T> acquire(const std::shared_ptr<NamedTable>& table, std::string_view resource,
                     const NamedLockOptions& options, const std::stop_token& stop, F answer) {
    const auto& service = table->service();
    // A cancelled acquire returns `cancelled`, even if the name is held.
    if (options.wait == Nanos{0} && !service.forked() && !stop.stop_requested() &&
        table->holds(resource)) {
        AcquireEvent event;  // contended, and no node was asked
        event.ttl = options.expiry;
        event.error = Errc::contended;
        service.observe(resource, event);
        return service.done<T>(answer(Result<LockPtr>(LockPtr())));
    }
    return detail::and_then<T>(
        service.acquire(
            resource, {.ttl = options.expiry, .wait = options.wait, .renew = options.renew}, stop),
        [table, answer = std::move(answer)](Result<Lock> lock) mutable -> Result<T> {
            return answer(table->admit(std::move(lock)));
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
    return NamedLocks(ref ? std::make_shared<NamedTable>(ref) : nullptr);
}

NamedLocks::NamedLocks(std::shared_ptr<NamedTable> table) : table_(std::move(table)) {}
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
        new (std::nothrow) std::shared_ptr<NamedTable>(std::move(table_));
        return;
    }
    table_->close();
    own_.reset();
    table_.reset();
}

Operation<bool> NamedLocks::try_acquire(std::string_view resource, Nanos expiry,
                                        std::stop_token stop) {
    return try_acquire_with(resource, {.expiry = expiry}, std::move(stop));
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
        [table = table_, name = std::string(resource), expiry = options.expiry,
         started = service.now()](Result<LockPtr> lock) -> Result<RunHoldPtr> {
            if (!lock || *lock == nullptr) {
                std::optional<Errc> error;
                if (!lock) error = lock.error().code();
                observe_run(table->service(), name, started, expiry, false, false, error);
                if (!lock) return std::move(lock).error();
                return RunHoldPtr();
            }
            return RunHoldPtr(
                std::make_unique<NamedRunHold>(table, std::move(lock).value(), started, expiry));
        });
}

Operation<bool> NamedLocks::release(std::string_view resource) {
    if (table_ == nullptr) return Operation<bool>::ready(detail::moved_from_error());
    const ServiceRef& service = table_->service();
    if (service.forked()) return Operation<bool>::ready(detail::forked_error());
    if (auto refused = service.check_resource(resource)) {
        return service.done<bool>(*std::move(refused));
    }
    const LockPtr lock = table_->take(resource);
    // Dropping an expired lock cleans it up, and does not touch the lock of another holder.
    if (lock == nullptr || !lock->held()) return service.done<bool>(false);
    return detail::and_then<bool>(lock->release(), [](Result<void> released) -> Result<bool> {
        if (released) return true;
        return held_or(std::move(released).error());
    });
}

Operation<bool> NamedLocks::extend(std::string_view resource, Nanos expiry) {
    if (table_ == nullptr) return Operation<bool>::ready(detail::moved_from_error());
    const ServiceRef& service = table_->service();
    if (service.forked()) return Operation<bool>::ready(detail::forked_error());
    auto refused = service.check_resource(resource);
    if (!refused) refused = service.check_extend(expiry);
    if (refused) return service.done<bool>(*std::move(refused));
    LockPtr lock = table_->find(resource);
    if (lock == nullptr || !lock->held()) return service.done<bool>(false);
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
    if (options.renew.on) {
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
    if (options.wait == Nanos{0} && !options.renew.on) {
        return acquire_for_run(resource, options.expiry, std::move(stop));
    }
    return hold_by_name(*this, resource, try_acquire_with(resource, options, std::move(stop)));
}

}  // namespace quorumlock
