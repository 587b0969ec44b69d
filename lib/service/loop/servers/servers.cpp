#include "lib/service/loop/servers/servers.h"

#include <utility>

#include "lib/base/phrases.h"
#include "lib/protocol/quorum.h"
#include "lib/service/restart_advice.h"

namespace quorumlock::detail {

namespace {

/// Rule F5. The same bound is in the script that starts a counter
/// (lib/nodes/redis/redis_commands.cpp).
constexpr Nanos kClockBound = std::chrono::seconds(10);

bool agree(Nanos a, Nanos b) { return a - b <= kClockBound && b - a <= kClockBound; }

}  // namespace

void set_guard(nodes::NodeOptions& nodes, const Settings& settings) {
    nodes.guard = settings.options.restart_guard;
    if (nodes.guard == RestartGuard::off) return;
    // The ACL of the manual allows every key that begins like the restart record.
    nodes.record_key = settings.options.prefix + std::string(nodes::kRecordPrefix);
    nodes.mark_key = nodes.record_key + ":mark";
    nodes.quarantine = protocol::quarantine_span(settings.options.max_ttl, settings.drift_ppm);
}

Servers::Servers(const Settings& settings, const std::vector<std::string>& labels)
    : labels_(labels),
      quarantines_(settings.options.restart_guard,
                   protocol::quarantine_span(settings.options.max_ttl, settings.drift_ppm),
                   static_cast<int>(labels.size())),
      known_(labels.size()) {}

nodes::Admission Servers::on_handshake(int node, const nodes::ServerIdentity& identity, Instant now,
                                       Nanos wall) {
    const auto index = static_cast<std::size_t>(node);
    Known& known = known_[index];
    known.run_id.clear();
    for (std::size_t other = 0; other < known_.size() && !identity.run_id.empty(); ++other) {
        if (known_[other].run_id != identity.run_id) continue;
        // Rule G2: the node that was connected first has the vote.
        const std::string why = "is the same server as " + labels_[other] +
                                ", and each server has one vote: list it once; " + phrase::kOneUri;
        if (!opened_ && !duplicate_) {
            duplicate_ = Error(Errc::duplicate_node, "the node " + labels_[index] + " " + why);
        }
        return {.refused = {CauseClass::rejected, why}};
    }
    known.run_id = std::string(identity.run_id);
    own_clock_ = wall - now.time_since_epoch();
    known.clock.reset();
    if (identity.clock_ahead) known.clock = own_clock_ + *identity.clock_ahead;
    return quarantines_.on_handshake(node, identity, now);
}

std::string Servers::restart_advice(const std::vector<NodeReport>& nodes, Instant now,
                                    bool in_full) const {
    int quarantined = 0, down = 0;
    for (const NodeReport& node : nodes) {
        const bool has_failed = node.vote == NodeVote::failed || node.vote == NodeVote::unknown;
        if (node.kind == CauseClass::quarantined) {
            ++quarantined;
        } else if (has_failed && node.kind != CauseClass::not_needed) {
            ++down;
        }
    }
    const int total = static_cast<int>(labels_.size());
    const int spare = total - protocol::quorum(total);
    if (down > spare || down + quarantined <= spare || !quarantines_.follows_restart(now))
        return {};
    if (!in_full) return brief_restart_advice(labels_.size(), quarantines_.mode());
    return restart_advice_text(labels_.size(), quarantines_.mode());
}

NodeSet Servers::trusted_clocks() const {
    NodeSet trusted;
    for (std::size_t i = 0; i < known_.size(); ++i) {
        // A single node cannot mislead another one.
        bool trust = known_.size() == 1;
        for (std::size_t j = 0; j < known_.size() && known_[i].clock; ++j) {
            const auto& other = known_[j].clock;
            trust = trust || (i != j && other && agree(*known_[i].clock, *other));
        }
        const bool off = known_[i].clock && !agree(*known_[i].clock, own_clock_);
        if (trust && (off || known_.size() == 1)) trusted.add(static_cast<int>(i));
    }
    return trusted;
}

}  // namespace quorumlock::detail
