#include "lib/service/loop/servers/restart_watch.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/protocol/quarantine.h"
#include "lib/protocol/quorum.h"
#include "lib/service/loop/servers/servers.h"

namespace quorumlock::detail {

RestartWatch::RestartWatch(Context& context, GaugeWatch& gauges, Leases& leases, Rounds& rounds)
    : context_(context), env_(context.env()), gauges_(gauges), restorer_(context, leases, rounds) {}

void RestartWatch::on_handshake(int node, const nodes::ServerIdentity& identity) {
    if (context_.settings().options.restart_guard == RestartGuard::off) return;
    watching_ = true;
    // The server may have missed an entry, and the others may know more about its quarantine.
    must_share_ = must_share_ || !context_.life.is_connecting();
    if (identity.again || identity.run_id.empty()) return;
    // A call may reach the only server before update(), and must not take a missing key for a loss.
    if (context_.servers().quarantines().trusts_holders() && context_.life.keeps_locks())
        return restorer_.restore_all(node);
    may_lack_keys_.add(node);
}

void RestartWatch::on_record(int node, std::span<const nodes::RecordEntry> record) {
    unconfirmed_.remove(node);
    context_.servers().quarantines().record().merge(record, env_.event_now());
    if (context_.life.keeps_locks()) review();
}

void RestartWatch::update() {
    if (context_.life.is_closed()) return;
    const NodeSet were_away = std::exchange(away_, {});
    context_.all_nodes().each([&](int node) {
        if (!context_.node(node).ready()) away_.add(node);
    });
    const NodeSet returned = were_away.minus(away_);
    // Rule G4: an unresponsive node gets no record, and may return without a handshake.
    must_share_ = must_share_ || !(returned & unconfirmed_).empty();
    if (context_.life.is_ending()) {
        if (std::exchange(must_share_, false)) share_record();  // A delayed release may follow.
        return;
    }
    // A node that is back gets the keys that it has missed, so that our locks survive the next
    // failure (rule H3).
    returned.each([&](int node) { restorer_.restore_missed(node); });
    if (!watching_) return;
    review();
    // While a node is not connected, its first tries fail, and the next ones follow soon.
    std::exchange(may_lack_keys_, {}).each([&](int node) { restorer_.restore_all(node); });
    if (!context_.life.keeps_locks()) return;
    if (std::exchange(must_share_, false)) share_record();
}

Instant RestartWatch::start_not_before(Instant deadline) const {
    // Rule G3: of servers that are started together, the last may not listen yet.
    constexpr Nanos kLastServerTakes = std::chrono::milliseconds(500);
    const protocol::Quarantines& quarantines = context_.servers().quarantines();
    const Instant now = env_.event_now();
    const auto young = static_cast<int>(quarantines.quarantined(now));
    if (!quarantines.first_start_lacks_nodes(now) ||
        young < protocol::quorum(context_.node_count()))
        return Instant::min();
    const Instant opened = deadline - context_.settings().options.connect_timeout;
    return std::min(deadline, opened + kLastServerTakes);
}

void RestartWatch::review() {
    protocol::Quarantines& quarantines = context_.servers().quarantines();
    const Instant now = env_.event_now();
    // A cluster that is not settled has members whose age is not known yet.
    const bool settled = std::all_of(context_.nodes().begin(), context_.nodes().end(),
                                     [](const auto& node) { return node->settled(); });
    if (settled && quarantines.decide_first_start(now)) must_share_ = true;
    const auto changes = quarantines.review(now);
    for (const auto& change : changes) {
        context_.node(change.node).set_quarantine(change.run_id, change.until);
    }
    if (!context_.life.keeps_locks()) {
        // Rule G3: a restarted server gets the record from the clients that see it beside others.
        must_share_ = must_share_ || (settled && quarantines.quarantined(now) > 0);
    } else if (!changes.empty()) {
        gauges_.update();
    }
}

void RestartWatch::record_use(Nanos ttl) {
    if (!watching_) return;
    protocol::Quarantines& quarantines = context_.servers().quarantines();
    const Settings& settings = context_.settings();
    // Tell other clients how long a quarantine our locks need, because their own max_ttl may be
    // shorter (rule G4).
    recorded_ttl_ = settings.trusted(protocol::rounded_for_record(ttl));
    const Nanos span = protocol::quarantine_span(recorded_ttl_, settings.drift_ppm);
    use_due_ = env_.event_now() + span;
    quarantines.record().add_use(span, env_.event_now());
    share_record();
}

void RestartWatch::share_record() {
    const auto entries = context_.servers().quarantines().record().entries(env_.event_now());
    for (const auto& node : context_.nodes()) node->update_record(entries);
    unconfirmed_ = context_.all_nodes();
}

bool RestartWatch::is_sharing() const {
    bool sharing = false;
    unconfirmed_.each([&](int i) {
        const nodes::NodeStatus status = context_.node(i).status();
        const bool replies = status.ready || status.quarantined > Nanos{0};
        sharing = sharing || (replies && status.backlog > 0);
    });
    return sharing;
}

}  // namespace quorumlock::detail
