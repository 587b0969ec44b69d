#include "tests/sim/checkers/marks.h"

#include <algorithm>
#include <string>
#include <utility>

#include "tests/sim/world/sim_process.h"

namespace quorumlock::sim {

namespace {

/// The 2 s of rule G11, by a clock that may be a quarter too fast.
constexpr Time kShortestProbation = 1'500 * kMilli;

}  // namespace

Marks::Marks(World& world, Ledger& ledger, Verdict& verdict)
    : world_(world),
      ledger_(ledger),
      verdict_(verdict),
      key_(ledger.plan().prefix + std::string(kMarkKey)) {
    for (int node = 0; node < std::ssize(ledger.plan().nodes); ++node)
        hosts_.at(node).has_served = !ledger.plan().nodes.at(node).server.is_new;
}

void Marks::asked(Link& link) {
    first_asked_.try_emplace({link.process().index(), link.service, link.node()}, world_.now());
}

void Marks::restarted_or_promoted(int node) {
    Host& host = hosts_.at(node);
    host = {.mark = host.mark, .changed = world_.now(), .taken_for_new = host.taken_for_new};
}

void Marks::replaced(int node, std::string_view text) {
    Host& host = hosts_.at(node);
    host.mark = protocol::ServerMark::parse(text);
    if (!host.mark) host.has_shown_loss = false;
}

bool Marks::is_former_client(Link& link, const Host& host) const {
    const auto found = first_asked_.find({link.process().index(), link.service, link.node()});
    return found != first_asked_.end() && found->second < host.changed;
}

void Marks::written(SimServer& server, Link& link, std::string_view text) {
    Host& host = hosts_.at(server.index());
    const auto former = std::exchange(host.mark, protocol::ServerMark::parse(text));
    if (!host.mark) return verdict_.report("commands", "a mark is unreadable");
    if (host.mark->shows_loss() && host.changed < 0) {
        verdict_.report("quarantines", link.process().name() + " quarantines the healthy " +
                                           server.name() + ": " + std::string(text));
    }
    // Behind a proxy, a write can reach the next process.
    if (host.mark->server.run_id != server.redis().run_id()) return;
    host.has_shown_loss |= server.redis().shows_promotion() || host.mark->shows_loss() ||
                           (former && former->server.run_id != server.redis().run_id());
    if (host.has_shown_loss) return;
    const bool goes_ahead = is_on_probation(server.index());
    if (goes_ahead) host.probation_began = std::min(host.probation_began, world_.now());
    host.has_served |= host.probation_began <= world_.now() - kShortestProbation ||
                       ledger_.tainted_since(server.index(), host.probation_began);
    if (host.mark->granted && (host.has_served || goes_ahead) && !is_former_client(link, host))
        host.taken_for_new = world_.now();
}

bool Marks::is_on_probation(int node) const {
    const auto& mark = hosts_.at(node).mark;
    return mark && mark->state == protocol::ServerMark::State::probation;
}

bool Marks::all_seem_new() {
    const Plan& plan = ledger_.plan();
    if (plan.guard != RestartGuard::automatic) return false;
    if (plan.trusts_holders()) return hosts_[0].taken_for_new == world_.now();
    for (int node = 0; node < ledger_.nodes(); ++node) {
        SimServer& server = ledger_.server(node);
        const Time age = (server.wall() - server.redis().started()) * kMicro;
        const Time taken = hosts_.at(node).taken_for_new;
        if (taken < 0 || std::max(age, world_.now() - taken) >= plan.quarantine_span())
            return false;
    }
    return true;
}

}  // namespace quorumlock::sim
