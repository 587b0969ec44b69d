// The tables of the C interface: locks by name, and re-entrant locks.
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/c/lock.h"
#include "lib/c/service.h"
#include "lib/recipes/block_end.h"
#include "lib/recipes/lock_table.h"
#include "lib/recipes/timed_lock.h"
#include "lib/service/errors.h"

using namespace quorumlock;
using detail::LockTable;

struct ql_table {
    std::shared_ptr<LockTable> locks;
    std::shared_ptr<c::Desk> desk;
    c::Defaults defaults;
};

namespace {

constexpr std::size_t kRememberedLocks = 10'000;
static_assert(QL_ANY_OWNER == LockTable::kAnyOwner);

/// Every lock in a table of the C interface is one of these.
struct TableLock : Lock {
    explicit TableLock(Lock lock) : Lock(std::move(lock)) {}
    c::LossWatches watches;
};

c::LossWatches& watches_of(Lock& lock) { return static_cast<TableLock&>(lock).watches; }

ql_lock* handle_for(const LockTable::LockPtr& lock, const std::shared_ptr<c::Desk>& desk) {
    return new ql_lock(lock, *lock, watches_of(*lock), desk);
}

/// Makes a ticket for the operation that `start(ticket, holder)` returns.
template <class T, class F>
ql_ticket* table_ticket(const ql_table& table, const char* name, size_t length, uint64_t owner,
                        F start) {
    return c::ticket_for(table.desk, "", [&](ql_ticket& ticket) {
        if (table.desk->forked()) return Operation<T>::ready(detail::forked_error());
        const auto checked = c::text("name", name, length);
        if (!checked) return Operation<T>::ready(checked.error());
        ticket.name = *checked;
        return start(ticket, LockTable::Holder{*checked, owner});
    });
}

struct TableOptions : AcquireOptions {
    bool has_deadline = false;
};

Result<TableOptions> table_options(const ql_table& table, const ql_acquire_options* given,
                                   uint64_t owner, bool is_reentrant) {
    if (owner == QL_ANY_OWNER)
        return Error(Errc::invalid_argument, "QL_ANY_OWNER cannot acquire a lock");
    const auto all =
        c::checked_options(given, is_reentrant ? c::Takes::passed_deadline : c::Takes::nothing);
    if (!all) return all.error();
    TableOptions options{c::acquire_options(*all, table.defaults), all->wait == QL_DEADLINE_PASSED};
    options.renew = c::renewal_of(*all, is_reentrant, table.defaults);
    if (is_reentrant) options.wait = detail::timed_lock_wait(options.wait);
    return options;
}

template <class F>
void free_table(ql_table* table, F end_lock) noexcept try {
    // A thread of the parent may have been using it at the fork, so leak the child's copy.
    if (table == nullptr || table->desk->forked()) return;
    const std::unique_ptr<ql_table> freed(table);
    for (const LockTable::LockPtr& lock : table->locks->close()) {
        watches_of(*lock).end(*table->desk);
        end_lock(*table->desk, lock);
    }
} catch (const std::bad_alloc&) {  // NOLINT(bugprone-empty-catch): the locks release themselves.
}

/// The downgrade only lets other readers in, so its failure matters to the caller only if the lock
/// is lost.
Result<void> only_loss(Result<void> downgraded) {
    const bool lost = !downgraded && downgraded.error().code() == Errc::lost;
    return lost ? downgraded : Result<void>();
}

}  // namespace

ql_table* ql_table_new(ql_service* service) try {
    return new ql_table{
        std::make_shared<LockTable>(detail::ServiceRef(service->locks), kRememberedLocks),
        service->desk, service->defaults};
} catch (const std::bad_alloc&) {
    return nullptr;
}

void ql_table_free(ql_table* table) {
    free_table(table, [](c::Desk&, const LockTable::LockPtr& lock) {
        // Release explicitly, because a handle may keep the lock from being destroyed.
        if (lock->held()) (void)lock->release();
    });
}

void ql_table_abandon(ql_table* table) { free_table(table, c::let_expire); }

ql_ticket* ql_table_acquire(ql_table* table, const char* name, size_t length, uint64_t owner,
                            const ql_acquire_options* options) {
    const auto start = [&](ql_ticket& ticket, LockTable::Holder holder) {
        const std::stop_token stop = ticket.begin_acquire();
        const auto its = table_options(*table, options, owner, /*is_reentrant=*/false);
        if (!its) return Operation<Lock>::ready(its.error());
        const bool is_try = its->wait == Nanos{0} && !table->locks->service().check_acquire(*its);
        if (is_try && table->locks->refuses_try(holder, its->ttl))
            return Operation<Lock>::ready(Error(Errc::contended, "this owner holds it already"));
        ticket.admit = [locks = table->locks, desk = table->desk,
                        owner](std::vector<Lock> acquired) -> Result<ql_lock*> {
            const auto lock = std::make_shared<TableLock>(std::move(acquired.front()));
            std::unique_ptr<ql_lock> handle(handle_for(lock, desk));
            if (auto admitted = locks->admit(owner, lock); !admitted) return admitted.error();
            return handle.release();
        };
        return table->locks->service().acquire(holder.name, *its, stop);
    };
    return table_ticket<Lock>(*table, name, length, owner, start);
}

ql_ticket* ql_table_release(ql_table* table, const char* name, size_t length, uint64_t owner) {
    const auto start = [&](ql_ticket& ticket, LockTable::Holder holder) {
        if (auto wrong = table->locks->service().check_resource(holder.name))
            return Operation<void>::ready(*std::move(wrong));
        const LockTable::LockPtr lock = table->locks->take(holder);
        if (lock && lock->held()) watches_of(*lock).end(*table->desk);
        if (lock && !lock->held()) watches_of(*lock).lose(*table->desk);
        ticket.released = lock;
        return table->locks->release(lock);
    };
    return table_ticket<void>(*table, name, length, owner, start);
}

ql_ticket* ql_table_extend(ql_table* table, const char* name, size_t length, uint64_t owner,
                           int64_t ttl) {
    const auto start = [&](ql_ticket& /*ticket*/, LockTable::Holder holder) {
        const auto lock = table->locks->find_to_extend(holder, c::ms(ttl));
        return lock ? (*lock)->extend(c::ms(ttl)) : Operation<void>::ready(lock.error());
    };
    return table_ticket<void>(*table, name, length, owner, start);
}

ql_ticket* ql_table_enter(ql_table* table, const char* name, size_t length, uint64_t owner,
                          const ql_acquire_options* options) {
    using Locks = std::vector<Lock>;  // None, if the owner has the lock already.
    const auto start = [&](ql_ticket& ticket, LockTable::Holder holder) {
        const std::stop_token stop = ticket.begin_acquire();
        const auto its = table_options(*table, options, owner, /*is_reentrant=*/true);
        if (!its) return Operation<Locks>::ready(its.error());
        const Result<bool> has_it = table->locks->can_enter(holder, its->shared);
        if (!has_it.has_value()) return Operation<Locks>::ready(has_it.error());
        ticket.admit = [locks = table->locks, desk = table->desk, &its_name = ticket.name, owner,
                        shared = its->shared,
                        is_lease = !its->renew.on](Locks acquired) -> Result<ql_lock*> {
            LockTable::LockPtr fresh;
            if (!acquired.empty()) fresh = std::make_shared<TableLock>(std::move(acquired.front()));
            const auto lock = locks->enter({its_name, owner}, shared, fresh, is_lease);
            if (!lock) return lock.error();
            return handle_for(*lock, desk);
        };
        if (*has_it) return Operation<Locks>::ready(Locks());
        auto acquiring = table->locks->service().acquire(holder.name, *its, stop,
                                                         {.has_deadline = its->has_deadline});
        return detail::and_then<Locks>(std::move(acquiring),
                                       [](Result<Lock> lock) -> Result<Locks> {
                                           if (!lock) return std::move(lock).error();
                                           Locks one;
                                           one.push_back(*std::move(lock));
                                           return one;
                                       });
    };
    return table_ticket<Locks>(*table, name, length, owner, start);
}

ql_ticket* ql_table_leave(ql_table* table, const char* name, size_t length, uint64_t owner,
                          int shared) {
    using Effect = detail::HoldCount::Effect;
    const auto start = [&](ql_ticket& ticket, LockTable::Holder holder) {
        const LockTable::Left left = table->locks->leave(holder, shared != 0);
        if (left.effect == Effect::no_such_hold)
            return Operation<void>::ready(Error(Errc::not_held, "this owner has no such hold"));
        if (left.lock == nullptr) return Operation<void>::ready(detail::lost_in_block_error());
        if (left.effect == Effect::keep) return Operation<void>::ready({});
        // Work continues under the lock, and a downgrade can lose it. So this waits (rule R13).
        if (left.effect == Effect::downgrade)
            return detail::and_then<void>(left.lock->downgrade(), [lock = left.lock](auto result) {
                return only_loss(std::move(result));
            });
        ticket.released = left.lock;
        ticket.stop = std::stop_source();
        return watches_of(*left.lock).end(*table->desk)
                   ? detail::end_block(*left.lock, ticket.stop.get_token())
                   : Operation<void>::ready({});
    };
    return table_ticket<void>(*table, name, length, owner, start);
}

size_t ql_table_count(ql_table* table, const char* name, size_t length, uint64_t owner,
                      int shared) {
    if (table->desk->forked() || name == nullptr) return 0;
    return table->locks->count({{name, length}, owner}, shared != 0);
}

ql_lock* ql_table_lock(ql_table* table, const char* name, size_t length, uint64_t owner) try {
    if (table->desk->forked() || name == nullptr) return nullptr;
    const LockTable::LockPtr lock = table->locks->find({{name, length}, owner});
    return lock ? handle_for(lock, table->desk) : nullptr;
} catch (const std::bad_alloc&) {
    return nullptr;
}
