#include "tools/cli/bench/probe.h"

#include <utility>

namespace quorumlock::cli {

void Probe::stop() noexcept {
    is_stopped_ = true;
    env_.disarm(timer_);
}

void Probe::arm() {
    if (!is_stopped_) env_.arm(timer_, env_.event_now() + Nanos(kInterval));
}

void Probe::on_timer() {
    // A timer would disturb the short cycles of a run that has only near servers.
    if (group_.distant_servers == 0 || group_.open_requests == 0) return;
    arm();
    const bool is_idle = !std::exchange(was_asked_, false) && open_requests_ == 0;
    if (!is_idle || sent_at_ != Instant::max() || !node_.ready() || !node_.abilities().inspect)
        return;
    sent_at_ = env_.event_now();
    ++sent_;
    (void)node_.ask({.step = NodeStep::inspect, .resource = "bench:probe"}, *this, 0);
}

/// An error ends the probe too: it is a reply, or else the node reports its lost connection.
void Probe::on_answer(std::uint32_t /*tag*/, const nodes::Answer& /*answer*/) {
    sent_at_ = Instant::max();
}

}  // namespace quorumlock::cli
