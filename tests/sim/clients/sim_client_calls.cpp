// The calls of a client other than acquiring and holding its own locks. It inspects locks and
// nodes, uses tokens that may belong to others, locks by name, makes invalid requests, and closes
// the service. tests/tidy/workload.py names every public call and option that is neither here nor
// in sim_client.cpp or plan.cpp.
#include <algorithm>
#include <array>
#include <utility>

#include "tests/sim/clients/sim_client.h"
#include "tests/sim/record/entry.h"

namespace quorumlock::sim {

namespace {

/// After calls that do not matter to other clients.
constexpr Time kLongestPause = 50 * kMilli;

bool is_held(const Attempt& attempt) { return attempt.belief != nullptr && !attempt.belief->over; }

}  // namespace

// ---- inspecting ----

void SimClient::look_around() {
    if (luck_.chance(1, 2)) {
        look_at_nodes();
        return;
    }
    resource_ = static_cast<int>(luck_.below(plan_.ordinary));
    call("inspect", resource_);
    watch_ = watch("inspect",
                   service_.first_connections() + service_.call_limit(service_.options().max_ttl));
    allow_recheck();
    auto inspecting = resource_ % 2 == 0 ? service_.locks().inspect(name())
                                         : service_.locks().inspect_slots(name(), 3);
    inspecting.then(guarded([this](const Result<Inspection>& result) {
        finish("inspect", result ? nullptr : &result.error());
        if (result) judge_.labels.inspected(*result);
        later(luck_.scaled(kMilli, kLongestPause), Will::think);
    }));
}

detail::Unawaited SimClient::look_at_nodes() {
    call("nodes", -1);
    watch_ = watch("nodes", service_.first_connections());
    allow_recheck();
    const auto result = co_await service_.locks().nodes();
    if (dead_) co_return;
    finish("nodes", result ? nullptr : &result.error());
    if (result) bounds_.nodes(service_, result.value());
    if (is_open() && service_.locks().stats().operations > service_.stats().operations) {
        judge_.verdict.report("bounds", process_.name() + " counts operations that are not there");
    }
    later(luck_.scaled(kMilli, kLongestPause), Will::think);
}

// ---- tokens ----

/// The attempt that holds the resource, or held it last. Null: use a token that nobody ever had.
Attempt* SimClient::somebodys() noexcept {
    return luck_.chance(1, 4) ? nullptr : judge_.ledger.last_held(resource_);
}

/// Call this before a service of this process extends or releases what the token holds.
void SimClient::share(Attempt& attempt, bool released) {
    attempt.token_shared = true;
    attempt.by_hand = true;
    judge_.leftovers.left(attempt);
    if (!released) return;
    attempt.released_by |= 1U << process_.index();
    // The holder is not asked. It will notice the loss.
    // A preempted holder is ahead of the world: the end of its belief may be known, but yet to
    // come.
    const bool ends_later =
        attempt.belief != nullptr && attempt.belief->end > process_.world().now();
    attempt.broken = attempt.broken || is_held(attempt) || ends_later;
}

Operation<void> SimClient::use_token(Attempt* attempt, std::uint64_t way, Nanos ttl) {
    const bool released = way >= 4;
    if (attempt != nullptr) share(*attempt, released);
    const std::string token = attempt != nullptr ? attempt->token : std::string(32, 'f');
    if (!released) return service_.locks().extend(name(), token, ttl);
    if (way == 4) return service_.locks().release(name(), token);
    return service_.locks().break_lock(name(), token, "client " + std::to_string(index_));
}

void SimClient::use_a_token() {
    resource_ = static_cast<int>(luck_.below(plan_.ordinary));
    const Nanos ttl = plan_.ttls[luck_.below(plan_.ttls.size())];
    std::uint64_t way = luck_.below(6);
    Attempt* const attempt = somebodys();
    // Taking a lock from its holder excuses many faults. So usually take one that was given up.
    if (attempt != nullptr && is_held(*attempt) && luck_.chance(3, 4)) way = 0;
    call(way < 4 ? "extend by token" : "release or break by token", resource_);
    watch_ = watch("use of a token",
                   service_.first_connections() +
                       service_.call_limit(way < 4 ? ttl : service_.options().max_ttl));
    watch_->has_lock = way >= 4;
    allow_recheck();
    const Time called = process_.world().now();
    use_token(attempt, way, ttl).then(guarded([=, this](const Result<void>& result) {
        finish("use of a token", result ? nullptr : &result.error());
        if (result && way < 4 && attempt != nullptr)
            judge_.extended_by_token(*attempt, called, ttl);
        later(luck_.scaled(kMilli, kLongestPause), Will::think);
    }));
}

// ---- by name ----

void SimClient::acquire_by_name() {
    resource_ = static_cast<int>(luck_.below(plan_.ordinary));
    ttl_ = longest_ttl_ = plan_.ttls[luck_.below(plan_.ttls.size())];
    named_.emplace(NamedLocks::over(service_.locks()));
    judge_.leftovers.unlooked(process_.index(), resource_, 1);
    judge_.retries.asks(process_.index(), resource_, 1);
    judge_.queues.joins(process_, service_.number(), resource_, index_, Nanos(0), {});
    if (luck_.chance(1, 4)) block_in_vain();
    const Nanos round = service_.try_limit(ttl_);
    if (luck_.chance(1, 2)) {
        call("execute by name", resource_);
        watch_ = watch("execute by name",
                       round + service_.call_limit(ttl_) + Nanos(2 * service_.longest_lag()));
        allow_recheck();
        watch_->lingers = service_.call_limit(ttl_) + Nanos(service_.longest_lag());
        recorded(service_.process(), named_->execute_async(
                                         name(), [] {}, ttl_))
            .then(guarded([this](const Result<Execution<void>>& result) {
                if (result) (void)result->ran();
                finish("execute by name", result ? nullptr : &result.error());
                end_by_name();
            }));
        return;
    }
    call("try_acquire by name", resource_);
    watch_ = watch("try_acquire by name", round);
    allow_recheck();
    named_->try_acquire(name(), ttl_).then(guarded([this](const Result<bool>& got) {
        finish("try_acquire by name", got.has_value() ? nullptr : &got.error());
        if (!got.has_value() || !*got) return end_by_name();
        extend_by_name();
    }));
}

void SimClient::extend_by_name() {
    call("extend by name", resource_);
    watch_ = watch("extend by name", service_.call_limit(ttl_));
    watch_->has_lock = true;
    named_->extend(name(), ttl_).then(guarded([this](const Result<bool>& extended) {
        finish("extend by name", extended.has_value() ? nullptr : &extended.error());
        if (luck_.chance(1, 4)) return end_by_name();  // Destroying `named_` releases the lock.
        release_by_name();
    }));
}

void SimClient::release_by_name() {
    call("release by name", resource_);
    watch_ = watch("release by name", service_.call_limit(ttl_));
    watch_->has_lock = true;
    named_->release(name()).then(guarded([this](const Result<bool>& released) {
        finish("release by name", released.has_value() ? nullptr : &released.error());
        end_by_name();
    }));
}

void SimClient::end_by_name() {
    named_.reset();
    judge_.leftovers.unlooked(process_.index(), resource_, -1);
    judge_.retries.asks(process_.index(), resource_, -1);
    judge_.queues.leaves(process_.index(), index_);
    later(luck_.scaled(kMilli, kLongestPause), Will::think);
}

/// A blocking call on the callback thread fails at once: the function does not run, and nothing is
/// held.
void SimClient::block_in_vain() {
    bool ran = false;
    const auto run = [&ran] { ran = true; };
    if (luck_.chance(1, 2)) {
        (void)named_->execute(name(), run, ttl_).has_value();
    } else {
        (void)service_.locks().with_lock(name(), {.ttl = ttl_}, [&run](Lock&) { run(); });
    }
    if (!ran) return;
    judge_.verdict.report("answers", process_.name() + " ran under a lock that nobody waited for");
}

// ---- invalid requests ----

/// Durations at the limits of their type are refused, unless they mean "forever".
void SimClient::ask_too_much() {
    constexpr std::array<Nanos, 3> kBeyond{Nanos::max(), Nanos::min(), Nanos(-1)};
    const Nanos beyond = luck_.pick(kBeyond);
    resource_ = static_cast<int>(luck_.below(plan_.ordinary));
    AcquireOptions options;
    options.ttl = plan_.ttls.front();
    const std::uint64_t which = luck_.below(4);
    if (which == 0) options.ttl = beyond;
    if (which == 1) options.wait = std::min(beyond, Nanos(-1));
    if (which == 2) options.renew = Renewal(beyond);
    if (which == 3) options.renew = Renewal(Nanos(0), std::min(beyond, Nanos(-1)));
    call("acquire, with a time beyond its bounds", resource_);
    watch_ = watch("wrong acquire", Nanos(kMilli));
    service_.locks().acquire(name(), options).then(guarded([this](const Result<Lock>& result) {
        finish("wrong acquire", result ? nullptr : &result.error());
        if (result) judge_.verdict.report("answers", "a time beyond its bounds was accepted");
        later(luck_.scaled(kMilli, kLongestPause), Will::think);
    }));
}

// ---- closing ----

void SimClient::close_service() {
    call("close", -1);
    const bool spares = (service_.number() + process_.index()) % 2 == 0;
    // Everything else ends with the close, except the calls on a lock that it spares.
    judge_.deadlines.cut_all(process_, by_any_clock(service_.longest_lag() + kLook), spares);
    watch_ = watch("close", service_.options().drain_timeout);
    if (spares) {
        judge_.leftovers.spares(process_.index(), service_.number());
    } else {
        judge_.exclusion.closing(process_);
    }
    Operation<void> closing = spares ? service_.close() : service_.close_now();
    closing.then(guarded([this](const Result<void>& result) { on_closed(result); }));
}

/// Starts calls of all kinds whose results are ignored. At the same moment another thread gives up
/// the lock. All of this reaches the loop at once, in this order.
void SimClient::close_in_a_crowd() {
    process_.lead([this] {
        const Nanos ttl = plan_.ttls[luck_.below(plan_.ttls.size())];
        if (luck_.chance(1, 2)) {
            if (attempt_ != nullptr) attempt_->by_hand = true;
            (void)lock_->extend(ttl);
        }
        for (int calls = luck_.number(0, 2); calls > 0; --calls) {
            Attempt* const attempt = somebodys();
            const std::uint64_t way = luck_.below(5);
            (void)use_token(attempt, way, ttl);
        }
        if (luck_.chance(1, 4)) (void)service_.locks().inspect(name());
        if (luck_.chance(1, 4)) (void)service_.locks().nodes();
        const std::uint64_t end = luck_.below(4);
        if (end == 0) (void)lock_->release();
        close_service();
        drop_lock(end >= 2);
    });
}

void SimClient::on_closed(const Result<void>& result) {
    finish("close", result ? nullptr : &result.error());
    lingering_ = true;
    service_.when_ended(guarded([this](const Result<void>& last) {
        lingering_ = false;
        service_.closed(last, judge_.leftovers);
        if (!stopped_) service_.open();
        later(luck_.scaled(kMilli, kLongestPause), Will::think);
    }));
}

}  // namespace quorumlock::sim
