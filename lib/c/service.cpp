// The services and locks of the C interface.
#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <functional>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <system_error>
#include <utility>

#include <quorumlock/detail/for_c.h>
#include <quorumlock/detail/own_callbacks.h>
#include <quorumlock/election.h>
#include <quorumlock/handover.h>
#include <quorumlock/telemetry/prometheus.h>
#include <quorumlock/token.h>

#include "lib/base/bounds.h"
#include "lib/c/events.h"
#include "lib/c/loss_watches.h"
#include "lib/c/ticket.h"
#include "lib/c/wake.h"

using namespace quorumlock;
using c::ticket_for;

namespace {

Nanos ms(std::int64_t count) { return clamped<std::chrono::milliseconds>(count); }

void set(Nanos& option, std::int64_t given) {
    if (given != 0) option = given == QL_ZERO ? Nanos{0} : ms(given);
}

/// Copies the caller's struct, whose size depends on the caller's header. If that header is older,
/// the missing options are zero. If it is newer, the options that this library does not know must
/// be zero, because they would have no effect.
template <class T>
Result<T> whole(const T* given, const char* name) {
    T all{};
    if (given == nullptr) return all;
    const std::size_t size = given->size;
    if (size <= sizeof(all.size) || size > 4096) {
        return Error(Errc::invalid_argument, std::string(name) + ".size must be sizeof(" + name +
                                                 "), not " + std::to_string(size));
    }
    const auto* bytes = reinterpret_cast<const unsigned char*>(given);
    if (size > sizeof all && std::any_of(bytes + sizeof all, bytes + size,
                                         [](unsigned char byte) { return byte != 0; })) {
        return Error(Errc::unsupported, std::string(name) +
                                            " has an option that this version of the library does "
                                            "not know; it is older than your header");
    }
    std::memcpy(&all, given, std::min(size, sizeof all));
    return all;
}

/// Checks what only the C interface has. The service checks the rest.
Result<ServiceOptions> service_options(const Result<ql_service_options>& all) {
    if (!all) return all.error();
    if (static_cast<unsigned>(all->events) > QL_EVENTS_DEBUG) {
        return Error(Errc::invalid_argument, "events must be one of ql_event_mode");
    }
    ServiceOptions options;
    set(options.max_ttl, all->max_ttl);
    set(options.node_timeout, all->node_timeout);
    set(options.connect_timeout, all->connect_timeout);
    set(options.min_validity, all->min_validity);
    set(options.drain_timeout, all->drain_timeout);
    set(options.fence_retention, all->fence_retention);
    set(options.retry_delay, all->retry_delay);
    set(options.retry_delay_max, all->retry_delay_max);
    if (all->drift_factor != 0) options.drift_factor = all->drift_factor;
    if (all->drift_factor == static_cast<double>(QL_ZERO)) options.drift_factor = 0;
    if (all->max_backlog != 0) options.max_backlog = all->max_backlog;
    switch (all->restart_guard) {
        case QL_GUARD_AUTOMATIC:
            break;
        case QL_GUARD_STRICT:
            options.restart_guard = RestartGuard::strict;
            break;
        case QL_GUARD_OFF:
            options.restart_guard = RestartGuard::off;
            break;
        default:
            return Error(Errc::invalid_argument, "restart_guard must be one of ql_restart_guard");
    }
    if (all->client_name != nullptr) options.client_name = all->client_name;
    if (all->label != nullptr) options.label = all->label;
    if (all->prefix != nullptr) options.prefix = all->prefix;
    return options;
}

/// What an operation can do besides the options that all have.
enum class Takes : std::uint8_t { nothing, slots, run_key };

/// `given` may be null. An option that the operation cannot honour is refused.
Result<ql_acquire_options> checked_options(const ql_acquire_options* given, Takes takes) {
    auto all = whole(given, "ql_acquire_options");
    if (all && (all->wait < 0 || all->max_hold < 0)) {
        return Error(Errc::invalid_argument,
                     std::string(all->wait < 0 ? "wait" : "max_hold") + " must not be negative");
    }
    if (all && all->renew == QL_RENEW_OFF && (all->renew_every != 0 || all->max_hold != 0)) {
        return Error(Errc::invalid_argument, "renew_every or max_hold is set, but renew is off");
    }
    if (all && all->slots != 0 && takes != Takes::slots) {
        return Error(Errc::invalid_argument,
                     "slots is for a single name, not for several or for a job");
    }
    if (all && all->permits != 0 && all->slots == 0) {
        return Error(Errc::invalid_argument, "permits needs slots, the size of the semaphore");
    }
    if (all && (all->run_key != nullptr || all->again != 0) && takes != Takes::run_key) {
        return Error(Errc::invalid_argument, "run_key and again are for ql_once()");
    }
    if (all && all->parallel != 0 && takes != Takes::run_key) {
        return Error(Errc::invalid_argument, "parallel is for ql_once()");
    }
    if (all && all->run_key != nullptr && *all->run_key == '\0') {
        return Error(Errc::invalid_argument, "run_key is empty");
    }
    return all;
}

Renewal renewal_of(const ql_acquire_options& all, bool by_default) {
    if (all.renew == QL_RENEW_OFF) return false;
    if (all.renew == 0 && all.renew_every == 0 && all.max_hold == 0) return by_default;
    return {ms(all.renew_every), ms(all.max_hold)};
}

/// Several locks are always renewed until the caller has them all.
Result<std::vector<Lock>> end_renewals(Result<std::vector<Lock>> locks) {
    if (!locks) return locks;
    for (const Lock& lock : *locks) detail::stop_renewing(lock);
    return locks;
}

/// A default TTL follows a smaller max_ttl.
Nanos ttl_of(std::int64_t given, Nanos by_default, Nanos max_ttl) {
    return given != 0 ? ms(given) : std::min(by_default, max_ttl);
}

AcquireOptions acquire_options(const ql_acquire_options& all, Nanos max_ttl) {
    AcquireOptions options;
    auto& [ttl, wait, renew, fence, shared] = options;  // A new option fails to compile here.
    ttl = ttl_of(all.ttl, ttl, max_ttl);
    set(wait, all.wait);
    renew = renewal_of(all, false);
    fence = all.no_fence == 0;
    shared = all.shared != 0;
    return options;
}

int permits_of(const ql_acquire_options& all) {
    constexpr std::int64_t kMax = std::numeric_limits<int>::max();
    return all.permits == QL_ZERO ? 0 : static_cast<int>(std::clamp(all.permits, -kMax, kMax));
}

/// Turns NULL into an empty name or token, which is refused with a message. NULL itself would crash
/// the program.
const char* text(const char* given) { return given == nullptr ? "" : given; }

/// Several operations that share a ticket. Its result is the first error, if there is one.
struct Together {
    /// All operations are done.
    ~Together() {
        if (ticket == nullptr) return;
        ticket->name = std::move(name);
        ticket->end(std::move(result));
    }
    ql_ticket* ticket = nullptr;  ///< Null until all have started: memory may run out before that.
    std::mutex mutex;
    Result<void> result;
    std::string name;  ///< Of the lock that failed.
};

}  // namespace

struct ql_service {
    LockService locks;
    std::shared_ptr<c::Desk> desk;
    std::shared_ptr<c::Events> events;
    std::shared_ptr<PrometheusMetrics> metrics;
    Nanos max_ttl;
};

struct ql_lock {
    ql_lock(std::vector<Lock> all, std::shared_ptr<c::Job> its_job, const ql_ticket& ticket)
        : own(std::move(all)),
          job(std::move(its_job)),
          locks(job ? std::span(&job->turn.lock(), 1) : std::span(own.data(), own.size())),
          has_slots(ticket.has_slot && std::ranges::count(locks, -1, &Lock::slot) == 0),
          desk(ticket.desk) {
        for (const Lock& lock : locks) {
            Texts& its = texts.emplace_back(Texts{std::string(lock.resource())});
            Token token;
            lock.token().copy(token.hex.data(), Token::kLength);
            std::ranges::copy(token.hex, its.token.begin());
            std::ranges::copy(token.for_reader().hex, its.downgraded.begin());
        }
    }

    c::LossWatches& watches() { return job ? job->watches : own_watches; }

    /// Starts an operation on each lock.
    template <class F>
    ql_ticket* on_all(F start) {
        if (locks.size() == 1) {
            return ticket_for(desk, texts[0].resource, [&](auto&) { return start(locks[0]); });
        }
        return c::new_ticket(desk, [&](ql_ticket& ticket) {
            const auto all = std::make_shared<Together>();
            for (Lock& lock : locks) {
                start(lock).then([all, name = std::string(lock.resource())](Result<void> one) {
                    const std::lock_guard guard(all->mutex);
                    if (one || !all->result) return;
                    all->result = std::move(one);
                    all->name = name;
                });
            }
            all->ticket = &ticket;
        });
    }

    std::vector<Lock> own;              ///< One, or one for each name or permit.
    const std::shared_ptr<c::Job> job;  ///< Or else the job that owns the lock.
    const std::span<Lock> locks;
    struct Texts {
        std::string resource;
        std::array<char, Token::kLength + 1> token{}, downgraded{};
    };
    std::vector<Texts> texts;  ///< Of each lock, with a null byte.
    const bool has_slots;
    const std::shared_ptr<c::Desk> desk;
    c::LossWatches own_watches;
    std::mutex handover_mutex;
    std::string handover;  ///< Set once, by ql_hand_over().
};

// ---- the service ----

ql_service* ql_open(const char* uris, const ql_service_options* options, ql_error* error) {
    const auto fail = [error](const Error& why) -> ql_service* {
        if (error == nullptr) return nullptr;
        error->code = static_cast<ql_code>(why.code());
        const std::string text = why.to_string();
        const std::size_t size = std::min(text.size(), sizeof error->message - 1);
        std::memcpy(error->message, text.data(), size);
        error->message[size] = '\0';
        return nullptr;
    };
    try {
        const auto given = whole(options, "ql_service_options");
        auto all = service_options(given);
        if (!all) return fail(all.error());
        auto desk = std::make_shared<c::Desk>(given->events == QL_EVENTS_PRINT);
        if (desk->fd() < 0) {
            return fail(Error(Errc::no_quorum, "cannot open an event descriptor: " +
                                                   std::generic_category().message(errno)));
        }
        auto events = std::make_shared<c::Events>(desk, given->events);
        auto metrics = std::make_shared<PrometheusMetrics>();
        all->observer =
            std::make_shared<Observers>(std::vector<std::shared_ptr<Observer>>{metrics, events});
        const Nanos max_ttl = all->max_ttl;
        auto locks = LockService::open(text(uris), *std::move(all));
        if (!locks) return fail(locks.error());
        desk->runner = detail::run_callbacks_in_callers(*locks);
        return new ql_service{*std::move(locks), std::move(desk), std::move(events),
                              std::move(metrics), max_ttl};
    } catch (const std::exception& out_of_memory) {
        return fail(Error(Errc::no_quorum, out_of_memory.what()));
    }
}

ql_ticket* ql_close(ql_service* service) {
    return c::new_ticket(service->desk, [&](ql_ticket& ticket) {
        service->locks.close().then([&ticket, events = service->events](Result<void> result) {
            events->end();
            ticket.end(std::move(result));
        });
    });
}

void ql_service_free(ql_service* service) {
    if (service == nullptr) return;
    (void)service->locks.close().get();
    service->events->end();
    if (service->desk->unread_acquires > 0) {
        service->desk->warn(
            "nobody took the result of an acquire: it returns a ticket, and you hold the lock only "
            "after ql_wait() and ql_take_lock()");
    }
    delete service;
}

int ql_inherited(const ql_service* service) { return service->desk->forked() ? 1 : 0; }

int ql_next_event(ql_service* service, ql_event* event) {
    return service->events->next(event) ? 1 : 0;
}

ql_ticket* ql_await_event(ql_service* service) {
    return c::new_ticket(service->desk, [&](ql_ticket& ticket) { service->events->await(ticket); });
}

size_t ql_metrics(const ql_service* service, char* text, size_t size) {
    if (size > 0) text[0] = '\0';
    if (service->desk->forked()) return 0;
    try {
        const std::string all = service->metrics->text();
        if (size > 0) text[all.copy(text, size - 1)] = '\0';
        return all.size();
    } catch (const std::bad_alloc&) {
        return 0;
    }
}

int ql_fd(const ql_service* service) { return service->desk->fd(); }

void quorumlock_wake_with(ql_service* service, void (*wake)(void*), void* argument) {
    service->desk->wake_with(wake, argument);
}

int quorumlock_turn(ql_service* service) {
    const auto runner = service->desk->runner.lock();
    return runner && !runner->forked() && runner->take_one_turn() ? 1 : 0;
}

ql_ticket* ql_next(ql_service* service) {
    const auto guard = service->desk->lock();
    return service->desk->next();
}

// ---- operations ----

ql_ticket* ql_acquire(ql_service* service, const char* resource,
                      const ql_acquire_options* options) {
    return c::new_ticket(service->desk, [&](ql_ticket& ticket) {
        const std::string_view name = ticket.name = text(resource);
        const std::stop_token stop = ticket.begin_acquire();
        const auto end = [&ticket](auto result) { ticket.end(std::move(result)); };
        const auto all = checked_options(options, Takes::slots);
        if (!all) return Operation<Lock>::ready(all.error()).then(end);
        const AcquireOptions its = acquire_options(*all, service->max_ttl);
        LockService& locks = service->locks;
        ticket.has_slot = all->slots != 0;
        if (!ticket.has_slot) return locks.acquire(name, its, stop).then(end);
        if (all->permits == 0) return locks.acquire_slot(name, all->slots, its, stop).then(end);
        locks.acquire_slots(name, all->slots, permits_of(*all), its, stop).then(end);
    });
}

ql_ticket* ql_acquire_all(ql_service* service, const char* const* names, size_t count,
                          const ql_acquire_options* options) {
    return ticket_for(service->desk, "", [&](ql_ticket& ticket) {
        const std::stop_token stop = ticket.begin_acquire();
        const auto all = checked_options(options, Takes::nothing);
        if (!all) return Operation<std::vector<Lock>>::ready(all.error());
        // Copy at most 101 names: acquire_all() refuses more than 100.
        std::vector<std::string> all_names(names == nullptr ? 0
                                                            : std::min<std::size_t>(count, 101));
        std::transform(names, names + all_names.size(), all_names.begin(), text);
        auto locks = service->locks.acquire_all(std::move(all_names),
                                                acquire_options(*all, service->max_ttl), stop);
        if (all->renew != QL_RENEW_OFF) return locks;
        return detail::and_then<std::vector<Lock>>(std::move(locks), end_renewals);
    });
}

ql_ticket* ql_adopt(ql_service* service, const char* handover, const ql_acquire_options* options) {
    return ticket_for(service->desk, "", [&](ql_ticket& ticket) {
        using Locks = Operation<std::vector<Lock>>;
        (void)ticket.begin_acquire();
        const auto all = checked_options(options, Takes::nothing);
        if (!all) return Locks::ready(all.error());
        if (all->wait != 0 || all->no_fence != 0 || all->shared != 0) {
            return Locks::ready(
                Error(Errc::invalid_argument, "wait, no_fence and shared are not for ql_adopt()"));
        }
        AdoptOptions adopting{.renew = renewal_of(*all, true)};
        adopting.ttl = ttl_of(all->ttl, adopting.ttl, service->max_ttl);
        ticket.has_slot = true;  // If the name is that of a slot.
        return adopt_all(service->locks, text(handover), adopting);
    });
}

ql_ticket* ql_campaign(ql_service* service, const char* name, int64_t ttl) {
    return ticket_for(service->desk, text(name), [&](ql_ticket& ticket) {
        return detail::campaign(service->locks, text(name),
                                ttl_of(ttl, ElectionOptions{}.ttl, service->max_ttl),
                                ticket.begin_acquire());
    });
}

ql_ticket* ql_observe_leader(ql_service* service, const char* name, const char* known) {
    return ticket_for(service->desk, text(name), [&](ql_ticket& ticket) {
        ticket.stop = std::stop_source();
        std::optional<std::string_view> holder;
        if (known != nullptr) holder = known;
        return observe_leader(service->locks, text(name), holder, ticket.stop.get_token());
    });
}

ql_ticket* ql_extend_token(ql_service* service, const char* resource, const char* token,
                           int64_t ttl) {
    return ticket_for(service->desk, text(resource), [&](auto&) {
        return service->locks.extend(text(resource), text(token), ms(ttl));
    });
}

ql_ticket* ql_release_token(ql_service* service, const char* resource, const char* token) {
    return ticket_for(service->desk, text(resource),
                      [&](auto&) { return service->locks.release(text(resource), text(token)); });
}

ql_ticket* ql_break_lock(ql_service* service, const char* resource, const char* token,
                         const char* by) {
    return ticket_for(service->desk, text(resource), [&](auto&) {
        return service->locks.break_lock(text(resource), text(token), text(by));
    });
}

ql_ticket* ql_inspect(ql_service* service, const char* resource) {
    return ticket_for(service->desk, text(resource),
                      [&](auto&) { return service->locks.inspect(text(resource)); });
}

ql_ticket* ql_inspect_slots(ql_service* service, const char* name, int slots) {
    return ticket_for(service->desk, text(name),
                      [&](auto&) { return service->locks.inspect_slots(text(name), slots); });
}

ql_ticket* ql_nodes(ql_service* service) {
    return ticket_for(service->desk, "", [&](auto&) { return service->locks.nodes(); });
}

ql_ticket* ql_set_password(ql_service* service, const char* password, const char* node) {
    return ticket_for(service->desk, "", [&](auto&) {
        return service->locks.set_password(text(password), text(node));
    });
}

// ---- jobs ----

ql_ticket* ql_once(ql_service* service, const char* job, int64_t period,
                   const ql_acquire_options* options) {
    return ticket_for(service->desk, text(job), [&](ql_ticket& ticket) {
        const auto all = checked_options(options, Takes::run_key);
        if (!all) return Operation<detail::JobTurn>::ready(all.error());
        OnceOptions once = OnceOptions::from(acquire_options(*all, service->max_ttl));
        once.key = text(all->run_key);
        once.again = all->again != 0;
        once.parallel = all->parallel != 0;
        ticket.stop = std::stop_source();
        return detail::begin_job(service->locks, text(job), ms(period), once,
                                 ticket.stop.get_token());
    });
}

int ql_must_run(ql_ticket* once) {
    std::shared_ptr<c::Job> late;
    {
        const auto guard = once->desk->lock();
        if (!once->job || once->desk->forked()) return 0;
        once->job->begun = once->job->begun || once->job->turn.lock().held();
        if (once->job->begun) return 1;
        late.swap(once->job);  // Another machine may run the job.
        once->end_early(late->turn.lock());
    }
    c::abandon(*late, *once->desk);
    return 0;
}

ql_lock* ql_job_lock(ql_ticket* once) {
    if (ql_must_run(once) == 0) return nullptr;
    try {
        const auto guard = once->desk->lock();
        return once->job ? new ql_lock({}, once->job, *once) : nullptr;
    } catch (const std::bad_alloc&) {
        return nullptr;
    }
}

ql_ticket* ql_end_job(ql_ticket* once, int succeeded) {
    return ticket_for(once->desk, once->name, [&](auto&) {
        if (once->desk->forked()) {
            return Operation<Once>::ready(
                Error(Errc::closed, "this job belongs to the parent process"));
        }
        auto guard = once->desk->lock();
        const std::shared_ptr<c::Job> job = std::move(once->job);
        guard.unlock();
        if (!job) {
            return Operation<Once>::ready(Error(
                Errc::invalid_argument, "this job was not to be run here, or has ended before"));
        }
        job->watches.end(*once->desk);
        return job->turn.end({.succeeded = succeeded != 0});
    });
}

ql_ticket* ql_job_history(ql_service* service, const char* job) {
    return ticket_for(service->desk, text(job),
                      [&](auto&) { return job_history(service->locks, text(job)); });
}

// ---- locks ----

ql_lock* ql_take_lock(ql_ticket* ticket) {
    std::vector<Lock> taken;
    {
        const auto guard = ticket->desk->lock();
        if (ticket->done()) ticket->mark_read();
        if (ticket->locks.empty()) return nullptr;
        taken.swap(ticket->locks);
        const auto ended = std::find_if_not(taken.begin(), taken.end(), std::mem_fn(&Lock::held));
        if (ended != taken.end()) {
            ticket->end_early(*ended);
            return nullptr;
        }
    }
    try {
        return new ql_lock(std::move(taken), nullptr, *ticket);
    } catch (const std::bad_alloc&) {
        return nullptr;
    }
}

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

ql_ticket* ql_extend(ql_lock* lock, int64_t ttl) {
    return lock->on_all([ttl](Lock& each) { return each.extend(ms(ttl)); });
}

ql_ticket* ql_downgrade(ql_lock* lock) {
    return lock->on_all([](Lock& each) { return each.downgrade(); });
}

ql_ticket* ql_release(ql_lock* lock) {
    lock->watches().end(*lock->desk);
    return lock->on_all([](Lock& each) { return each.release(); });
}

ql_ticket* ql_lost(ql_lock* lock) {
    return c::new_ticket(lock->desk,
                         [&](ql_ticket& ticket) { lock->watches().add(ticket, lock->locks); });
}

void ql_detach(ql_lock* lock) {
    const auto refused =
        std::find_if_not(lock->locks.begin(), lock->locks.end(), detail::may_detach);
    if (refused != lock->locks.end()) return refused->detach();  // It only warns.
    lock->watches().end(*lock->desk);
    for (Lock& each : lock->locks) each.detach();
}

void quorumlock_stop_renewing(ql_lock* lock) {
    for (const Lock& each : lock->locks) detail::stop_renewing(each);
}

const char* ql_hand_over(ql_lock* lock) try {
    if (lock->desk->forked()) return nullptr;
    const std::lock_guard guard(lock->handover_mutex);
    auto handed = hand_over(lock->locks);
    if (!handed) return nullptr;
    lock->watches().end(*lock->desk);
    lock->handover = *std::move(handed);
    return lock->handover.c_str();
} catch (const std::bad_alloc&) {
    return nullptr;
}

void ql_lock_free(ql_lock* lock) {
    if (lock == nullptr) return;
    lock->own_watches.end(*lock->desk);
    delete lock;
}
