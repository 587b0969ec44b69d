#include "lib/service/loop/rounds/outage.h"

#include <algorithm>
#include <chrono>

#include "lib/protocol/quarantine.h"
#include "lib/protocol/quorum.h"
#include "lib/service/loop/context.h"

namespace quorumlock::detail {

namespace {

constexpr Nanos kBetweenReconnects = std::chrono::milliseconds(150);
/// A server may connect and still not vote. So without a round, only time shows an outage's end.
constexpr Nanos kCalmAfter = std::chrono::seconds(2);

}  // namespace

void Outage::on_node_changed() {
    const bool has_quorum = std::ranges::count_if(context_.nodes(), &nodes::Node::ready) >=
                            protocol::quorum(context_.node_count());
    if (had_quorum_ && has_quorum != has_quorum_) on_failure();
    has_quorum_ = has_quorum;
    had_quorum_ = had_quorum_ || has_quorum;
    plan_reconnect();
}

void Outage::on_failure() {
    hurry();
    if (had_quorum_ && !began_) {
        began_ = context_.env().event_now();
        is_stall_ = std::ranges::any_of(context_.nodes(), [](const auto& node) {
            return node->status().cause.kind == CauseClass::unresponsive;
        });
    }
}

void Outage::hurry() {
    if (!needs_nodes()) began_.reset();
    calm_at_ = context_.env().event_now() + kCalmAfter;
    plan_reconnect();
}

bool Outage::needs_nodes() const noexcept {
    return !has_quorum_ || context_.env().event_now() < calm_at_;
}

bool Outage::has_begun() const noexcept { return began_ && needs_nodes(); }

/// Rule T6 gives a silent server up early, which must not cut short the time that a user allows it.
Instant Outage::grace_end() const noexcept {
    const ServiceOptions& options = context_.settings().options;
    if (!began_) return Instant::min();
    return *began_ + std::max(options.outage_grace, is_stall_ ? options.node_timeout : Nanos{0});
}

void Outage::plan_reconnect() {
    if (!needs_nodes() || context_.phase == ServicePhase::closed) return;
    const Nanos pause = held_locks > 0 ? protocol::kHolderReconnects : kBetweenReconnects;
    if (!timer_.armed()) context_.env().arm(timer_, context_.env().event_now() + pause);
}

void Outage::reconnect() {
    if (!needs_nodes()) return;
    plan_reconnect();
    for (const auto& node : context_.nodes()) node->reconnect();
}

void Outage::close() { context_.env().disarm(timer_); }

}  // namespace quorumlock::detail
