#include "lib/service/loop/observations.h"

#include <chrono>
#include <new>

#include "lib/service/handles/operation_state.h"
#include "lib/service/loop/rounds/round.h"

namespace quorumlock::detail {

Observations::Observations(std::shared_ptr<Observer> observer, env::Env& env, env::Runner& runner,
                           Nodes nodes, std::size_t prefix_size)
    : observer_(std::move(observer)),
      env_(env),
      runner_(runner),
      provider_(nodes[0]->status().kind),
      prefix_size_(prefix_size) {
    for (const auto& node : nodes) {
        if (node->status().kind != provider_) provider_ = "mixed";
    }
}

bool Observations::on_start(OperationState& operation) {
    if (operation.verb == Verb::acquire) ++open_acquires_;
    if (operation.purpose == Purpose::election && !operation.refused)
        add_election(operation.resource.view(), ElectionStep::stood, {});
    return operation.verb == Verb::acquire;
}

template <class E>
bool Observations::report(const OperationState& operation, const Error* error, E event) {
    if (error != nullptr) event.error = error->code();
    const Lease* const lease = operation.observed;
    add(lease != nullptr ? lease->resource() : operation.resource.view(), std::move(event));
    return true;
}

bool Observations::on_end(const OperationState& operation, const Error* error) {
    const Nanos duration = env_.event_now() - operation.started;
    const auto report_as = [&](auto event) {
        event.duration = duration;
        return report(operation, error, std::move(event));
    };
    switch (operation.verb) {
        case Verb::acquire:
            return on_acquire_end(operation, error);
        case Verb::extend_lock:
        case Verb::extend_token:
            return report_as(ExtendEvent{{}, operation.ttl});
        case Verb::release_lock:
        case Verb::release_token:
            if (operation.broken_by == nullptr) return report_as(ReleaseEvent{});
            return report_as(BreakEvent{{}, *operation.broken_by});
        case Verb::downgrade:
        case Verb::adopt:
        case Verb::inspect:
        case Verb::census:
        case Verb::nodes:
        case Verb::marks:
        case Verb::set_password:
        case Verb::await_releases:
        case Verb::close:
        case Verb::flush:
        case Verb::custom:
            break;
    }
    return false;
}

bool Observations::on_acquire_end(const OperationState& operation, const Error* error) {
    const Instant now = env_.event_now();
    AcquireEvent event;
    event.duration = now - operation.started;
    event.ttl = operation.ttl;
    event.attempts = operation.attempts;
    event.by_handoff = operation.by_handoff && error == nullptr;
    if (error != nullptr) event.cause = error->message();
    if (operation.attempts > 0) event.waited = operation.last_try - operation.started;
    event.wait = operation.wait;
    event.standby = operation.purpose != Purpose::lock;
    if (operation.purpose == Purpose::election && !operation.refused) {
        if (error != nullptr) event.error = error->code();
        add_election(operation.resource.view(),
                     event.error ? ElectionStep::withdrew : ElectionStep::elected, event.error);
    }
    --open_acquires_;
    // While it has time, the call continues name by name.
    if (error != nullptr && operation.probes && now - operation.started < operation.wait)
        return true;
    if (error == nullptr && operation.set && operation.slots == 0) {
        const std::string_view prefix = operation.resource.view().substr(0, prefix_size_);
        for (std::size_t i = 0; i + 1 < operation.set->names.size(); ++i)
            add(std::string(prefix) + operation.set->names[i], event);
    }
    return report(operation, error, std::move(event));
}

void Observations::on_renewal(const Lease& lease, const Result<void>& result) {
    ExtendEvent event{{}, lease.renew_ttl};
    event.duration = env_.event_now() - lease.round->started();
    if (!result) event.error = result.error().code();
    event.renewal = true;
    add(lease.resource(), event);
}

void Observations::add_hold(std::string_view resource, const HoldReport& event) {
    if (is_silent() && event.end == HoldEnd::closed) report_closed_lock(resource, event);
    add(resource, event);
}

void Observations::on_term_end(const Lease& lease, HoldEnd end) {
    add_election(lease.resource(), ElectionStep::term_ended,
                 end == HoldEnd::lost ? std::optional(Errc::lost) : std::nullopt);
}

/// The other gauges keep their values, so that they don't report the end of the outage.
void Observations::report_closed_lock(std::string_view resource, const HoldReport& event) {
    add_even_if_silent(resource, event);
    std::unique_lock lock(mutex_);
    gauges_.held = held_;
    gauges_changed_ = true;
    queue_delivery(lock);
}

void Observations::add_election(std::string_view resource, ElectionStep step,
                                std::optional<Errc> error) {
    ElectionEvent event{{}, step};
    event.error = error;
    add(resource, event);
}

void Observations::keep(std::string_view resource, Event event) {
    const auto* const hold = std::get_if<HoldReport>(&event);
    std::unique_lock lock(mutex_);
    if (pending_.size() < kMaxPending || (hold != nullptr && hold->end == HoldEnd::lost) ||
        std::holds_alternative<ElectionEvent>(event) ||
        std::holds_alternative<NodeStateEvent>(event)) {
        pending_.push_back({SmallBytes(resource), std::move(event)});
    } else {
        ++dropped_;
    }
    queue_delivery(lock);
}

void Observations::set(const Gauges& gauges) {
    if (is_silent()) return;
    std::unique_lock lock(mutex_);
    if (std::exchange(gauges_, gauges) == gauges) return;
    gauges_changed_ = true;
    queue_delivery(lock);
}

void Observations::queue_delivery(Locked& lock) {
    if (std::exchange(on_its_way_, true)) return;
    lock.unlock();
    runner_.call_back(delivery_);
}

/// Runs on the callback thread. Events that are added from now on belong to the next delivery.
void Observations::deliver() {
    std::unique_lock lock(mutex_);
    delivering_.swap(pending_);
    std::size_t dropped = std::exchange(dropped_, 0);
    const Gauges gauges = gauges_;
    const bool gauges_changed = std::exchange(gauges_changed_, false);
    on_its_way_ = false;
    lock.unlock();
    for (Kept& kept : delivering_) {
        if (ended()) break;
        try {
            call_observer(kept);
        } catch (const std::bad_alloc&) {
            ++dropped;
        }
    }
    delivering_.clear();
    if (dropped > 0 && !ended()) observer_->on_dropped(dropped);
    if (gauges_changed && !ended()) observer_->on_gauges(gauges);
}

bool Observations::ended() const noexcept {
    const Instant::rep end = end_.load(std::memory_order_relaxed);
    return end != Instant::max().time_since_epoch().count() &&
           env_.now().time_since_epoch().count() >= end;
}

void Observations::call_observer(Kept& kept) {
    struct Call {
        Observer& to;
        void operator()(const AcquireEvent& event) const { to.on_acquire(event); }
        void operator()(const ExtendEvent& event) const { to.on_extend(event); }
        void operator()(const ReleaseEvent& event) const { to.on_release(event); }
        void operator()(const BreakEvent& event) const { to.on_break(event); }
        void operator()(const HoldEvent& event) const { to.on_hold_end(event); }
        void operator()(const NodeAnswerEvent& event) const { to.on_node_answer(event); }
        void operator()(const ExecuteEvent& event) const { to.on_execute(event); }
        void operator()(const NoticeEvent& event) const { to.on_notice(event); }
        void operator()(const LateReplyEvent& event) const { to.on_late_reply(event); }
        void operator()(const ElectionEvent& event) const { to.on_election(event); }
        void operator()(const NodeStateEvent& event) const { to.on_node_state(event); }
    };
    const std::size_t prefix = std::holds_alternative<NoticeEvent>(kept.event) ? 0 : prefix_size_;
    std::visit(
        [&](auto& event) {
            event.resource = kept.resource.view();
            if (event.resource.size() >= prefix) event.resource.remove_prefix(prefix);
            event.provider = provider_;
        },
        kept.event);
    std::visit(Call{*observer_}, kept.event);
}

}  // namespace quorumlock::detail
