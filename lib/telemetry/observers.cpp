#include <algorithm>
#include <typeinfo>
#include <utility>

#include <quorumlock/observer.h>
#include <quorumlock/telemetry/otlp.h>
#include <quorumlock/telemetry/prometheus.h>
#include <quorumlock/telemetry/tracing.h>

#include "lib/base/observer_check.h"
#include "lib/base/text.h"

namespace quorumlock {

const char* hold_end_name(HoldEnd end) noexcept {
    return enum_name(end, {"released", "dropped", "detached", "lost", "closed"});
}

/// A class that was compiled with -fno-rtti has a null pointer for its type_info, on which
/// dynamic_cast and operator== would crash. So this compares only addresses. That is enough,
/// because our observers are final, and only this library defines their type_info.
bool detail::takes_warnings(const Observer& observer) {
    const std::type_info* const type = &typeid(observer);
    if (type == &typeid(Observers)) {
        return std::ranges::any_of(static_cast<const Observers&>(observer).observers_,
                                   [](const auto& one) { return takes_warnings(*one); });
    }
#ifndef QUORUMLOCK_WITHOUT_OTLP
    if (type == &typeid(OtlpExporter)) return false;
#endif
    return type != &typeid(PrometheusMetrics) && type != &typeid(TracingObserver);
}

Observers::Observers(std::vector<std::shared_ptr<Observer>> observers)
    : observers_(std::move(observers)) {
    detail::observer_check = detail::takes_warnings;
    std::erase(observers_, nullptr);
}

void Observers::on_acquire(const AcquireEvent& event) {
    for (const auto& one : observers_) one->on_acquire(event);
}
void Observers::on_extend(const ExtendEvent& event) {
    for (const auto& one : observers_) one->on_extend(event);
}
void Observers::on_release(const ReleaseEvent& event) {
    for (const auto& one : observers_) one->on_release(event);
}
void Observers::on_break(const BreakEvent& event) {
    for (const auto& one : observers_) one->on_break(event);
}
void Observers::on_hold_end(const HoldEvent& event) {
    for (const auto& one : observers_) one->on_hold_end(event);
}
void Observers::on_node_answer(const NodeAnswerEvent& event) {
    for (const auto& one : observers_) one->on_node_answer(event);
}
void Observers::on_execute(const ExecuteEvent& event) {
    for (const auto& one : observers_) one->on_execute(event);
}
void Observers::on_notice(const NoticeEvent& event) {
    for (const auto& one : observers_) one->on_notice(event);
}
void Observers::on_gauges(const Gauges& gauges) {
    for (const auto& one : observers_) one->on_gauges(gauges);
}
void Observers::on_dropped(std::size_t count) {
    for (const auto& one : observers_) one->on_dropped(count);
}
void Observers::on_late_reply(const LateReplyEvent& event) {
    for (const auto& one : observers_) one->on_late_reply(event);
}
void Observers::on_election(const ElectionEvent& event) {
    for (const auto& one : observers_) one->on_election(event);
}
void Observers::on_node_state(const NodeStateEvent& event) {
    for (const auto& one : observers_) one->on_node_state(event);
}

}  // namespace quorumlock
