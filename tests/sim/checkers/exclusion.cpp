#include "tests/sim/checkers/exclusion.h"

#include <algorithm>
#include <utility>

namespace quorumlock::sim {

namespace {

/// A belief that ended this long ago cannot overlap a new one, because a process is never further
/// ahead of the world than the time for which it was preempted.
constexpr Time kForget = 10 * kSecond;

/// Why a quarantine cannot keep `rival` from a lock that a server has lost. Empty: it must.
std::string_view escapes_quarantine(const Plan& plan, const Belief& holder, const Belief& rival) {
    if (rival.process == nullptr) return excuse::kOtherLibrary;
    const bool is_long = holder.attempt->ttl > plan.trusted(holder.attempt->ttl);
    return holder.process == nullptr && is_long ? excuse::kLongLock : std::string_view();
}

}  // namespace

void Belief::fire() {
    // The validity ends now, even if its holder's process cannot run.
    if (!over) owner.expired(*this);
}

Exclusion::Exclusion(World& world, Ledger& ledger, Renewals& renewals, const Cover& cover,
                     Votes& votes, Verdict& verdict)
    : world_(world),
      ledger_(ledger),
      renewals_(renewals),
      cover_(cover),
      votes_(votes),
      verdict_(verdict),
      recent_(ledger.plan().resources.size()),
      closed_(ledger.plan().processes.size()) {}

Exclusion::~Exclusion() = default;

std::string Exclusion::who(const Belief& belief) const {
    const std::string name =
        belief.process == nullptr ? "another vendor's client" : belief.process->name();
    return name + " with token " + belief.attempt->name() + " (" +
           ledger_.votes(*belief.attempt, world_.now()) + ")";
}

Belief* Exclusion::granted(SimProcess& process, const Lock& lock) {
    Attempt* const attempt = ledger_.find(lock.token());
    if (attempt == nullptr) {
        verdict_.report("backing", process.name() +
                                       " was granted a lock for which no server has "
                                       "seen a SET");
        return nullptr;
    }
    Belief& belief = beliefs_.emplace_back(*this);
    belief.attempt = attempt;
    belief.process = &process;
    belief.lock = &lock;
    belief.validity_end = lock.validity_end().time_since_epoch().count();
    belief.begin = process.time();
    belief.until = process.clock().when(belief.validity_end);
    begin(belief);
    return &belief;
}

Belief* Exclusion::vendor_granted(Attempt& attempt, Time until) {
    Belief& belief = beliefs_.emplace_back(*this);
    belief.attempt = &attempt;
    belief.begin = world_.now();
    belief.until = until;
    begin(belief);
    return &belief;
}

void Exclusion::begin(Belief& belief) {
    ++grants_;
    belief.attempt->belief = &belief;
    world_.trace().note(belief.begin, Mark::held, 1, belief.attempt->token, [&] {
        return who(belief) + " HOLDS r" + std::to_string(belief.attempt->resource) + " until " +
               text_of(belief.until);
    });
    check_promise(belief);
    if (belief.until <= belief.begin || (belief.lock != nullptr && !belief.lock->held())) {
        // The grant came too late to be of use. held() was false at the first call, because the
        // validity had ended or the service was closed meanwhile.
        return end(belief, belief.begin);
    }
    current_.push_back(&belief);
    recent_[static_cast<std::size_t>(belief.attempt->resource)].push_back(&belief);
    world_.arm(belief, belief.until);
    check_backing(belief);
    check_others(belief);
    check_cover(belief);
    note_weakness(belief);
}

void Exclusion::poll(SimProcess& process) {
    // A belief that ends removes itself from the list.
    for (std::size_t i = 0; i < current_.size();) {
        Belief* const belief = current_[i];
        if (belief->process == &process) follow(*belief);
        if (i < current_.size() && current_[i] == belief) ++i;
    }
    std::erase_if(expired_, [](const Belief* b) { return b->let_go; });
    for (const Belief* const belief : expired_) {
        if (belief->process != &process || !belief->lock->held()) continue;
        verdict_.report("validity", who(*belief) + " was extended when its validity had ended");
    }
}

void Exclusion::expired(Belief& belief) {
    finish(belief, belief.until);
    if (belief.process != nullptr) expired_.push_back(&belief);
}

void Exclusion::follow(Belief& belief) {
    const std::int64_t reading = belief.process->reading();
    const std::int64_t end = belief.lock->validity_end().time_since_epoch().count();
    if (!belief.lock->held()) {
        if (reading < belief.validity_end) check_patience(belief);
        return finish(belief, belief.process->time());
    }
    if (reading >= end) {
        return verdict_.report("validity", who(belief) + ": held() is true after the validity");
    }
    if (end == belief.validity_end) return;
    if (end < belief.validity_end) {
        return verdict_.report("validity", who(belief) + ": an extension shortened the validity");
    }
    if (end > belief.latest_end && !belief.attempt->reloaded) {
        return verdict_.report("broken", who(belief) + " was extended after it was broken");
    }
    belief.validity_end = end;
    belief.until = belief.process->clock().when(end);
    world_.arm(belief, belief.until);
    world_.trace().note(belief.process->time(), Mark::held, 2, belief.attempt->token,
                        [&] { return who(belief) + " EXTENDED until " + text_of(belief.until); });
    check_promise(belief);
    check_backing(belief);
    votes_.validity_grew(*belief.attempt, end);
    check_cover(belief);
}

void Exclusion::check_cover(const Belief& belief) {
    if (belief.process != nullptr) cover_.demand(verdict_, belief.attempt->token, belief.until);
}

void Exclusion::check_promise(Belief& belief) {
    if (belief.process == nullptr) return;
    int backing = 0;
    for (const Vote& vote : belief.attempt->votes) {
        if (vote.state != Vote::State::none && vote.promise >= belief.validity_end) ++backing;
    }
    if (backing >= ledger_.plan().quorum()) return;
    verdict_.report("validity", who(belief) + " believes until " + text_of(belief.until) +
                                    ", but only " + std::to_string(backing) +
                                    " nodes were asked so late that t0 + ttl - drift reaches it");
}

/// Whether its service has called close_now().
bool Exclusion::is_closed(const Belief& belief) const noexcept {
    return belief.attempt->service <= closed_[static_cast<std::size_t>(belief.process->index())];
}

void Exclusion::check_patience(Belief& belief) {
    if (is_closed(belief)) return;
    // Rule G7: on the only server, the counter may show that another client came before the key
    // was back.
    if (ledger_.nodes() == 1 && belief.attempt->votes[0].set_at > belief.begin) return;
    int there = 0;
    for (int node = 0; node < ledger_.nodes(); ++node) {
        const NodePlan& plan = ledger_.plan().nodes[static_cast<std::size_t>(node)];
        const bool sure = !plan.no_kill && !plan.no_info;
        // A REPAIR may have set the key after this node had answered that it is absent.
        const Vote& vote = belief.attempt->votes[static_cast<std::size_t>(node)];
        const bool repaired = vote.extend_read && vote.set_at > belief.begin;
        if (sure && !repaired && ledger_.there(*belief.attempt, node)) ++there;
    }
    if (there <= ledger_.nodes() - ledger_.plan().quorum()) return;
    verdict_.report("patience", who(belief) + " gave r" + std::to_string(belief.attempt->resource) +
                                    " up before its end, although " + std::to_string(there) +
                                    " nodes still have its key");
}

void Exclusion::check_backing(Belief& belief) {
    const int backed = ledger_.backed(*belief.attempt, world_.now());
    if (backed >= ledger_.plan().quorum()) return;
    verdict_.report("backing", who(belief) + " believes in r" +
                                   std::to_string(belief.attempt->resource) + " on only " +
                                   std::to_string(backed) + " leases");
}

/// Whether both have a lease at the same node. A lease that was applied after one of the beliefs
/// had ended does not count: it took nothing from the other. A partition can hold a command back
/// that long.
bool Exclusion::share_a_node(const Belief& one, const Belief& two) {
    const Time end = std::min(one.end, two.end);
    const auto has_quorum_beside = [this](const Belief& holder, const Belief& other) {
        int alone = 0;
        for (int node = 0; node < ledger_.nodes(); ++node) {
            alone += ledger_.live(*holder.attempt, node, world_.now()) &&
                     !ledger_.live(*other.attempt, node, world_.now());
        }
        return alone >= ledger_.plan().quorum();
    };
    for (int node = 0; node < ledger_.nodes(); ++node) {
        const auto n = static_cast<std::size_t>(node);
        const Vote& first = one.attempt->votes[n];
        const Vote& second = two.attempt->votes[n];
        if (std::max(first.set_at, second.set_at) >= end) continue;
        // The quarantine outlasts every lease, but not if a clock is set back later.
        const auto outlasted = [this](const Vote& vote) {
            return vote.crashed && world_.now() >= vote.honest_end;
        };
        if (outlasted(first) || outlasted(second)) continue;
        // A promoted server executes the ACQUIRE that follows the INFO, but its reply is ignored.
        // That is only wrong if the lock needs this vote.
        if (first.crashed && has_quorum_beside(two, one)) continue;
        if (second.crashed && has_quorum_beside(one, two)) continue;
        // Rule G5: a key that was put back when both held the lock already has let nobody in.
        const Time both = std::max(one.begin, two.begin);
        if (first.crashed && second.set_at > both) continue;
        if (second.crashed && first.set_at > both) continue;
        if (first.crashed && !escapes_quarantine(ledger_.plan(), one, two).empty()) continue;
        if (second.crashed && !escapes_quarantine(ledger_.plan(), two, one).empty()) continue;
        if (ledger_.live(*one.attempt, node, world_.now()) &&
            ledger_.live(*two.attempt, node, world_.now())) {
            return true;
        }
    }
    return false;
}

/// Empty if no server has ended a key of these two for a stated reason.
std::string_view Exclusion::excuse_for(const Belief& one, const Belief& two) {
    for (const auto& [holder, rival] : {std::pair(&one, &two), std::pair(&two, &one)}) {
        for (int node = 0; node < ledger_.nodes(); ++node) {
            (void)ledger_.live(*holder->attempt, node, world_.now());
            const Vote& vote = holder->attempt->votes.at(node);
            if (!vote.excuse.empty()) return vote.excuse;
            const std::string_view why = escapes_quarantine(ledger_.plan(), *holder, *rival);
            if (vote.crashed && !why.empty()) return why;
        }
    }
    return {};
}

void Exclusion::check_others(Belief& belief) {
    auto& recent = recent_[static_cast<std::size_t>(belief.attempt->resource)];
    std::erase_if(recent,
                  [&](const Belief* b) { return b->over && b->end + kForget < world_.now(); });
    for (Belief* const other : recent) {
        if (other == &belief || other->end <= belief.begin || belief.end <= other->begin) continue;
        const bool is_known = std::ranges::contains(belief.excused, other);
        const std::string_view why = excuse_for(belief, *other);
        if (!share_a_node(belief, *other) && (is_known || !why.empty())) {
            if (is_known) continue;
            ++excused_overlaps_;
            ++excuses_[why];
            belief.excused.push_back(other);
            other->excused.push_back(&belief);
            continue;
        }
        verdict_.report("exclusion", "two hold r" + std::to_string(belief.attempt->resource) +
                                         " at once: " + who(*other) + " and " + who(belief));
    }
}

void Exclusion::votes_changed(Attempt& attempt) {
    if (attempt.belief == nullptr || attempt.belief->over) return;
    check_others(*attempt.belief);
    check_cover(*attempt.belief);
    note_weakness(*attempt.belief);
    note_break(*attempt.belief);
}

void Exclusion::note_break(Belief& belief) {
    if (belief.process == nullptr || belief.latest_end != INT64_MAX) return;
    const auto deleted = std::count_if(
        belief.attempt->votes.begin(), belief.attempt->votes.end(), [](const Vote& vote) {
            return vote.state == Vote::State::excused && !vote.there && !vote.crashed;
        });
    if (deleted < ledger_.plan().quorum()) return;
    // A restart of the only server can lose the counter that shows the break: rule G7.
    const Plan& plan = ledger_.plan();
    if (plan.trusts_holders() && std::ranges::any_of(plan.faults, is_guarded_against, &Fault::kind))
        return;
    belief.latest_end =
        belief.process->reading() + ledger_.plan().trusted(belief.attempt->ttl).count();
}

void Exclusion::check_excused(const Belief& belief) {
    for (const Belief* const other : belief.excused) {
        if (belief.attempt->reloaded || other->attempt->reloaded) continue;
        const Time begin = std::max(belief.begin, other->begin);
        const Time end = std::min(belief.end, other->end);
        const auto outlasts = [&](const Belief& one) {
            if (one.process == nullptr) return false;  // Other vendors don't extend.
            const Nanos trusted = ledger_.plan().trusted(one.attempt->ttl);
            // A clock that is within its bounds is less than a quarter too slow.
            return end - begin > trusted.count() + trusted.count() / 4;
        };
        if (!outlasts(belief) || !outlasts(*other)) continue;
        verdict_.report("exclusion", who(belief) + " and " + who(*other) + " both held for " +
                                         text_of(end - begin) + ", longer than any excuse lasts");
    }
}

void Exclusion::note_weakness(Belief& belief) {
    int live = 0;
    for (int node = 0; node < ledger_.nodes(); ++node) {
        if (ledger_.live(*belief.attempt, node, world_.now())) ++live;
    }
    const int enough = ledger_.nodes() - ledger_.plan().quorum() + 1;
    if (live < enough && belief.weak_since == kNever) belief.weak_since = world_.now();
}

void Exclusion::let_go(Belief& belief) {
    belief.let_go = true;
    if (!belief.over)
        finish(belief, belief.process == nullptr ? world_.now() : belief.process->time());
}

void Exclusion::end(Belief& belief, Time at) {
    belief.over = true;
    belief.end = at;
    if (belief.process == nullptr) return;
    belief.ended = belief.process->reading();
    belief.runs_from = std::max(at, belief.process->stopped_until());
    belief.stolen = belief.process->stolen();
}

void Exclusion::finish(Belief& belief, Time at) {
    end(belief, std::min(at, belief.until));
    world_.disarm(belief);
    std::erase(current_, &belief);
    check_excused(belief);
    check_backing(belief);
    note_weakness(belief);
    if (at >= belief.until && !belief.let_go && belief.process != nullptr && !is_closed(belief)) {
        renewals_.expired(*belief.process, *belief.attempt, belief.begin, belief.until);
    }
    if (belief.weak_since != kNever) {
        excused_time_ += std::max<Time>(belief.end - belief.weak_since, 0);
    }
    world_.trace().note(belief.end, Mark::held, 0, belief.attempt->token, [&] {
        return who(belief) + " holds r" + std::to_string(belief.attempt->resource) + " no longer";
    });
}

void Exclusion::revived(SimProcess& process, std::string_view token) {
    verdict_.report("validity", process.name() + " has extended token " +
                                    std::string(token.substr(0, 6)) + ", which it did not hold");
}

void Exclusion::not_let_go(SimProcess& process, std::string_view token) {
    verdict_.report("validity", process.name() + " has released token " +
                                    std::string(token.substr(0, 6)) + ", and held() is still true");
}

void Exclusion::clock_changed(SimProcess& process) {
    for (Belief* const belief : current_) {
        if (belief->process != &process) continue;
        belief->until = process.clock().when(belief->validity_end);
        world_.arm(*belief, belief->until);
    }
}

void Exclusion::closing(const SimProcess& process) {
    closed_[static_cast<std::size_t>(process.index())] = process.service;
}

void Exclusion::died(SimProcess& process) {
    std::erase_if(expired_, [&](const Belief* b) { return b->process == &process; });
    for (std::size_t i = 0; i < current_.size();) {
        if (current_[i]->process == &process) {
            let_go(*current_[i]);
        } else {
            ++i;
        }
    }
}

}  // namespace quorumlock::sim
