#include "lib/service/loop/gauge_watch.h"

#include <chrono>

#include "lib/service/loop/servers/servers.h"

namespace quorumlock::detail {

void GaugeWatch::update() {
    constexpr Nanos kGaugePause = std::chrono::seconds(1);
    if (context_.observations() == nullptr) return;
    env::Env& env = context_.env();
    Gauges gauges;
    for (const auto& node : context_.nodes()) gauges.undo_pending += node->pending_undos();
    if (context_.running()) {
        gauges.quarantined = context_.servers().quarantines().quarantined(env.event_now());
    }
    context_.observations()->set(gauges);
    if (gauges.undo_pending + gauges.quarantined > 0 && context_.running()) {
        env.arm(timer_, env.event_now() + kGaugePause);
    }
}

}  // namespace quorumlock::detail
