#include "lib/recipes/lock_table.h"

#include <algorithm>

#include "lib/service/errors.h"

namespace quorumlock::detail {

namespace {

Error not_in_table_error() {
    return {Errc::not_held, "this owner does not hold the lock: it has expired or was released"};
}

Error has_it_already_error() { return {Errc::contended, "this owner has the lock already"}; }

}  // namespace

LockTable::Entries::iterator LockTable::exactly(Holder holder) {
    return entries_.find(ByKey::View(holder.name, holder.owner));
}

LockTable::Entries::iterator LockTable::with_lock(Holder holder) {
    if (holder.owner != kAnyOwner) {
        const auto own = exactly(holder);
        return own != entries_.end() && own->second.lock ? own : entries_.end();
    }
    const std::vector<Entries::iterator> all = by_age(holder.name);
    for (const auto& each : all) {
        if (!each->second.may_be_released || each->second.lock->held() || each == all.back())
            return each;
    }
    return entries_.end();
}

/// The entries that have a lock, oldest first.
std::vector<LockTable::Entries::iterator> LockTable::by_age(std::string_view name) {
    std::vector<Entries::iterator> all;
    for (auto each = entries_.lower_bound(ByKey::View(name, 0));
         each != entries_.end() && each->first.first == name; ++each) {
        if (each->second.lock) all.push_back(each);
    }
    std::ranges::sort(all, {}, [](const auto& each) { return each->second.number; });
    return all;
}

LockTable::LockPtr LockTable::remove_lock(Entries::iterator at) {
    Entry& entry = at->second;
    for (const bool shared : {false, true}) {
        while (entry.holds.remove(shared) != HoldCount::Effect::no_such_hold)
            entry.lost_holds.add(shared);
    }
    LockPtr lock = std::move(entry.lock);
    if (entry.lost_holds.total() == 0) entries_.erase(at);
    return lock;
}

/// Runs when the table has doubled. So expired locks that nobody releases stay in proportion to the
/// others, at a constant cost for each acquire.
std::vector<LockTable::LockPtr> LockTable::sweep() {
    std::vector<Entries::iterator> expired;
    for (auto each = entries_.begin(); each != entries_.end(); ++each) {
        const Entry& entry = each->second;
        const bool is_unused = entry.holds.total() == 0 || entry.is_lease;
        if (!entry.lock || (entry.lock.use_count() == 1 && is_unused && !entry.lock->held()))
            expired.push_back(each);
    }
    std::ranges::sort(expired, {}, [](const auto& each) { return each->second.number; });
    expired.resize(expired.size() - std::min(expired.size(), remembered_));
    std::vector<LockPtr> removed;
    removed.reserve(expired.size());
    for (const auto& each : expired) {
        if (each->second.lock) removed.push_back(std::move(each->second.lock));
        entries_.erase(each);
    }
    sweep_at_ = std::max(kFirstSweep, 2 * entries_.size());
    return removed;
}

bool LockTable::refuses_try(Holder holder, Nanos ttl) {
    const LockPtr lock = find(holder);
    if (lock == nullptr || !lock->held() || service_.is_closed()) return false;
    AcquireEvent event;
    event.ttl = ttl;
    event.error = Errc::contended;
    service_.observe(holder.name, event);
    return true;
}

Result<void> LockTable::admit(std::uint64_t owner, const LockPtr& lock) {
    // These two are declared before the guard, so their locks are destroyed outside the mutex.
    std::vector<LockPtr> swept;
    LockPtr replaced;
    std::unique_lock guard(mutex_);
    if (closed_) return closed_error();
    Entry& entry = entries_[{std::string(lock->resource()), owner}];
    // Another reader, or the nodes lost their data and granted the lock twice. The first keeps it.
    if (entry.lock && (entry.lock->held() || entry.holds.total() > 0))
        return has_it_already_error();
    replaced = std::exchange(entry.lock, lock);
    entry.number = ++last_number_;
    entry.may_be_released = false;
    if (entries_.size() >= sweep_at_) swept = sweep();
    guard.unlock();
    for (const LockPtr& each : swept) each->detach();  // See find().
    return {};
}

LockTable::LockPtr LockTable::find(Holder holder) {
    const std::lock_guard guard(mutex_);
    const auto found = with_lock(holder);
    return found == entries_.end() ? nullptr : found->second.lock;
}

LockTable::LockPtr LockTable::take(Holder holder) {
    std::vector<LockPtr> passed;
    const std::lock_guard guard(mutex_);
    const auto found = with_lock(holder);
    if (found == entries_.end()) return nullptr;
    if (holder.owner == kAnyOwner) {
        const std::vector<Entries::iterator> all = by_age(holder.name);
        if (!found->second.lock->held()) all.back()->second.may_be_released = true;
        for (auto each = all.begin(); *each != found; ++each) passed.push_back(remove_lock(*each));
    }
    return remove_lock(found);
}

void LockTable::forget(std::uint64_t owner, const LockPtr& lock) {
    const std::lock_guard guard(mutex_);
    const auto found = exactly({lock->resource(), owner});
    if (found != entries_.end() && found->second.lock == lock) remove_lock(found);
}

std::vector<LockTable::LockPtr> LockTable::close() {
    std::vector<LockPtr> all;
    const std::lock_guard guard(mutex_);
    closed_ = true;
    for (const auto& [key, entry] : entries_) {
        if (entry.lock) all.push_back(entry.lock);
    }
    entries_.clear();
    return all;
}

Operation<void> LockTable::release(const LockPtr& taken) const {
    // Dropping an expired lock cleans it up, and does not touch the lock of another holder.
    if (taken == nullptr || !taken->held()) return service_.done<void>(not_in_table_error());
    return taken->release();
}

Result<LockTable::LockPtr> LockTable::find_to_extend(Holder holder, Nanos ttl) {
    if (auto wrong = service_.check_resource(holder.name)) return *std::move(wrong);
    if (auto wrong = service_.check_extend(ttl)) return *std::move(wrong);
    LockPtr lock = find(holder);
    if (lock == nullptr || !lock->held()) return not_in_table_error();
    return lock;
}

// ---- re-entrant locks ----

Result<bool> LockTable::can_enter(Holder holder, bool shared) {
    LockPtr expired;
    const std::lock_guard guard(mutex_);
    const auto found = exactly(holder);
    if (found == entries_.end() || found->second.holds.total() == 0) return false;
    if (found->second.is_lease && !found->second.lock->held()) {
        expired = remove_lock(found);
        return false;
    }
    auto refused = found->second.holds.refusal(*found->second.lock, shared);
    return refused ? Result<bool>(*std::move(refused)) : true;
}

Result<LockTable::LockPtr> LockTable::enter(Holder holder, bool shared, const LockPtr& acquired,
                                            bool is_lease) {
    std::vector<LockPtr> swept;
    LockPtr replaced;
    std::unique_lock guard(mutex_);
    if (closed_ || (acquired != nullptr && !begin_block(*acquired))) return closed_error();
    auto found = exactly(holder);
    if (found != entries_.end() && found->second.holds.total() > 0) {
        if (auto refused = found->second.holds.refusal(*found->second.lock, shared))
            return *std::move(refused);
    } else if (found != entries_.end() && found->second.lock && found->second.lock->held()) {
        return has_it_already_error();
    } else if (acquired == nullptr) {
        return not_in_table_error();
    } else {
        found = entries_.try_emplace({std::string(holder.name), holder.owner}).first;
        replaced = std::exchange(found->second.lock, acquired);
        found->second.number = ++last_number_;
        found->second.is_lease = is_lease;
        found->second.may_be_released = false;
    }
    found->second.holds.add(shared);
    LockPtr lock = found->second.lock;
    if (entries_.size() >= sweep_at_) swept = sweep();
    guard.unlock();
    for (const LockPtr& each : swept) each->detach();  // See find().
    return lock;
}

LockTable::Left LockTable::leave(Holder holder, bool shared) {
    const std::lock_guard guard(mutex_);
    const auto found = exactly(holder);
    if (found == entries_.end()) return {};
    Entry& entry = found->second;
    const HoldCount::Effect effect = entry.holds.remove(shared);
    if (effect == HoldCount::Effect::release) return {effect, remove_lock(found)};
    if (effect != HoldCount::Effect::no_such_hold) return {effect, entry.lock};
    const HoldCount::Effect of_lost = entry.lost_holds.remove(shared);
    if (!entry.lock && entry.lost_holds.total() == 0) entries_.erase(found);
    return {of_lost};
}

std::size_t LockTable::count(Holder holder, bool shared) {
    const std::lock_guard guard(mutex_);
    const auto found = exactly(holder);
    return found == entries_.end() ? 0 : found->second.holds.of(shared);
}

bool LockTable::has_room(std::string_view name, bool shared) {
    const std::lock_guard guard(mutex_);
    for (auto each = entries_.lower_bound(ByKey::View(name, 0));
         each != entries_.end() && each->first.first == name; ++each) {
        const HoldCount& holds = each->second.holds;
        if ((shared ? holds.of(/*shared=*/false) : holds.total()) > 0) return false;
    }
    return true;
}

}  // namespace quorumlock::detail
