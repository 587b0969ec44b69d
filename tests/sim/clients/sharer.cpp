#include "tests/sim/clients/sharer.h"

#include <algorithm>
#include <utility>

namespace quorumlock::sim {

Sharer::Sharer(SimService& service, Judge& judge, const Plan& plan, int index)
    : service_(service),
      process_(service.process()),
      judge_(judge),
      plan_(plan),
      luck_(plan.seed, Luck::sharing, static_cast<std::uint64_t>(index) + 1) {}

void Sharer::start() { later(luck_.between(0, 20 * kMilli)); }

void Sharer::stop() {
    stopped_ = true;
    if (lock_) later(0);
}

void Sharer::die() {
    dead_ = true;
    process_.world().disarm(step_);
}

void Sharer::later(Time pause) { process_.world().arm(step_, process_.time() + pause); }

void Sharer::step() {
    if (dead_) return;
    if (const Time runs = process_.stopped_until(); runs > process_.world().now()) {
        process_.world().arm(step_, runs);
        return;
    }
    if (lock_) {
        use();
    } else if (asking_) {
        stop_.request_stop();
    } else if (!stopped_ && service_.is_open() && !service_.closing()) {
        acquire();
    } else if (!stopped_) {
        later(luck_.scaled(kMilli, 50 * kMilli));
    }
    if (process_.after_turn) process_.after_turn();
}

void Sharer::acquire() {
    AcquireOptions options;
    ttl_ = options.ttl = plan_.ttls[luck_.below(plan_.ttls.size())];
    options.shared = reads_ = luck_.chance(2, 3);
    if (luck_.chance(3, 4)) options.wait = Nanos(luck_.scaled(5 * kMilli, plan_.busy / 2));
    if (service_.options().retry_delay == Nanos(0)) {
        options.wait = std::min(options.wait, Nanos(5 * kMilli));
    }
    options.renew = luck_.chance(1, 3);
    options.label = judge_.labels.draw();
    asking_ = true;
    stop_ = {};
    service_.locks()
        .acquire(kSharedName, options, stop_.get_token())
        .then([this, label = options.label](Result<Lock> result) {
            if (result) judge_.labels.granted(*result, label);
            if (!dead_) on_acquired(std::move(result));
        });
    if (luck_.chance(1, 8))
        later(luck_.scaled(kMicro, std::max<Time>(options.wait.count(), kMilli)));
}

void Sharer::on_acquired(Result<Lock> result) {
    asking_ = false;
    process_.world().disarm(step_);
    if (!result) return later(luck_.scaled(kMilli, 200 * kMilli));
    lock_.emplace(std::move(result).value());
    share_ = judge_.sharing.granted(process_, *lock_, reads_);
    const Time longest =
        std::min<Time>(plan_.busy / 8, ttl_.count() * (luck_.chance(1, 6) ? 3 : 1));
    later(stopped_ ? 0 : luck_.scaled(10 * kMicro, std::max<Time>(longest, 20 * kMicro)));
}

void Sharer::use() {
    if (!stopped_ && luck_.chance(1, 4)) {
        (void)lock_->extend(plan_.ttls[luck_.below(plan_.ttls.size())]);
        return later(luck_.scaled(10 * kMicro, plan_.busy / 16));
    }
    const std::uint64_t way = luck_.below(16);
    if (way == 0 && service_.is_open() && !service_.closing()) {
        // Release it by its token, and perhaps a second time.
        const std::string token(lock_->token());
        judge_.sharing.let_go(*std::exchange(share_, nullptr));
        lock_->detach();
        (void)service_.locks().release(kSharedName, token);
        (void)service_.locks().release(kSharedName, token);
    } else if (way < 10) {
        judge_.sharing.let_go(*std::exchange(share_, nullptr));
        (void)lock_->release();
    }
    let_go();
    later(luck_.scaled(kMilli, 100 * kMilli));
}

void Sharer::let_go() {
    if (share_ != nullptr) judge_.sharing.let_go(*std::exchange(share_, nullptr));
    lock_.reset();
}

}  // namespace quorumlock::sim
