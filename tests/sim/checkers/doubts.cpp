#include "tests/sim/checkers/doubts.h"

#include <algorithm>

#include "lib/base/bounds.h"
#include "lib/protocol/quarantine.h"
#include "lib/protocol/timing.h"
#include "tests/sim/world/sim_process.h"

namespace quorumlock::sim {

/// Returns true if the node granted the attempt so soon after a promotion that no date can excuse
/// it. The margin is for a clock that is as fast as its bounds allow, and for rounding.
bool Doubts::must_doubt(const Attempt& attempt, int node) {
    const Plan& plan = ledger_.plan();
    const Time promoted = ledger_.last_promotion(node);
    const Time set_at = attempt.votes.at(node).set_at;
    const Nanos max_ttl = plan.processes.at(attempt.process).options.max_ttl;
    const Time span =
        (protocol::quarantine_span(max_ttl, plan.drift_ppm) + kCutOffPrimaryGrants).count();
    const Time margin = span / 1'000'000 * most_ppm(plan.drift_ppm) + 2 * kSecond;
    return ledger_.server(node).redis().shows_promotion() && !plan.nodes.at(node).no_info &&
           promoted < set_at && set_at - promoted < span - margin &&
           !ledger_.tainted_since(node, promoted);
}

void Doubts::granted(const SimProcess& process, const Attempt& attempt, std::int64_t validity_end) {
    const Plan& plan = ledger_.plan();
    if (plan.guard != RestartGuard::automatic || plan.dapr) return;
    int sure = 0;
    for (int node = 0; node < ledger_.nodes(); ++node) {
        const Vote& vote = attempt.votes.at(node);
        const bool has_granted = vote.state != Vote::State::none || vote.gone_at > 0;
        if (has_granted && !must_doubt(attempt, node)) ++sure;
    }
    if (sure >= plan.quorum()) return;

    const Nanos ttl = plan.trusted(attempt.ttl);
    const Nanos drift = protocol::drift({ttl, static_cast<std::uint32_t>(plan.drift_ppm), {}});
    const std::int64_t began = validity_end - (ttl - drift).count() - kMilli;
    // A caller's deadline may shorten the time limit to 100 ms.
    const Nanos limit = protocol::node_timeout(
        ttl, plan.processes.at(attempt.process).options.node_timeout, Nanos(100 * kMilli), {});
    if (process.reading() - began >= limit.count()) return;

    for (int node = 0; node < ledger_.nodes(); ++node) {
        const Vote& vote = attempt.votes.at(node);
        if (!vote.met_a_key || vote.state != Vote::State::none || ledger_.had_history(node))
            continue;
        if (ways_.in_order_since(process, attempt.service, node) > attempt.first_read) continue;
        verdict_.report("doubts", "token " + attempt.name() +
                                      " needed a promoted server, although " +
                                      ledger_.server(node).name() + " had refused it");
    }
}

}  // namespace quorumlock::sim
