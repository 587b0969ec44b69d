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
    if (doubts(server.promoted_at, now)) met_doubted_.add(node);
    oldest_ = std::min(oldest_, server.started == Instant::max() ? Instant::min() : server.started);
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
    // Rule G5. A young server may have loaded its data until now.
    if (known.first_seen && known.from + span_ > now) head_start_end_ = now + kShortHeadStart;
    if (waives_all()) return waive(known, server, now);
    const Instant until = known.until = end_for(known);
    keep(std::move(known));
    return {.quarantined_until = until, .renews = !server.replaced};
}

nodes::Admission Quarantines::waive(const Server& server, const nodes::ServerIdentity& seen,
                                    Instant now) {
    nodes::Admission admission{.renews = true, .waived = end_for(server) > now};
    added_for_proxy_ = {};
    if (server.first_seen) {
        // A moment earlier, so that the server votes when the service stops waiting for it.
        if (server.from + span_ > now) {
            admission.quarantined_until = head_start_end_ - Nanos{1};
        }
    } else if (!seen.replaced && seen.started > now - span_) {
        if (seen.proxy_may_delay) added_for_proxy_ = kHeadStartForProxy;
        admission.quarantined_until = now + kLongHeadStart + added_for_proxy_;
    }
    if (!server.first_seen) {
        met_at_its_start_ = seen.was_loading || seen.started >= now - kUptimeRounding;
    }
    return admission;
}

void Quarantines::keep(Server server) {
    std::erase_if(servers_, [&](const Server& its) {
        return its.node == server.node && its.run_id == server.run_id && !its.run_id.empty();
    });
    const auto of_node = [&](const Server& its) { return its.node == server.node; };
    const auto count = std::count_if(servers_.begin(), servers_.end(), of_node);
    if (static_cast<std::size_t>(count) >= kMaxServersOfNode) {
        servers_.erase(std::find_if(servers_.begin(), servers_.end(), of_node));
    }
    servers_.push_back(std::move(server));
}

bool Quarantines::is_new(const Server& server) const {  // Rule G3
    return server.first_seen &&
           (server.from <= first_start_ || record_.in_first_start(server.run_id));
}

Instant Quarantines::end_for(const Server& server) const {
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

Instant Quarantines::head_start_end(Instant now) const {
    const bool waives = waives_all() || (all_seen_are_new(now) && seen_.size() == nodes_);
    return waives ? head_start_end_ : Instant{};
}

bool Quarantines::decide_first_start(Instant now) {
    // Rule G3: a server that does not reply may be old, and have a lock that the others have lost.
    if (seen_.size() < nodes_ || !all_seen_are_new(now) || now < head_start_end_) return false;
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

/// As long as the quarantine of a client that has seen the promotion.
bool Quarantines::doubts(std::optional<Instant> promoted_at, Instant now) const {
    if (!promoted_at) return false;
    return now < end_for({.run_id = {},
                          .from = *promoted_at,
                          .longer = kCutOffPrimaryGrants,
                          .first_seen = false});
}

}  // namespace quorumlock::protocol
