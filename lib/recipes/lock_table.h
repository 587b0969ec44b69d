// Held locks by name and owner, for Mutex, NamedLocks and the C interface.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lib/recipes/hold_count.h"
#include "lib/service/handles/service_ref.h"

namespace quorumlock::detail {

/// Any thread may call any method, but not in a forked child. Callers share ownership of the lock
/// that they use, so no lock is destroyed while the mutex is held.
class LockTable {
  public:
    using LockPtr = std::shared_ptr<Lock>;
    struct Holder {
        std::string_view name;
        std::uint64_t owner = 0;
    };
    /// In find() and take(), this selects the oldest lock of the name, so that a late release
    /// leaves the next holder's lock alone. But the first holder may never have released, and that
    /// release was really the second holder's. So once the second lock has expired too, it is
    /// skipped in favour of a third.
    static constexpr std::uint64_t kAnyOwner = std::numeric_limits<std::uint64_t>::max();

    /// `remembered`: the table keeps at least this many locks that have expired without a release.
    explicit LockTable(ServiceRef service, std::size_t remembered = 0)
        : service_(std::move(service)), remembered_(remembered) {}

    const ServiceRef& service() const noexcept { return service_; }

    /// Returns true if a try need not ask the nodes, because the holder has the lock. The observer
    /// sees a contended acquire then.
    bool refuses_try(Holder holder, Nanos ttl);
    /// Keeps an acquired lock under its name. Errors: `contended`, `closed`.
    Result<void> admit(std::uint64_t owner, const LockPtr& lock);
    /// Returns null if there is no such lock. A lost lock stays in the table: its holder may still
    /// be working, and dropping it would free its keys before their expiry.
    LockPtr find(Holder holder);
    /// Removes the lock and returns it. Only one caller gets it. Its holds count as lost.
    LockPtr take(Holder holder);
    /// Removes exactly this lock, if it is still there.
    void forget(std::uint64_t owner, const LockPtr& lock);
    /// Removes all locks. From now on admit() and enter() return `closed`.
    std::vector<LockPtr> close();
    /// Releases what take() has returned. Errors as Lock::release().
    Operation<void> release(const LockPtr& taken) const;
    /// Checks the arguments of an extension, and finds its lock. `not_held` if it is not valid.
    Result<LockPtr> find_to_extend(Holder holder, Nanos ttl);

    // ---- re-entrant locks ----

    /// Returns false if the holder has to acquire the lock first. Errors: HoldCount::refusal(). An
    /// expired lock with `is_lease` (see enter()) is removed first.
    Result<bool> can_enter(Holder holder, bool shared);
    /// Adds a hold, and returns its lock: the one that the holder has, or else `acquired`. Errors:
    /// `contended` if the holder has a lock of admit(), and those of can_enter(). `is_lease`: the
    /// lock is not renewed, so its holder may let it expire instead of calling leave().
    Result<LockPtr> enter(Holder holder, bool shared, const LockPtr& acquired,
                          bool is_lease = false);
    struct Left {
        HoldCount::Effect effect = HoldCount::Effect::no_such_hold;
        LockPtr lock{};  ///< Null if take() has ended the hold before.
    };
    Left leave(Holder holder, bool shared);
    std::size_t count(Holder holder, bool shared);
    /// Returns true if no owner has a hold that excludes this kind, even one whose lock is lost.
    bool has_room(std::string_view name, bool shared);

  private:
    struct Entry {
        LockPtr lock;
        std::uint64_t number = 0;  ///< A later lock has a larger one.
        HoldCount holds;
        HoldCount lost_holds;  ///< Ended by take(), and not yet left.
        bool is_lease = false;
        bool may_be_released = false;  ///< See kAnyOwner.
    };
    using Key = std::pair<std::string, std::uint64_t>;
    struct ByKey {
        using is_transparent = void;
        using View = std::pair<std::string_view, std::uint64_t>;
        bool operator()(const View& a, const View& b) const noexcept { return a < b; }
    };
    using Entries = std::map<Key, Entry, ByKey>;
    static constexpr std::size_t kFirstSweep = 64;

    Entries::iterator exactly(Holder holder);
    Entries::iterator with_lock(Holder holder);
    std::vector<Entries::iterator> by_age(std::string_view name);
    LockPtr remove_lock(Entries::iterator at);
    std::vector<LockPtr> sweep();

    const ServiceRef service_;
    const std::size_t remembered_;
    std::mutex mutex_;  // guards all below
    Entries entries_;
    std::uint64_t last_number_ = 0;
    std::size_t sweep_at_ = kFirstSweep;
    bool closed_ = false;
};

}  // namespace quorumlock::detail
