#include "lib/c/lock.h"

#include <algorithm>
#include <functional>
#include <new>
#include <optional>
#include <stop_token>
#include <utility>

#include <quorumlock/handover.h>

#include "lib/base/error_parts.h"
#include "lib/c/options.h"
#include "lib/recipes/block_end.h"
#include "lib/service/errors.h"
#include "lib/service/handles/service_ref.h"

using namespace quorumlock;
using detail::ServiceRef;

namespace {

std::vector<ql_lock::Texts> texts_of(std::span<const Lock> locks) {
    std::vector<ql_lock::Texts> texts;
    for (const Lock& lock : locks) {
        auto& its = texts.emplace_back(ql_lock::Texts{std::string(lock.resource())});
        Token token;
        lock.token().copy(token.hex.data(), Token::kLength);
        std::ranges::copy(token.hex, its.token.begin());
        std::ranges::copy(token.for_reader().hex, its.downgraded.begin());
    }
    return texts;
}

bool is_gone(const Result<void>& result) {
    if (result) return false;
    return result.error().code() == Errc::lost || result.error().code() == Errc::not_held;
}

/// The operations on several locks that share a ticket.
struct JointResult {
    /// Runs when the last operation has dropped its reference, and completes the ticket.
    ~JointResult() {
        if (ticket == nullptr) return;
        if (finish) finish(*this);
        ticket->name = std::move(name);
        ticket->end(std::move(result));
    }
    /// Keeps the first error, unless a later one says that a lock is gone.
    void add(Result<void> one, const std::string& its_name) {
        const std::lock_guard guard(mutex);
        if (one || is_gone(result) || (!result && !is_gone(one))) return;
        result = std::move(one);
        name = its_name;
    }

    ql_ticket* ticket = nullptr;  ///< Null until all have started: memory may run out before that.
    std::function<void(JointResult&)> finish;
    std::mutex mutex;
    Result<void> result;
    std::string name;  ///< Of the lock that failed.
};

/// Starts an operation on each lock. If there are several, finish() may change their result.
template <class F>
ql_ticket* on_all(ql_lock& lock, F start, std::function<void(JointResult&)> finish = {}) {
    if (lock.locks.size() == 1) {
        return c::ticket_for(lock.desk, lock.texts[0].resource,
                             [&](auto&) { return start(lock.locks[0]); });
    }
    return c::new_ticket(lock.desk, [&](ql_ticket& ticket) {
        const auto all = std::make_shared<JointResult>();
        all->finish = std::move(finish);
        for (Lock& each : lock.locks) {
            start(each).then([all, name = std::string(each.resource())](Result<void> one) {
                all->add(std::move(one), name);
            });
        }
        all->ticket = &ticket;
    });
}

std::ptrdiff_t writers_among(std::span<const Lock> locks) {
    return std::ranges::count_if(locks, [](const Lock& lock) {
        return !Token::parse(lock.token()).value_or(Token{}).shared();
    });
}

/// Rule C6: after a failure, the caller must be the writer of all names or hold none.
void settle_downgrade(JointResult& all, c::OwnLocks& own, std::ptrdiff_t writers) noexcept try {
    if (all.result || all.result.error().code() == Errc::not_held) return;
    if (all.result.error().code() != Errc::lost && writers_among(own.locks) == writers) return;
    own.watches.lose(*all.ticket->desk);
    for (Lock& each : own.locks) (void)each.release();
    if (all.result.error().code() == Errc::lost) return;
    all.result =
        Error(Errc::lost, "this lock could not be downgraded with the others, so all are released",
              all.result.error().nodes());
} catch (const std::bad_alloc&) {
    for (Lock& each : own.locks) each.detach();
}

std::optional<Error> check_detach(const ql_lock& lock) {
    for (const Lock& each : lock.locks) {
        if (const auto refused = ServiceRef::check_detach(each))
            return detail::with_name(each.resource(), *refused);
    }
    return std::nullopt;
}

void report_no_memory(ql_error* error) noexcept {
    if (error != nullptr) *error = {QL_NO_QUORUM, "out of memory"};
}

}  // namespace

ql_lock::ql_lock(std::shared_ptr<c::OwnLocks> all, bool slots, std::shared_ptr<c::Desk> its_desk)
    : own(std::move(all)),
      locks(own->locks),
      watches(own->watches),
      desk(std::move(its_desk)),
      has_slots(slots && std::ranges::count(locks, -1, &Lock::slot) == 0),
      texts(texts_of(locks)) {}

ql_lock::ql_lock(std::shared_ptr<void> owner, Lock& lock, c::LossWatches& its_watches,
                 std::shared_ptr<c::Desk> its_desk)
    : other_owner(std::move(owner)),
      locks(&lock, 1),
      watches(its_watches),
      desk(std::move(its_desk)),
      texts(texts_of(locks)) {}

ql_lock* ql_take_lock(ql_ticket* ticket) try {
    std::vector<Lock> taken;
    ql_ticket::Admit admit;
    {
        const auto guard = ticket->desk->lock();
        if (!ticket->done()) return nullptr;
        ticket->mark_read();
        if (ticket->code != QL_OK) return nullptr;
        taken.swap(ticket->locks);
        admit.swap(ticket->admit);
        const auto ended = std::find_if_not(taken.begin(), taken.end(), std::mem_fn(&Lock::held));
        if (ended != taken.end()) {
            ticket->end_early(*ended);
            return nullptr;
        }
    }
    if (!admit) {
        if (taken.empty()) return nullptr;
        auto own = std::make_shared<c::OwnLocks>();
        own->locks = std::move(taken);
        return new ql_lock(std::move(own), ticket->has_slot, ticket->desk);
    }
    const Result<ql_lock*> lock =
        ticket->desk->forked() ? detail::forked_error() : admit(std::move(taken));
    if (lock) return *lock;
    const auto guard = ticket->desk->lock();
    ticket->fail_late(lock.error());
    return nullptr;
} catch (const std::bad_alloc&) {
    return nullptr;
}

// ---- what a lock shows ----

int ql_held(const ql_lock* lock) {
    return std::all_of(lock->locks.begin(), lock->locks.end(), std::mem_fn(&Lock::held)) ? 1 : 0;
}
int64_t ql_remaining(const ql_lock* lock) {
    Nanos least = Nanos::max();
    for (const Lock& each : lock->locks) least = std::min(least, each.remaining());
    return c::in_ms(least);
}
uint64_t ql_fence(const ql_lock* lock) { return ql_fence_at(lock, 0); }
uint64_t ql_fence_at(const ql_lock* lock, size_t index) {
    return index < lock->locks.size() ? lock->locks[index].fence() : 0;
}
const char* ql_token(const ql_lock* lock) { return ql_token_at(lock, 0); }
const char* ql_resource(const ql_lock* lock) { return ql_resource_at(lock, 0); }
const char* ql_token_at(const ql_lock* lock, size_t index) {
    if (index >= lock->texts.size()) return nullptr;
    const ql_lock::Texts& its = lock->texts[index];
    return (lock->locks[index].token() == its.downgraded.data() ? its.downgraded : its.token)
        .data();
}
const char* ql_resource_at(const ql_lock* lock, size_t index) {
    return index < lock->texts.size() ? lock->texts[index].resource.c_str() : nullptr;
}
int ql_slot(const ql_lock* lock) { return ql_slot_at(lock, 0); }
int ql_slot_at(const ql_lock* lock, size_t index) {
    return lock->has_slots && index < lock->locks.size() ? lock->locks[index].slot() : -1;
}
int ql_votes(const ql_lock* lock) {
    int least = lock->locks[0].votes();
    for (const Lock& each : lock->locks) least = std::min(least, each.votes());
    return least;
}

ql_code ql_begin_block(ql_lock* lock) {
    const auto begins = [](const Lock& each) {
        return ServiceRef::set_use(each, detail::Use::work);
    };
    return !lock->desk->forked() && std::ranges::all_of(lock->locks, begins) ? QL_OK : QL_CLOSED;
}

void ql_keep_until_expiry(ql_lock* lock) {
    for (const Lock& each : lock->locks) ServiceRef::set_use(each, detail::Use::until_expiry);
}

void ql_keep_at_exit(ql_lock* lock, int64_t time) {
    for (const Lock& each : lock->locks) ServiceRef::keep_at_exit(each, c::ms(time));
}

ql_ticket* ql_lost(ql_lock* lock) {
    return c::new_ticket(lock->desk,
                         [&](ql_ticket& ticket) { lock->watches.add(ticket, lock->locks); });
}

// ---- changing a lock ----

ql_ticket* ql_extend(ql_lock* lock, int64_t ttl) {
    return on_all(*lock, [ttl](Lock& each) { return each.extend(c::ms(ttl)); });
}

ql_ticket* ql_downgrade(ql_lock* lock) try {
    const auto settle = [weak = std::weak_ptr(lock->own),
                         writers = writers_among(lock->locks)](JointResult& all) {
        if (const auto own = weak.lock()) settle_downgrade(all, *own, writers);
    };
    return on_all(*lock, std::mem_fn(&Lock::downgrade), settle);
} catch (const std::bad_alloc&) {
    return nullptr;
}

// ---- giving a lock up ----

ql_ticket* ql_release(ql_lock* lock) {
    lock->watches.end(*lock->desk);
    return on_all(*lock, std::mem_fn(&Lock::release));
}

ql_ticket* ql_end_block(ql_lock* lock) try {
    std::stop_source stop;
    const bool was_open = lock->watches.end(*lock->desk);
    ql_ticket* const ticket = on_all(*lock, [&](Lock& each) {
        if (!was_open) return Operation<void>::ready({});
        if (lock->watches.lost()) {
            return Operation<void>::ready(detail::noting_evictions(
                detail::lost_in_block_error(), detail::ServiceRef::met_evictions(each)));
        }
        return detail::end_block(each, stop.get_token());
    });
    if (ticket != nullptr) ticket->stop = std::move(stop);
    return ticket;
} catch (const std::bad_alloc&) {
    return nullptr;
}

ql_ticket* ql_release_after(ql_lock* lock, int64_t delay) {
    if (delay <= 0) return ql_release(lock);
    ql_ticket* const ticket =
        on_all(*lock, [delay](Lock& each) { return each.release_after(c::ms(delay)); });
    if (ServiceRef::was_given_up(lock->locks[0])) lock->watches.end(*lock->desk);
    return ticket;
}

ql_code ql_try_detach(ql_lock* lock, ql_error* error) try {
    if (const auto refused = check_detach(*lock)) return c::report(*refused, error);
    lock->watches.end(*lock->desk);
    for (Lock& each : lock->locks) each.detach();
    return QL_OK;
} catch (const std::bad_alloc&) {
    report_no_memory(error);
    return QL_NO_QUORUM;
}

void ql_detach(ql_lock* lock) {
    if (ql_try_detach(lock, nullptr) == QL_OK) return;
    const auto refused = std::ranges::find_if(
        lock->locks, [](const Lock& each) { return ServiceRef::check_detach(each).has_value(); });
    // A refused detach() only prints the warning.
    if (refused != lock->locks.end()) refused->detach();
}

const char* ql_try_hand_over(ql_lock* lock, ql_error* error) try {
    std::unique_lock guard(lock->handover_mutex, std::defer_lock);
    if (!lock->desk->forked()) guard.lock();  // In a child no lock is held, so this fails.
    auto handed = hand_over(lock->locks);
    if (!handed) {
        c::report(handed.error(), error);
        return nullptr;
    }
    lock->watches.end(*lock->desk);
    lock->handover = *std::move(handed);
    return lock->handover.c_str();
} catch (const std::bad_alloc&) {
    report_no_memory(error);
    return nullptr;
}

const char* ql_hand_over(ql_lock* lock) { return ql_try_hand_over(lock, nullptr); }

void ql_lock_free(ql_lock* lock) {
    if (lock == nullptr) return;
    if (lock->own) {
        lock->watches.end(*lock->desk);
    } else if (lock->desk->forked()) {
        // Leak the owner: the parent's threads may have been using its watches at the fork.
        (void)new (std::nothrow) std::shared_ptr<void>(std::move(lock->other_owner));
    }
    delete lock;
}

void c::let_expire(Desk& desk, std::shared_ptr<Lock> lock) {
    if (!ServiceRef::check_detach(*lock)) return lock->detach();
    // The strict guard forbids detaching this lock, so the service keeps confirming it until it
    // expires (rule E9).
    ServiceRef::end_renewals_by(*lock, /*end=*/{});
    desk.keep_until_expiry(std::move(lock));
}

void ql_lock_abandon(ql_lock* lock) try {
    if (lock == nullptr) return;
    if (lock->own) {
        for (Lock& each : lock->locks) c::let_expire(*lock->desk, {lock->own, &each});
    }
    ql_lock_free(lock);
} catch (const std::bad_alloc&) {  // NOLINT(bugprone-empty-catch): freeing would release it.
}
