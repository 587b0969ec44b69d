#include "tests/sim/checkers/leftovers.h"

#include <algorithm>

namespace quorumlock::sim {

Leftovers::Leftovers(World& world, Ledger& ledger, Ways& ways, Verdict& verdict)
    : world_(world),
      ledger_(ledger),
      ways_(ways),
      verdict_(verdict),
      known_(ledger.plan().processes.size()) {}

void Leftovers::know(SimProcess& process, Nanos longest_lag, const ServiceOptions& options) {
    Known& known = known_[static_cast<std::size_t>(process.index())];
    known.process = &process;
    known.lag = longest_lag;
    known.options = options;
    known.unlooked.resize(ledger_.plan().resources.size());
    known.looked_at.resize(ledger_.plan().resources.size());
}

void Leftovers::unlooked(int process, int resource, int by) {
    Known& known = known_[static_cast<std::size_t>(process)];
    const auto i = static_cast<std::size_t>(resource);
    known.unlooked[i] += by;
    if (known.unlooked[i] == 0) known.looked_at[i] = world_.now();
}

/// Rule R6. The program may still work under a spared lock that is lost, so its keys stay.
bool Leftovers::is_spared(const Attempt& attempt) const {
    const auto found = sparing_.find({attempt.process, attempt.service});
    if (found == sparing_.end()) return false;
    return attempt.belief != nullptr ||
           found->second[static_cast<std::size_t>(attempt.resource)] > 0;
}

void Leftovers::spares(int process, int service) {
    sparing_[{process, service}] = known_[static_cast<std::size_t>(process)].unlooked;
}

void Leftovers::let_go(Attempt& attempt, bool was_held) {
    if (!was_held && is_spared(attempt)) return left(attempt);
    if (closed_.contains({attempt.process, attempt.service})) return;  // Nobody can release it.
    attempt.claim = Attempt::Claim::none;
    attempt.let_go = world_.now();
}

void Leftovers::left(Attempt& attempt) { attempt.claim = Attempt::Claim::left; }

void Leftovers::died(int process) { known_[static_cast<std::size_t>(process)].dead = true; }

/// A key that exists only because its server's clock was set back does not count. As far as a
/// client can know, its lease has ended, and nobody undoes such a lease.
bool Leftovers::left_over(const Attempt& attempt, int node) {
    const Vote& vote = attempt.votes[static_cast<std::size_t>(node)];
    return ledger_.there(attempt, node) && world_.now() < vote.honest_end && !vote.returned;
}

void Leftovers::accuse(const Attempt& attempt, int node, const std::string& why) {
    verdict_.report("leftovers", ledger_.server(node).name() + " still has r" +
                                     std::to_string(attempt.resource) + " with token " +
                                     attempt.name() + " of process " +
                                     std::to_string(attempt.process) + " " + why);
}

void Leftovers::on_set(SimServer& server, Attempt& attempt) {
    if (attempt.process < 0) return;
    if (std::find(open_.begin(), open_.end(), &attempt) == open_.end()) open_.push_back(&attempt);
    const auto found = closed_.find({attempt.process, attempt.service});
    if (found == closed_.end() || attempt.claim == Attempt::Claim::left) return;
    // The node was named, or the SET came after everything that rule N6 can do. In both cases the
    // key ends with its lease.
    const int node = server.index();
    const NodePlan& plan = ledger_.plan().nodes[static_cast<std::size_t>(node)];
    const bool undone = attempt.votes[static_cast<std::size_t>(node)].undone != kNever;
    const bool unsure = ledger_.plan().dapr ? undone : plan.no_kill || plan.no_info;
    if ((found->second >> node & 1U) != 0 || unsure) {
        attempt.claim = Attempt::Claim::left;
        return;
    }
    accuse(attempt, node, "after its service was closed without a word about this node");
}

/// Whether a former connection that could not be killed has delivered its SET after all repetitions
/// of the undo. Then the key ends with its lease (rule N6). The repetitions depend on the ttl of
/// the SET, not on extensions that came on other connections.
bool Leftovers::came_too_late(const Attempt& attempt, int node) const {
    const NodePlan& plan = ledger_.plan().nodes[static_cast<std::size_t>(node)];
    if (!plan.no_kill && !plan.no_info) return false;
    const Vote& vote = attempt.votes[static_cast<std::size_t>(node)];
    // With Dapr, closing waits only for the first undo: rule D5.
    if (ledger_.plan().dapr) return vote.undone < vote.set_at;
    return repeated_by(vote, ways_.connected_after(attempt.process, node, vote.set_link),
                       Nanos(vote.set_for)) == kNever;
}

void Leftovers::close_succeeded(std::size_t unconfirmed, std::size_t nodes) {
    if (2 * unconfirmed >= nodes)
        verdict_.report("leftovers", "a close has succeeded without a majority of the nodes");
}

void Leftovers::closed(int process, int service, std::uint32_t named) {
    closed_[{process, service}] = named;
    for (Attempt* const attempt : open_) {
        if (attempt->process != process || attempt->service != service) continue;
        if (attempt->claim == Attempt::Claim::some && is_spared(*attempt)) left(*attempt);
        if (attempt->claim == Attempt::Claim::left) continue;
        for (int node = 0; node < ledger_.nodes(); ++node) {
            if ((named >> node & 1U) == 0 && left_over(*attempt, node) &&
                !came_too_late(*attempt, node)) {
                return accuse(*attempt, node,
                              "after its service was closed without a word about this node");
            }
        }
        // On the nodes that were named, the key ends with its lease.
        attempt->claim = Attempt::Claim::left;
    }
}

/// Since when no client claims it. kNever: one still may.
Time Leftovers::orphan_since(Attempt& attempt) {
    const Known& known = known_[static_cast<std::size_t>(attempt.process)];
    if (known.dead || attempt.claim == Attempt::Claim::left) return kNever;
    if (attempt.belief != nullptr) {
        return attempt.claim == Attempt::Claim::none ? attempt.let_go : kNever;
    }
    const auto i = static_cast<std::size_t>(attempt.resource);
    if (known.unlooked[i] > 0) return kNever;
    // Two requests: ACQUIRE and RAISE (rule F2).
    const Nanos limit = 2 * round_limit(known.options, attempt.ttl);
    const Time decided = known.process->clock().when(attempt.written + limit.count());
    return std::max(decided + known.lag.count(), known.looked_at[i]);
}

/// Rule N23: after BUSY or LOADING, the client pings at the pace of its back-off.
bool Leftovers::was_handshake_refused(int process, int node) const {
    const Time at = ways_.handshake_at(process, node);
    return std::ranges::any_of(ledger_.plan().faults, [&](const Fault& fault) {
        return (fault.kind == FaultKind::busy || fault.kind == FaultKind::loading) &&
               (fault.nodes >> node & 1U) != 0 && fault.start <= at &&
               at <= fault.start + fault.length;
    });
}

Time Leftovers::allowed_until(Attempt& attempt, int node, Time since) {
    if (ledger_.plan().dapr) return allowed_behind_sidecar(attempt, node, since);
    const SimProcess& client = *known_[static_cast<std::size_t>(attempt.process)].process;
    const Time in_order = ways_.in_order_since(client, attempt.service, node);
    if (in_order == kNever) return kNever;
    // Rule B1: a release waits while a silent node has a long backlog, until it is unresponsive.
    const ServiceOptions& options = known_[static_cast<std::size_t>(attempt.process)].options;
    const auto was_released = [](const Vote& each) { return each.release_read; };
    const bool may_be_queued =
        attempt.belief != nullptr && options.max_backlog <= 16 &&
        std::none_of(attempt.votes.begin(), attempt.votes.end(), was_released);
    const Time queued = may_be_queued ? std::max(options.connect_timeout.count(), kSecond) : 0;
    const Time pinging = was_handshake_refused(attempt.process, node) ? kPinged : 0;
    const Time until = std::max(since, in_order + pinging) + kUndone + queued;
    const NodePlan& plan = ledger_.plan().nodes[static_cast<std::size_t>(node)];
    if (!plan.no_kill && !plan.no_info) return until;
    const Vote& vote = attempt.votes[static_cast<std::size_t>(node)];
    // If another connection has broken meanwhile, the repetitions may begin anew.
    if (came_too_late(attempt, node)) return kNever;
    const Time repeated = repeated_by(vote, ways_.handshake_at(attempt.process, node), attempt.ttl);
    if (repeated == kNever) return kNever;
    return std::max(until, repeated + ways_.waits_for_others(attempt.process, node));
}

Time Leftovers::allowed_behind_sidecar(const Attempt& attempt, int node, Time since) {
    const SimProcess& client = *known_[static_cast<std::size_t>(attempt.process)].process;
    const Time asked = ways_.sidecar_asked_since(client, node);
    if (asked == kNever) return kNever;
    const Time until = std::max(since, asked) + kUndone;
    const Vote& vote = attempt.votes[static_cast<std::size_t>(node)];
    if (vote.set_at <= vote.undone || vote.undo_delivered == kNever) return until;
    return std::max(until, repeated_by(vote, vote.undo_delivered, attempt.ttl));
}

/// By when the undo has been repeated after this SET. The repetitions are timed from the handshake,
/// by a clock that may be a quarter off. kNever: the SET came after all of them.
Time Leftovers::repeated_by(const Vote& vote, Time handshake_at, Nanos ttl) {
    for (const Time pause :
         {Time{0}, std::min(kSecond, ttl.count()), std::max(kSecond, ttl.count())}) {
        if (vote.set_at <= handshake_at + pause - pause / 4)
            return handshake_at + pause + pause / 4 + kUndone;
    }
    return kNever;
}

void Leftovers::look() {
    std::erase_if(open_, [this](Attempt* attempt) {
        for (int node = 0; node < ledger_.nodes(); ++node) {
            if (left_over(*attempt, node)) return false;
        }
        return true;
    });
    for (Attempt* const attempt : open_) {
        const Time since = orphan_since(*attempt);
        if (since >= world_.now()) continue;
        for (int node = 0; node < ledger_.nodes(); ++node) {
            if (!left_over(*attempt, node)) continue;
            const Time until = allowed_until(*attempt, node, since);
            if (until >= world_.now()) continue;
            return accuse(
                *attempt, node,
                text_of(world_.now() - since) + " after nobody had a claim to it any more");
        }
    }
}

void Leftovers::at_the_end() {
    for (Attempt* const attempt : open_) {
        if (attempt->claim == Attempt::Claim::left) continue;
        if (known_[static_cast<std::size_t>(attempt->process)].dead) continue;
        for (int node = 0; node < ledger_.nodes(); ++node) {
            if (left_over(*attempt, node)) return accuse(*attempt, node, "when all is over");
        }
    }
}

}  // namespace quorumlock::sim
