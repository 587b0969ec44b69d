#include "lib/protocol/quarantine.h"

#include <algorithm>
#include <utility>

#include "lib/protocol/quorum.h"
#include "lib/protocol/timing.h"

namespace quorumlock::protocol {

Nanos quarantine_span(Nanos max_ttl, std::uint32_t drift_ppm) {
    // drift() adds 2 ms and rounds up, which is on the safe side.
    return max_ttl + drift({max_ttl, drift_ppm, Nanos{0}}) + std::chrono::seconds(1);
}

Quarantines::Quarantines(RestartGuard mode, Nanos span, int nodes)
    : mode_(mode), span_(span), nodes_(nodes) {}

nodes::Admission Quarantines::on_handshake(int node, const nodes::ServerIdentity& server,
                                           Instant now) {
    if (mode_ == RestartGuard::off) return {};
    Node& known = servers_[static_cast<std::size_t>(node)];
    known.seen = true;
    // A server that restarts soon after its promotion may have forgotten it.
    const bool was_promoted = server.replaced || mode_ == RestartGuard::strict;
    const Nanos span = was_promoted ? span_ + kCutOffPrimaryGrants : span_;
    nodes::Admission admission;
    if (server.replaced) {
        known.started = Instant::max();
        admission.quarantined_until = std::min(server.replaced_at, now) + span;
    } else if (server.restarted) {
        // From now, not from its start: the server that was here before may have granted locks
        // until now.
        known.started = Instant::max();
        admission = {.quarantined_until = now + span, .renews = true};
    } else if (!server.again && server.started != Instant::max()) {
        known.started = std::min(known.started, server.started);
        if (server.started > first_start_)
            admission = {.quarantined_until = server.started + span, .renews = true};
    }
    if (admission.quarantined_until <= now) return {};
    if (nodes_ == 1 && mode_ == RestartGuard::automatic) return {.waived = true};
    known.quarantined_until = std::max(known.quarantined_until, admission.quarantined_until);
    return admission;
}

bool Quarantines::can_decide() const {
    if (mode_ != RestartGuard::automatic || nodes_ == 1 || decided_) return false;
    const auto seen = std::count_if(servers_.begin(), servers_.end(),
                                    [](const Node& server) { return server.seen; });
    return seen >= quorum(nodes_);
}

NodeSet Quarantines::first_start(Instant now, NodeSet voters) const {
    NodeSet young;
    if (!can_decide() || !voters.empty()) return young;
    for (int i = 0; i < nodes_; ++i) {
        const Instant started = servers_[static_cast<std::size_t>(i)].started;
        if (started == Instant::max()) continue;
        if (started + span_ <= now) return {};
        young.add(i);
    }
    return young.size() >= quorum(nodes_) ? young : NodeSet{};
}

NodeSet Quarantines::decide(Instant now, NodeSet voters) {
    const NodeSet young = first_start(now, voters);
    decided_ = decided_ || can_decide();
    if (!young.empty()) first_start_ = now;
    young.each([&](int i) { servers_[static_cast<std::size_t>(i)].quarantined_until = {}; });
    return young;
}

std::size_t Quarantines::quarantined(Instant now) const {
    return static_cast<std::size_t>(
        std::count_if(servers_.begin(), servers_.begin() + nodes_,
                      [&](const Node& server) { return server.quarantined_until > now; }));
}

}  // namespace quorumlock::protocol
