#include "lib/protocol/quarantine.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "lib/protocol/timing.h"

namespace quorumlock::protocol {

namespace {

/// A server reports its uptime in whole seconds, so it may have started this much later.
constexpr Nanos kUptimeRounding = std::chrono::seconds(1);
/// A node whose server restarts again and again forgets the oldest processes.
constexpr std::size_t kMaxServersOfNode = 256;

}  // namespace

Nanos quarantine_span(Nanos max_ttl, std::uint32_t drift_ppm) {
    // drift() adds 2 ms and rounds up, which is on the safe side.
    return max_ttl + drift({max_ttl, drift_ppm, Nanos{0}}) + kUptimeRounding;
}

Quarantines::Quarantines(RestartGuard mode, Nanos span, int nodes)
    : mode_(mode), span_(span), nodes_(nodes) {}

nodes::Admission Quarantines::on_handshake(int node, const nodes::ServerIdentity& server,
                                           Instant now) {
    if (mode_ == RestartGuard::off) return {};
    record_.merge(server.record, now);
    seen_.add(node);
    oldest_ = std::min(oldest_, server.started == Instant::max() ? Instant::min() : server.started);
    if (server.loss) {
        nodes::Admission admission = on_loss(node, server.run_id, *server.loss);
        admission.renews &= trusts_holders() || !server.replaced;
        return admission;
    }
    // A server that restarts soon after its promotion may have forgotten it.
    const bool was_promoted = server.replaced || mode_ == RestartGuard::strict;
    Server known{.node = node,
                 .run_id = std::string(server.run_id),
                 .longer = was_promoted ? kCutOffPrimaryGrants : Nanos{0},
                 .first_seen = !server.replaced && !server.restarted};
    if (server.replaced) {
        known.from = std::min(server.replaced_at, now);
    } else if (server.restarted) {
        // From now, not from its start: the server that was here before may have granted locks
        // until now.
        known.from = now;
    } else if (!server.again && server.started != Instant::max()) {
        known.from = server.started;
    } else {
        return {};
    }
    // No client knows of a predecessor, so the only server is new (rule G11).
    if (trusts_holders() && known.first_seen) return {.renews = true};
    return keep(std::move(known), /*may_have_other_keys=*/server.replaced);
}

nodes::Admission Quarantines::on_loss(int node, std::string_view run_id,
                                      const nodes::ServerLoss& loss) {
    if (mode_ == RestartGuard::off) return {};
    oldest_ = Instant::min();  // One such server rules out a first start (rule G3).
    const bool is_strict = mode_ == RestartGuard::strict;
    return keep({.node = node,
                 .run_id = std::string(run_id),
                 .from = loss.at,
                 .longer = loss.in_failover || is_strict ? kCutOffPrimaryGrants : Nanos{0},
                 .first_seen = false,
                 .grants = loss.grants,
                 .is_ruled_out = loss.is_ruled_out && !is_strict},
                /*may_have_other_keys=*/loss.in_failover);
}

nodes::Admission Quarantines::keep(Server server, bool may_have_other_keys) {
    const Instant until = server.until = end_for(server);
    std::erase_if(servers_, [&](const Server& its) {
        return its.node == server.node && its.run_id == server.run_id && !its.run_id.empty();
    });
    const auto of_node = [&](const Server& its) { return its.node == server.node; };
    const auto count = std::count_if(servers_.begin(), servers_.end(), of_node);
    if (static_cast<std::size_t>(count) >= kMaxServersOfNode) {
        servers_.erase(std::find_if(servers_.begin(), servers_.end(), of_node));
    }
    servers_.push_back(std::move(server));
    return {.quarantined_until = until, .renews = trusts_holders() || !may_have_other_keys};
}

bool Quarantines::is_new(const Server& server) const {  // Rule G3
    return server.first_seen &&
           (server.from <= first_start_ || record_.in_first_start(server.run_id));
}

Instant Quarantines::end_for(const Server& server) const {
    if (server.is_ruled_out) return {};  // Rule G12
    const bool recorded = server.first_seen && record_.in_first_start(server.run_id);
    const Nanos own = is_new(server) && mode_ == RestartGuard::automatic ? Nanos{0} : span_;
    // Rule G4: a server cannot have lost the locks of clients that came after its start.
    const Nanos others = record_.span_needed_at(server.from + kUptimeRounding);
    const Nanos span = recorded ? own : std::max(own, others);
    return span == Nanos{0} ? Instant{} : server.from + span + server.longer;
}

bool Quarantines::all_seen_are_new(Instant now) const {
    return mode_ == RestartGuard::automatic && nodes_ > 1 && !seen_.empty() &&
           first_start_ == Instant::min() && oldest_ > now - span_ && !record_.has_first_start();
}

bool Quarantines::first_start_lacks_nodes(Instant now) const {
    return all_seen_are_new(now) && seen_.size() < nodes_ &&
           record_.span_needed_at(now) == Nanos{0};
}

bool Quarantines::decide_first_start(Instant now) {
    // Rule G3: a server that does not reply may be old, and have a lock that the others have lost.
    if (seen_.size() < nodes_ || !all_seen_are_new(now)) return false;
    first_start_ = now;
    std::vector<std::string_view> run_ids;
    bool ends_one = false;
    for (const Server& server : servers_) {
        if (end_for(server) > now) continue;
        ends_one = true;
        if (!server.run_id.empty()) run_ids.push_back(server.run_id);
    }
    if (!run_ids.empty()) record_.add_first_start(run_ids, span_, now);
    return ends_one;
}

std::vector<Quarantines::Change> Quarantines::review(Instant now) {
    std::vector<Change> changes;
    for (Server& server : servers_) {
        const Instant until = end_for(server);
        if (std::max(until, now) == std::max(server.until, now)) continue;
        // An entry that has expired shortens nothing: the server that renewed it may be out of
        // reach.
        if (until < server.until && !is_new(server)) continue;
        server.until = until > now ? until : Instant{};
        changes.push_back({server.node, server.run_id, server.until});
    }
    return changes;
}

bool Quarantines::is_lengthened(int node, Instant now) const {
    // The record has whole milliseconds.
    const Nanos own = std::chrono::ceil<std::chrono::milliseconds>(span_);
    return std::any_of(servers_.begin(), servers_.end(), [&](const Server& server) {
        return server.node == node &&
               server.until > std::max(now, server.from + own + server.longer);
    });
}

bool Quarantines::follows_restart(Instant now) const {
    return std::ranges::any_of(servers_, [&](const Server& server) {
        if (server.until <= now) return false;
        const bool has_older = oldest_ != Instant::min() && oldest_ <= server.from - span_;
        const bool missed_first_start = record_.has_first_start() && !is_new(server);
        return !server.first_seen || has_older || missed_first_start ||
               record_.span_needed_at(server.from - kUptimeRounding) > Nanos{0};
    });
}

std::size_t Quarantines::quarantined(Instant now) const {
    NodeSet nodes;
    for (const Server& server : servers_) {
        if (server.until > now) nodes.add(server.node);
    }
    return static_cast<std::size_t>(nodes.size());
}

nodes::ServerLoss::Grants Quarantines::grants_since_loss(Instant now) const {
    std::optional<nodes::ServerLoss::Grants> most;
    for (const Server& server : servers_) {
        if (server.until > now) most = std::max(most.value_or(server.grants), server.grants);
    }
    return most.value_or(nodes::ServerLoss::Grants::some);
}

}  // namespace quorumlock::protocol
