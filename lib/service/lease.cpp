#include "lib/service/lease.h"

#include <utility>

#include "lib/service/core.h"

namespace quorumlock::detail {

void Lease::begin(std::string_view resource, const Token& token, Nanos first_ttl) {
    token_ = token;
    ttl = renew_ttl = first_ttl;
    fence_ = 0;
    renewal = {};
    renew_at = protocol::RenewalPlan::kNever;
    lost_source.reset();
    operation = nullptr;
    next_extension = nullptr;
    users = 0;
    turn_left = 0;
    keeps_others_waiting = false;
    held_since = Instant::max();
    loss_announced = false;
    holders_.store(0, std::memory_order_relaxed);
    hold_.store(Hold::none, std::memory_order_relaxed);
    resource_.assign(resource);
}

void Lease::grant(Instant end, std::int64_t fence) noexcept {
    validity_end_.store(end.time_since_epoch().count(), std::memory_order_release);
    fence_ = fence;
    hold_.store(Hold::held, std::memory_order_release);
}

void Lease::extend(Instant end, NodeSet holders) noexcept {
    validity_end_.store(end.time_since_epoch().count(), std::memory_order_release);
    holders_.store(holders.bits(), std::memory_order_relaxed);
}

void Lease::settle(Hold end) noexcept {
    Hold now = hold();
    while ((now == Hold::held || now == Hold::lost) &&
           !hold_.compare_exchange_weak(now, end, std::memory_order_acq_rel)) {
    }
}

void Lease::on_timer() { core_.on_lease_timer(*this); }

void Lease::on_dropped() { core_.on_handle_dropped(*this); }

void Lease::on_loss() {
    if (std::exchange(loss_announced, true)) {
        core_.unpin(*this);
    } else {
        core_.announce_loss(*this);
    }
}

}  // namespace quorumlock::detail
