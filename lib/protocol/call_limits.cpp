#include "lib/protocol/call_limits.h"

#include <algorithm>

namespace quorumlock::protocol {

namespace {

/// The caller of such a short lock would rather have the error at once.
constexpr Nanos kLongestTtlWithoutGrace = std::chrono::seconds(2);
/// Without a drain_timeout.
constexpr DrainLimit kDefaultDrain{std::chrono::seconds(1), std::chrono::minutes(1)};
/// A minority of the servers keeps nobody from a lock, so it gets only this long to reply.
constexpr Nanos kWaitForMinority = std::chrono::milliseconds(100);

static_assert(kWaitForMinority < kDefaultDrain.silence &&
              kDefaultDrain.silence < kDefaultDrain.total);
static_assert(kDefaultDrain.silence < kDefaultOutageGrace,
              "a close must wait longer for a release in the background than for others");

}  // namespace

CallLimits::CallLimits(const ServiceOptions& options, bool nodes_repeat) noexcept
    : outage_grace_(options.outage_grace),
      node_timeout_(options.node_timeout),
      connect_timeout_(options.connect_timeout),
      has_grace_(nodes_repeat && options.outage_grace > Nanos{0}),
      timeout_limits_calls_(options.node_timeout > Nanos{0} && !options.node_timeout_inherited),
      grace_covers_start_(options.outage_grace > kDefaultOutageGrace),
      awaits_late_servers_(options.connect_timeout > kDefaultConnectTimeout) {
    if (options.drain_timeout != kDrainWhileServersReply) drain_timeout_ = options.drain_timeout;
}

// ---- calls in an outage ----

Nanos CallLimits::grace(Nanos ttl) const noexcept {
    if (!has_grace_) return Nanos{0};
    if (timeout_limits_calls_) return node_timeout_;
    const Nanos usual = ttl > kLongestTtlWithoutGrace ? std::min(outage_grace_, ttl / 2) : Nanos{0};
    return std::max(usual, node_timeout_);
}

Instant CallLimits::of(const Call& call) const noexcept {
    Instant latest = Instant::max();
    switch (call.kind) {
        case CallKind::try_acquire:
            break;
        case CallKind::try_with_deadline:
            latest = call.started;
            break;
        case CallKind::extension:
        case CallKind::downgrade:
            // A failure leaves the caller a quarter of the validity to stop its work.
            if (call.validity_end)
                latest = call.started + (*call.validity_end - call.started) * 3 / 4;
            break;
        case CallKind::release:
            // A repeated release proves nothing, so the lock must have been valid (rule R2).
            if (call.validity_end && *call.validity_end <= call.started) latest = call.started;
            break;
    }
    return std::min(call.started + grace(call.ttl), latest);
}

/// In a stall, a longer node_timeout takes the place of the grace. A round may give a silent server
/// up early (rule T6), but the call still gets the time that the user allows.
Instant CallLimits::grace_end(Instant outage_began, bool is_stall) const noexcept {
    return outage_began + std::max(outage_grace_, is_stall ? node_timeout_ : Nanos{0});
}

std::optional<Instant> CallLimits::timeout_end(Instant started) const noexcept {
    if (!timeout_limits_calls_) return std::nullopt;
    return started + node_timeout_;
}

// ---- closes and exits ----

DrainLimit CallLimits::of_drain(Nanos exit_waited) const noexcept {
    if (!drain_timeout_) return kDefaultDrain;
    const Nanos left = std::max(*drain_timeout_ - exit_waited, Nanos{0});
    return {left, left};
}

/// By default, only the releases' own ends limit the wait.
Nanos CallLimits::of_background_wait(Nanos exit_waited) const noexcept {
    return drain_timeout_ ? of_drain(exit_waited).total : Nanos::max();
}

Nanos minority_silence(Nanos patience, Nanos round_trip) noexcept {
    return std::max({kWaitForMinority, patience, 4 * round_trip});
}

/// A short TTL or node_timeout limits the call, but a close also gets its usual time after that.
Instant background_release_end(Instant call_end, Instant grace_end) noexcept {
    return std::min(call_end + kDefaultDrain.silence, grace_end);
}

}  // namespace quorumlock::protocol
