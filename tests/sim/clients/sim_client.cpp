#include "tests/sim/clients/sim_client.h"

#include <algorithm>
#include <utility>

#include "lib/service/handles/service_ref.h"
#include "lib/service/loop/core.h"

namespace quorumlock::sim {

SimClient::SimClient(SimService& service, Judge& judge, Bounds& bounds, const Plan& plan, int index)
    : service_(service),
      process_(service.process()),
      judge_(judge),
      bounds_(bounds),
      plan_(plan),
      index_(index),
      luck_(plan.seed, Luck::workload, static_cast<std::uint64_t>(index)),
      left_(plan.clients[static_cast<std::size_t>(index)].operations) {}

SimClient::~SimClient() = default;

void SimClient::start() { later(luck_.between(0, 20 * kMilli), Will::think); }

void SimClient::stop() {
    stopped_ = true;
    if (lock_ && will_ == Will::use && watch_ == nullptr) later(0, Will::use);
}

bool SimClient::idle() const noexcept {
    return dead_ || (watch_ == nullptr && !lock_ && !waiting_ && !lingering_);
}

void SimClient::die() {
    dead_ = true;
    if (loss_ != nullptr) judge_.loss.forget(*loss_);
    process_.world().disarm(step_);
}

void SimClient::bury() {
    if (belief_ != nullptr) judge_.exclusion.let_go(*belief_);
    on_loss_.reset();
    waiting_.reset();
    lock_.reset();
    named_.reset();
}

Watch* SimClient::watch(const char* what, Nanos bound) {
    return judge_.deadlines.begin(process_, what, bound + by_any_clock(service_.longest_lag()));
}

void SimClient::call(const char* what, int resource) {
    process_.world().trace().note(process_.time(), Mark::call, static_cast<std::uint64_t>(index_),
                                  std::string_view(what), [&] {
                                      std::string text = "client " + std::to_string(index_) + " (" +
                                                         process_.name() + ") calls " + what;
                                      if (resource >= 0) text += " r" + std::to_string(resource);
                                      return text;
                                  });
}

void SimClient::finish(const char* what, const Error* error) {
    if (watch_ != nullptr) judge_.deadlines.end(*std::exchange(watch_, nullptr));
    const auto code = error == nullptr ? 0U : static_cast<unsigned>(error->code());
    process_.world().trace().note(
        process_.time(), Mark::result, static_cast<std::uint64_t>(index_), code, [&] {
            return "client " + std::to_string(index_) + " (" + process_.name() + "): " + what +
                   (error == nullptr ? " ok" : std::string(" failed, ") + error->message());
        });
}

// ---- what comes next ----

void SimClient::later(Time pause, Will then) {
    will_ = then;
    process_.world().arm(step_, process_.time() + pause);
}

void SimClient::step() {
    if (dead_) return;
    if (const Time runs = process_.stopped_until(); runs > process_.world().now()) {
        process_.world().arm(step_, runs);
        return;
    }
    switch (will_) {
        case Will::think:
            begin_something();
            break;
        case Will::give_up:
            if (!waiting_ && watch_ == nullptr) break;
            call(taking_ == Taking::stop ? "cancel" : "drop", resource_);
            if (taking_ == Taking::stop) {
                if (watch_ != nullptr) {
                    judge_.deadlines.cut(*watch_, by_any_clock(service_.longest_lag()));
                }
                judge_.queues.leaves(process_.index(), index_);
                stop_->request_stop();
            } else {
                // Nobody has checked whether the operation ended in time. If it has not ended, it
                // is not late either.
                if (waiting_->done()) judge_.deadlines.forget(*watch_);
                finish("dropped acquire", nullptr);
                judge_.queues.leaves(process_.index(), index_);
                waiting_.reset();
                judge_.leftovers.unlooked(process_.index(), resource_, -1);
                judge_.retries.asks(process_.index(), resource_, -1);
                later(luck_.scaled(kMilli, 50 * kMilli), Will::think);
            }
            break;
        case Will::collect:
            if (!waiting_->done()) return later(kLook, Will::collect);
            {
                Operation<Lock> done = *std::move(waiting_);
                waiting_.reset();
                judge_.leftovers.unlooked(process_.index(), resource_, -1);
                on_acquired(done.get());
            }
            break;
        case Will::use:
            use();
            break;
    }
    if (process_.after_turn) process_.after_turn();
}

void SimClient::begin_something() {
    if (stopped_ || left_ <= 0) return;
    if (!is_open()) {
        return later(luck_.scaled(kMilli, 50 * kMilli), Will::think);
    }
    --left_;
    const std::uint64_t what = luck_.below(100);
    if (what < 88) {
        acquire();
    } else if (what < 91) {
        look_around();
    } else if (what < 94) {
        use_a_token();
    } else if (what < 97) {
        acquire_by_name();
    } else if (what < 98) {
        ask_too_much();
    } else {
        close_service();
    }
}

// ---- acquiring ----

void SimClient::acquire() {
    resource_ = static_cast<int>(luck_.below(plan_.ordinary));
    ttl_ = plan_.ttls[luck_.below(plan_.ttls.size())];
    AcquireOptions options;
    options.ttl = ttl_;
    options.fence = !luck_.chance(1, 6);
    options.label = label_ = judge_.labels.draw();
    floor_ = judge_.fences.highest(resource_);
    if (luck_.chance(3, 4)) options.wait = Nanos(luck_.scaled(5 * kMilli, plan_.busy / 2));
    if (service_.options().retry_delay == Nanos(0)) {
        options.wait = std::min(options.wait, Nanos(5 * kMilli));
    }
    options.renew = false;
    const bool takes_default = resource_ % 2 == 0;
    // A sidecar does not support renewal, and returns the error at once.
    if (!plan_.dapr && luck_.chance(1, 3)) {
        options.renew = takes_default ? Renewal() : Renewal(true);
        if (luck_.chance(1, 3)) options.renew.every = std::max(Nanos(kMilli), options.ttl / 4);
        if (luck_.chance(1, 3)) options.renew.max_hold = 2 * options.ttl;
    }
    renewal_ = options.renew;
    if (plan_.dapr && takes_default) options.renew = {};  // There the default does not renew.
    taking_ = Taking::callback;
    const std::uint64_t way = luck_.below(16);
    if (way == 0) taking_ = Taking::drop;
    if (way == 1 || way == 2) taking_ = Taking::stop;
    if (way == 3 || way == 4) taking_ = Taking::poll;
    stop_.reset();
    std::stop_token stop;
    if (taking_ == Taking::stop) stop = stop_.emplace().get_token();
    call(options.wait == Nanos(0) ? "try_acquire" : "acquire", resource_);
    // Rules T5 and A9: a waiting acquire ends by its deadline, and a try-acquire by the time limit
    // of the round. Either may first have to wait for the first connections.
    const Nanos round = service_.first_connections() + 2 * service_.round_limit(ttl_);
    called_at_ = process_.world().now();
    fenced_ = options.fence;
    if (way < 3 && options.wait > Nanos(0) && !asks_without_pause() && luck_.chance(1, 4)) {
        options.wait = limits::kMaxWait;  // The client will give up the acquire.
    }
    const Nanos bound = options.wait > Nanos(0) ? options.wait : service_.try_limit(ttl_);
    watch_ = watch("acquire", bound + (taking_ == Taking::poll ? by_any_clock(kLook) : Nanos(0)));
    if (options.wait == Nanos(0)) allow_recheck();
    const Time longest =
        options.wait > Nanos(0) ? std::min(options.wait.count(), plan_.busy / 2) : round.count();
    deadline_ = options.wait > Nanos(0) ? process_.reading() + options.wait.count() : 0;
    const std::string& name = plan_.resources[static_cast<std::size_t>(resource_)];
    wait_ = options.wait;
    if (wait_ > Nanos(0)) {
        took(service_.locks().acquire(name, options, stop), longest);
    } else {
        // `wait` has no effect here: hazard 29 of docs/internals/safety.md.
        options.wait = Nanos(kSecond);
        took(service_.locks().try_acquire(name, options, stop), longest);
    }
}

void SimClient::took(Operation<Lock> operation, Time longest) {
    judge_.retries.asks(process_.index(), resource_, 1);
    std::function<bool()> looks;
    if (taking_ == Taking::poll || taking_ == Taking::drop) {
        looks = [this] { return !waiting_ || waiting_->done(); };
    }
    judge_.queues.joins(process_, service_.number(), resource_, index_, wait_, std::move(looks));
    if (taking_ == Taking::callback || taking_ == Taking::stop) {
        operation.then(guarded([this](Result<Lock> result) { on_acquired(std::move(result)); }));
        if (taking_ == Taking::stop) later(luck_.scaled(kMicro, 2 * longest), Will::give_up);
        return;
    }
    waiting_.emplace(std::move(operation));
    judge_.leftovers.unlooked(process_.index(), resource_, 1);
    if (taking_ == Taking::poll) return later(kLook, Will::collect);
    later(luck_.scaled(kMicro, 2 * longest), Will::give_up);
}

void SimClient::on_acquired(Result<Lock> result) {
    finish("acquire", result ? nullptr : &result.error());
    judge_.retries.asks(process_.index(), resource_, -1);
    judge_.queues.granted(process_.index(), index_,
                          result ? judge_.ledger.find(result->token()) : nullptr);
    process_.world().disarm(step_);
    if (last_) {
        const auto done = std::exchange(last_, nullptr);
        const bool got = result.has_value();
        if (got) {
            // The old handle is destroyed.
            if (belief_ != nullptr) judge_.exclusion.let_go(*belief_);
            lock_.emplace(std::move(result).value());
            judge_.fences.granted(process_, *lock_, resource_, floor_);
            belief_ = judge_.exclusion.granted(process_, *lock_);
            attempt_ = judge_.ledger.find(lock_->token());
        }
        return done(got);
    }
    if (!result) {
        judge_.answers.acquire_failed(process_, result.error(), deadline_);
        if (deadline_ == 0) {
            judge_.answers.try_failed(process_, result.error(), resource_, called_at_,
                                      fenced_ && !plan_.dapr);
        }
        return later(luck_.scaled(kMilli, 200 * kMilli), Will::think);
    }
    lock_.emplace(std::move(result).value());
    longest_ttl_ = ttl_;
    if (!plan_.dapr) judge_.labels.granted(*lock_, label_);
    judge_.answers.granted(process_, *lock_, service_.options().min_validity);
    judge_.fences.granted(process_, *lock_, resource_, floor_);
    belief_ = judge_.exclusion.granted(process_, *lock_);
    attempt_ = judge_.ledger.find(lock_->token());
    if (attempt_ != nullptr) judge_.renewals.granted(process_, *attempt_, renewal_);
    uses_ = 0;
    if (belief_ != nullptr && luck_.chance(1, 2)) ask_for_loss();
    hold_on();
}

/// The lock may already be lost.
void SimClient::ask_for_loss() {
    loss_ = judge_.loss.watch(*belief_, service_.longest_lag());
    on_loss_.emplace(lock_->lost(), [this] { judge_.loss.notified(*loss_); });
}

// ---- holding ----

void SimClient::hold_on() {
    if ((renewal_.on || ttl_ > plan_.trusted(ttl_)) && luck_.chance(1, 4)) {
        // The purpose of renewal: work that takes longer than the lease, whatever goes wrong.
        const Time most = std::min<Time>(plan_.busy / 2, 4 * ttl_.count());
        return later(luck_.between(most / 4, most), Will::use);
    }
    // Usually well within the lease, and sometimes beyond it.
    const Time longest =
        std::min<Time>(plan_.busy / 8, ttl_.count() * (luck_.chance(1, 6) ? 3 : 1));
    later(luck_.scaled(10 * kMicro, std::max<Time>(longest / 2, 20 * kMicro)), Will::use);
}

void SimClient::use() {
    if (!lock_) return;
    if (loss_ == nullptr && belief_ != nullptr && luck_.chance(1, 4)) ask_for_loss();
    if (is_open() && !stopped_ && ++uses_ < 6 && luck_.chance(1, 3)) {
        return extend();
    }
    if (is_open() && luck_.chance(1, 64)) return close_in_a_crowd();
    let_go();
}

void SimClient::extend() {
    const Nanos ttl = plan_.ttls[luck_.below(plan_.ttls.size())];
    longest_ttl_ = std::max(longest_ttl_, ttl);
    call("extend", resource_);
    if (attempt_ != nullptr) attempt_->by_hand = true;
    // An automatic renewal may be under way before it.
    watch_ = watch("extend", service_.call_limit(ttl) + service_.call_limit(longest_ttl_));
    watch_->has_lock = true;
    const bool held = lock_->held();
    const std::int64_t called = process_.clock().at(process_.world().now());
    lock_->extend(ttl).then(guarded([this, held, called](const Result<void>& result) {
        finish("extend", result ? nullptr : &result.error());
        if (lock_) judge_.answers.extended(process_, *lock_, result);
        if (result && !held) judge_.exclusion.revived(process_, lock_->token());
        if (result && attempt_ != nullptr) judge_.votes.extended(*attempt_, called);
        hold_on();
    }));
    // Another extension whose result is ignored.
    if (luck_.chance(1, 8)) (void)lock_->extend(ttl_);
}

void SimClient::let_go() {
    const std::uint64_t way = luck_.below(16);
    if (way < 9) return release();
    if (way < 11 && is_open() && !detail::ServiceRef::check_detach(*lock_))
        return release_by_token();
    drop_lock(way == 15);
    later(luck_.scaled(kMilli, 200 * kMilli), Will::think);
}

void SimClient::drop_lock(bool detached) {
    detached = detached && !detail::ServiceRef::check_detach(*lock_);  // Rule E9
    Attempt* const attempt = attempt_;
    give_up_claim(detached ? Attempt::Claim::left : Attempt::Claim::none);
    call(detached ? "detach" : "~Lock", resource_);
    if (detached) {
        // A lock that is still held was not released by any close. From now on none may release it.
        if (attempt != nullptr) attempt->detached = lock_->held() || is_served(*attempt);
        lock_->detach();
    }
    forget_lock();
}

/// Whether the attempt's service exists and is not closing.
bool SimClient::is_served(const Attempt& attempt) const noexcept {
    return is_open() && attempt.service == service_.number();
}

void SimClient::give_up_claim(Attempt::Claim claim) {
    if (belief_ != nullptr) judge_.exclusion.let_go(*belief_);
    belief_ = nullptr;
    if (attempt_ == nullptr) return;
    if (claim == Attempt::Claim::none && attempt_->claim != Attempt::Claim::left) {
        judge_.leftovers.let_go(*attempt_, lock_->held());
    } else {
        judge_.leftovers.left(*attempt_);
    }
    attempt_ = nullptr;
}

void SimClient::forget_lock() {
    on_loss_.reset();
    if (loss_ != nullptr) judge_.loss.forget(*std::exchange(loss_, nullptr));
    lock_.reset();
}

void SimClient::release() {
    give_up_claim(Attempt::Claim::none);
    call("release", resource_);
    watch_ = watch("release", service_.call_limit(longest_ttl_));
    watch_->has_lock = true;
    auto operation = lock_->release();
    if (lock_->held()) judge_.exclusion.not_let_go(process_, lock_->token());
    operation.then(guarded([this](const Result<void>& result) {
        finish("release", result ? nullptr : &result.error());
        forget_lock();
        later(luck_.scaled(kMilli, 200 * kMilli), Will::think);
    }));
    // The client may repeat the call, or extend what it has released.
    if (luck_.chance(1, 16)) (void)lock_->release();
    if (luck_.chance(1, 16)) (void)lock_->extend(ttl_);
    // The handle may be destroyed before the release has ended.
    if (luck_.chance(1, 4)) forget_lock();
}

void SimClient::release_by_token() {
    const std::string token(lock_->token());
    if (attempt_ != nullptr) share(*attempt_, true);
    give_up_claim(Attempt::Claim::left);
    call("release by token", resource_);
    watch_ = watch("release by token",
                   service_.first_connections() + service_.call_limit(service_.options().max_ttl));
    watch_->has_lock = true;
    allow_recheck();
    const std::string& name = plan_.resources[static_cast<std::size_t>(resource_)];
    lock_->detach();
    service_.locks().release(name, token).then(guarded([this](const Result<void>& result) {
        finish("release by token", result ? nullptr : &result.error());
        later(luck_.scaled(kMilli, 200 * kMilli), Will::think);
    }));
    forget_lock();
}

void SimClient::acquire_for_sure(int resource, Nanos ttl, Nanos wait, bool fence,
                                 std::function<void(bool)> done) {
    resource_ = resource;
    ttl_ = longest_ttl_ = ttl;
    last_ = std::move(done);
    taking_ = Taking::callback;
    call("acquire, for the last time", resource);
    watch_ = watch("last acquire", wait > Nanos(0) ? wait : service_.try_limit(ttl));
    AcquireOptions options;
    options.ttl = ttl;
    options.wait = wait;
    options.renew = renewal_ = false;
    options.fence = fence;
    floor_ = judge_.fences.highest(resource);
    wait_ = wait;
    took(service_.locks().acquire(plan_.resources[static_cast<std::size_t>(resource)], options),
         wait.count());
}

}  // namespace quorumlock::sim
