// The part of Core that reports to the observer. Only make_observations() and notice() may be
// called without one.
#include <algorithm>
#include <utility>

#include "lib/service/core.h"

namespace quorumlock::detail {

namespace {

/// How often pending undos and quarantined servers are counted again while there are any and
/// nothing else happens.
constexpr Nanos kGaugePause = std::chrono::seconds(1);

}  // namespace

std::unique_ptr<Observations> Core::make_observations() {
    if (settings_.options.observer == nullptr) return nullptr;
    std::string provider = nodes_.front()->status().kind;
    for (const auto& node : nodes_) {
        if (node->status().kind != provider) provider = "mixed";
    }
    return std::make_unique<Observations>(settings_.options.observer, env_, runner_,
                                          std::move(provider));
}

void Core::observe_start(OperationState& operation) {
    if (operation.verb == Verb::acquire) {
        ++open_acquires_;
        observe_gauges();
    } else if (operation.verb == Verb::extend_lock || operation.verb == Verb::release_lock) {
        operation.observed = operation.lease;
    }
}

void Core::observe_end(const OperationState& operation, const Error* error) {
    const Instant now = env_.event_now();
    const auto fill = [&](auto event) {
        event.duration = now - operation.started;
        if (error != nullptr) event.error = error->code();
        return event;
    };
    const std::string_view resource =
        operation.observed != nullptr ? operation.observed->resource() : operation.resource.view();
    switch (operation.verb) {
        case Verb::acquire: {
            auto event = fill(AcquireEvent{});
            event.ttl = operation.ttl;
            event.attempts = operation.attempts;
            event.handed_over = operation.handed_over && error == nullptr;
            if (error != nullptr) event.cause = error->message();
            if (operation.attempts > 0) event.waited = operation.last_try - operation.started;
            --open_acquires_;
            observations_->add(resource, std::move(event));
            break;
        }
        case Verb::extend_lock:
        case Verb::extend_token: {
            auto event = fill(ExtendEvent{});
            event.ttl = operation.ttl;
            observations_->add(resource, event);
            break;
        }
        case Verb::release_token:
            if (operation.broken_by != nullptr) {
                auto event = fill(BreakEvent{});
                event.by = *operation.broken_by;
                observations_->add(resource, std::move(event));
                break;
            }
            [[fallthrough]];
        case Verb::release_lock:
            observations_->add(resource, fill(ReleaseEvent{}));
            break;
        default:
            return;
    }
    observe_gauges();
}

void Core::observe_renewal(const Lease& lease, std::optional<Errc> error) {
    ExtendEvent event;
    event.duration = env_.event_now() - lease.round->started();
    event.error = error;
    event.ttl = lease.renew_ttl;
    event.renewal = true;
    observations_->add(lease.resource(), event);
}

void Core::notice(std::string_view text) {
    if (observations_) observations_->add(text, NoticeEvent{});
}

void Core::warn() {
    std::string last;
    for (const auto& node : nodes_) {
        const std::string warning = node->status().warning;
        if (!warning.empty() && warning != last) notice(warning);
        last = warning;
    }
}

void Core::observe_hold(Lease& lease) {
    ++held_;
    lease.held_since = env_.event_now();
}

void Core::observe_hold_end(Lease& lease, HoldEnd end) {
    if (lease.held_since == Instant::max()) return;
    --held_;
    HoldEvent event;
    event.duration = env_.event_now() - std::exchange(lease.held_since, Instant::max());
    event.end = phase_ == Phase::closing && end == HoldEnd::lost ? HoldEnd::closed : end;
    if (event.end == HoldEnd::lost) event.error = Errc::lost;
    observations_->add(lease.resource(), event);
    observe_gauges();
}

void Core::observe_gauges() {
    Gauges gauges;
    gauges.held = held_;
    gauges.waiting = open_acquires_;
    for (const auto& node : nodes_) gauges.undo_pending += node->pending_undos();
    if (phase_ == Phase::running) {
        gauges.quarantined = servers_->quarantines().quarantined(env_.event_now());
    }
    observations_->set(gauges);
    if (gauges.undo_pending + gauges.quarantined > 0 && phase_ == Phase::running) {
        env_.arm(gauge_timer_, env_.event_now() + kGaugePause);
    }
}

}  // namespace quorumlock::detail
