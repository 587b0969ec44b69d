#include "lib/service/loop/rounds/outage.h"

#include <algorithm>
#include <chrono>

#include "lib/nodes/redis/connecting/reconnect_pace.h"
#include "lib/protocol/quorum.h"
#include "lib/service/loop/context.h"

namespace quorumlock::detail {

namespace {

/// A server may connect and still not vote. So without a round, only time shows an outage's end.
constexpr Nanos kCalmAfter = std::chrono::seconds(2);
/// A timer that is this late shows that the process was paused.
constexpr Nanos kPausedIfLateBy = std::chrono::seconds(1);
/// Enough for a new connection.
constexpr Nanos kRecheckTakes = std::chrono::seconds(2);
static_assert(protocol::kMaxRetryPause < kCalmAfter, "an outage must not end between two attempts");
static_assert(nodes::kMinProbePause < protocol::kDefaultOutageGrace,
              "a call must outlast the first probe of a silent server");

}  // namespace

Outage::Outage(const Context& context) : context_(context), opened_at_(context.env().now()) {}

void Outage::on_node_changed() {
    const bool has_quorum = std::ranges::count_if(context_.nodes(), &nodes::Node::ready) >=
                            protocol::quorum(context_.node_count());
    if (had_quorum_ && has_quorum != has_quorum_) on_failure();
    has_quorum_ = has_quorum;
    had_quorum_ = had_quorum_ || has_quorum;
    plan_reconnect();
    if (waiting_timer_ != nullptr && waiting_timer_->armed())
        context_.env().arm(*waiting_timer_, context_.env().event_now());
}

void Outage::on_failure() {
    expedite_reconnects();
    if (!began_ && (had_quorum_ || covers_start())) {
        began_ = had_quorum_ ? context_.env().event_now() : opened_at_;
        is_stall_ = std::ranges::any_of(context_.nodes(), [](const auto& node) {
            return node->status().cause.kind == CauseClass::unresponsive;
        });
    }
}

void Outage::expedite_reconnects() {
    if (!needs_nodes()) began_.reset();
    calm_at_ = context_.env().event_now() + kCalmAfter;
    plan_reconnect();
}

/// Servers that have never replied usually mean a wrong address, which should fail at once. But a
/// server that is loading has replied, and a user can ask for a longer grace (rule A12).
bool Outage::covers_start() const {
    if (context_.call_limits().grace_covers_start()) return true;
    const auto will_vote = [](const auto& node) {
        return node->ready() || node->status().cause.kind == CauseClass::busy;
    };
    return std::ranges::count_if(context_.nodes(), will_vote) >=
           protocol::quorum(context_.node_count());
}

bool Outage::awaits_first_quorum() const noexcept {
    return !had_quorum_ && context_.call_limits().grace_covers_start();
}

/// A call may come before the overdue timer.
Instant Outage::recheck_end() const noexcept {
    const Instant now = context_.env().event_now();
    const bool was_paused = timer_.armed() && now >= timer_.when() + kPausedIfLateBy;
    return was_paused && !has_quorum_ ? now + kRecheckTakes : recheck_end_;
}

bool Outage::needs_nodes() const noexcept {
    return !has_quorum_ || context_.env().event_now() < calm_at_;
}

bool Outage::has_begun() const noexcept { return began_ && needs_nodes(); }

Instant Outage::grace_end() const noexcept {
    if (!began_) return Instant::min();
    return std::max(context_.call_limits().grace_end(*began_, is_stall_), recheck_end());
}

void Outage::plan_reconnect() {
    if (!needs_nodes() || context_.life.is_closed()) return;
    const Nanos pause = nodes::urging_interval(held_locks > 0);
    if (!timer_.armed()) context_.env().arm(timer_, context_.env().event_now() + pause);
}

void Outage::reconnect() {
    const Instant now = context_.env().event_now();
    if (!has_quorum_ && now >= timer_.when() + kPausedIfLateBy) recheck_end_ = now + kRecheckTakes;
    if (!needs_nodes()) return;
    plan_reconnect();
    for (const auto& node : context_.nodes()) node->reconnect();
}

void Outage::on_lock_at_risk(Instant expiry, Nanos ttl) {
    const std::optional<Instant> at =
        nodes::next_holder_probe(expiry, ttl, last_expiry_probe_, context_.env().event_now());
    if (at && (!expiry_timer_.armed() || *at < expiry_timer_.when()))
        context_.env().arm(expiry_timer_, *at);
}

void Outage::reconnect_before_expiry() {
    if (!needs_nodes()) return;
    last_expiry_probe_ = context_.env().event_now();
    for (const auto& node : context_.nodes()) node->reconnect_before_expiry();
}

void Outage::close() {
    context_.env().disarm(timer_);
    context_.env().disarm(expiry_timer_);
}

}  // namespace quorumlock::detail
