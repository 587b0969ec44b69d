#include "lib/service/loop/gauge_watch.h"

#include <chrono>

#include "lib/protocol/quorum.h"
#include "lib/service/handles/operation_state.h"
#include "lib/service/loop/servers/availability.h"
#include "lib/service/loop/servers/servers.h"

namespace quorumlock::detail {

void GaugeWatch::update() {
    constexpr Nanos kGaugePause = std::chrono::seconds(1);
    Observations* const observations = context_.observations();
    if (observations == nullptr) return;
    const Instant now = context_.env().event_now();
    Gauges gauges = observations->counted();
    gauges.nodes = context_.nodes().size();
    gauges.quorum = static_cast<std::size_t>(protocol::quorum(context_.node_count()));
    std::size_t refusing = 0;
    context_.all_nodes().each([&](int i) {
        gauges.undo_pending += context_.node(i).pending_undos();
        if (context_.node(i).ready())
            ++(context_.availability()->refuses(i) ? refusing : gauges.ready);
    });
    if (context_.life.keeps_locks())
        gauges.quarantined = context_.servers().quarantines().quarantined(now);
    if (oldest_ != nullptr)
        gauges.oldest_wait = std::chrono::floor<std::chrono::seconds>(now - oldest_->started);
    observations->set(gauges);
    const bool changes = gauges.undo_pending + gauges.quarantined + gauges.waiting + refusing > 0;
    if (changes && (context_.life.is_open() || context_.life.lingers()) && !timer_.armed())
        context_.env().arm(timer_, now + kGaugePause);
}

void GaugeWatch::on_end(const OperationState& operation) {
    if (&operation == oldest_) find_oldest(List<OperationState>::next(operation));
    update();
}

void GaugeWatch::on_nodes_changed() {
    if (Availability* const availability = context_.availability()) availability->update();
    update();
}

void GaugeWatch::stop() {
    context_.env().disarm(timer_);
    if (Availability* const availability = context_.availability()) availability->stop();
}

void GaugeWatch::on_timer() {
    if (oldest_ == nullptr) find_oldest(open_->first());
    update();
}

void GaugeWatch::find_oldest(const OperationState* from) {
    while (from != nullptr && (from->verb != Verb::acquire || from->purpose != Purpose::lock))
        from = List<OperationState>::next(*from);
    oldest_ = from;
}

}  // namespace quorumlock::detail
