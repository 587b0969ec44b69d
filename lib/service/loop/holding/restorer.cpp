#include "lib/service/loop/holding/restorer.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <string_view>

#include "lib/service/loop/servers/servers.h"

namespace quorumlock::detail {

namespace {

constexpr Nanos kFirstRestorePause = std::chrono::milliseconds(25);
constexpr Nanos kMaxRestorePause = std::chrono::seconds(2);

/// A break or another holder would have raised it.
bool has_own_counter(const Lease& lease) { return lease.fence() != 0 && !lease.token().shared(); }

}  // namespace

Restorer::Restorer(Context& context, Leases& leases, Rounds& rounds)
    : context_(context),
      env_(context.env()),
      leases_(leases),
      rounds_(rounds),
      lanes_(context.nodes().size()) {}

void Restorer::restore(Lease& lease, NodeSet nodes) {
    (nodes & context_.settings().repairers).each([&](int node) {
        lane(node).waiting.emplace(env_.event_now(), Job{&lease, lease.token(), node});
        env_.arm(timer_, env_.event_now());
    });
}

void Restorer::check_owner(Lease& lease, int node) {
    const Job job{.lease = &lease, .token = lease.token(), .node = node, .ends_at_refusal = true};
    lane(node).waiting.emplace(env_.event_now(), job);
    env_.arm(timer_, env_.event_now());
}

void Restorer::restore_all(int node) {
    lane(node).waiting.clear();
    for (Lease* lease = leases_.first(); lease != nullptr; lease = List<Lease>::next(*lease)) {
        lease->keys.set_awaits_restore(context_.settings().repairers.has(node));
        restore(*lease, NodeSet::only(node));
    }
}

void Restorer::restore_missed(int node) {
    std::set<std::string_view> pending;
    for (const auto& [at, job] : lane(node).waiting) pending.insert(job.token.view());
    for (Lease* lease = leases_.first(); lease != nullptr; lease = List<Lease>::next(*lease)) {
        if (lease->hold() != Hold::held || lease->holders().has(node)) continue;
        if (!pending.contains(lease->token().view())) restore(*lease, NodeSet::only(node));
    }
}

/// Keys are put back only while the lock is held, so that a repair never revives a lock (rule H2).
bool Restorer::is_held(const Job& job) const {
    const Lease& lease = *job.lease;
    return lease.token() == job.token && lease.hold() == Hold::held &&
           env_.event_now() < lease.validity_end();
}

void Restorer::send_due() {
    // Renewals may take half of a node's backlog, and new locks need room too (rule N7).
    const std::size_t window = context_.settings().options.max_backlog / 4;
    Instant next = Instant::max();
    for (Lane& its : lanes_) {
        while (!its.waiting.empty() && its.open < window) {
            if (its.waiting.begin()->first > env_.event_now()) {
                next = std::min(next, its.waiting.begin()->first);
                break;
            }
            const Job job = its.waiting.extract(its.waiting.begin()).mapped();
            if (is_held(job)) {
                send(job);
            } else if (job.lease->token() == job.token && job.lease->hold() == Hold::none &&
                       job.lease->operation != nullptr) {
                // An attempt, a set or an adoption may still win with a vote that the server has
                // lost.
                try_later(job);
            }
        }
    }
    if (next != Instant::max() && context_.life.keeps_locks()) env_.arm(timer_, next);
}

void Restorer::send(Job job) {
    Lease& lease = *job.lease;
    nodes::Node& node = context_.node(job.node);
    job.quarantined = !node.ready() && !is_alone();
    if (job.step == nodes::Step::repair)
        job.repair = lease.keys.begin_repair(job.node, job.quarantined);
    const Nanos left = lease.expiry() - env_.event_now();
    // An open extension may make the validity longer without this node.
    const bool extending = Round::is_open(lease, nodes::Step::extend);
    const Nanos ttl =
        extending ? std::max(left, static_cast<Extension*>(lease.round)->ttl()) : left;
    open_.emplace(++last_tag_, job);
    ++lane(job.node).open;
    (void)node.ask(
        {.step = job.step,
         .resource = lease.resource(),
         .token = &lease.token(),
         .ttl = ttl,
         .counter = job.step == nodes::Step::raise ? lease.fence() : 0,
         .note = job.step == nodes::Step::repair ? rounds_.note(lease) : std::string_view{},
         .restores = true},
        *this, last_tag_);
}

void Restorer::on_answer(std::uint32_t tag, const nodes::Answer& answer) {
    const auto found = open_.extract(tag);
    if (found.empty()) return;
    const Job job = found.mapped();
    --lane(job.node).open;
    if (!context_.life.keeps_locks()) return;
    env_.arm(timer_, env_.event_now());
    if (!is_held(job)) return;
    if (job.step == nodes::Step::extend) {
        on_extended(job, answer);
    } else if (job.step == nodes::Step::repair) {
        on_repaired(job, answer.vote);
    } else {
        on_counter_restored(job, answer.vote);
    }
}

bool Restorer::is_alone() const { return context_.servers().quarantines().trusts_holders(); }

void Restorer::on_extended(Job job, const nodes::Answer& answer) {
    Lease& lease = *job.lease;
    const NodeVote vote = answer.vote;
    if (vote == NodeVote::granted) {
        on_present(job);
        if (!is_alone()) return;
        if (!lease.keys.unproven(job.node)) return accept(job);
        if (!may_restore_alone(lease)) return events_->on_taken_over(lease);
        return has_own_counter(lease) ? restore_counter(job) : accept(job);
    }
    if ((vote == NodeVote::refused || vote == NodeVote::absent) && context_.node_count() == 1) {
        return events_->on_taken_over(lease);
    }
    if (vote == NodeVote::refused && job.ends_at_refusal) return;
    if (vote != NodeVote::absent && !lacks_key_in_quarantine(answer)) return try_later(job);
    if (is_alone() && !may_restore_alone(lease)) return events_->on_taken_over(lease);
    if (lease.keys.repairing().has(job.node)) return try_later(job);
    job.step = nodes::Step::repair;
    send(job);
    // In the same write, so that no extension comes between them.
    if (is_alone() && has_own_counter(lease)) restore_counter(job);
}

void Restorer::on_repaired(Job job, NodeVote vote) {
    Lease& lease = *job.lease;
    if (lease.keys.end_repair(job.node, job.repair, vote)) lease.add_holder(job.node);
    if (vote != NodeVote::granted) return try_later(job);
    on_present(job);
    if (is_alone() && !has_own_counter(lease)) accept(job);
}

void Restorer::on_present(const Job& job) {
    const bool needs_round =
        job.lease->keys.on_present(job.node, job.quarantined) && context_.node_count() > 1;
    if (needs_round) events_->on_key_returned(*job.lease);
}

void Restorer::restore_counter(Job job) {
    job.step = nodes::Step::raise;
    send(job);
}

/// Can the holder be sure that nobody has had the lock since the only server lost it (rule G7)?
bool Restorer::may_restore_alone(const Lease& lease) const {
    using enum nodes::ServerLoss::Grants;
    const auto grants = context_.servers().quarantines().grants_since_loss(env_.event_now());
    if (!lease.keys.awaits_restore() || grants == some) return false;
    // Where clients cannot warn each other, only a counter that this holder keeps alive shows that.
    return grants == none || (has_own_counter(lease) && lease.counter_end != Instant::max() &&
                              env_.event_now() < lease.counter_end);
}

void Restorer::accept(const Job& job) {
    job.lease->keys.accept(job.node);
    job.lease->keys.set_awaits_restore(false);
}

void Restorer::on_counter_restored(const Job& job, NodeVote vote) {
    Lease& lease = *job.lease;
    if (vote == NodeVote::granted) return accept(job);
    if (!lease.keys.awaits_round()) return;  // The REPAIR has failed, and is tried again.
    if (vote == NodeVote::failed || vote == NodeVote::unknown) return try_later(job);
    events_->on_taken_over(lease);
}

void Restorer::try_later(Job job) {
    job.step = nodes::Step::extend;
    // The lock has no other vote, so it must not wait long for this one.
    job.pause = std::clamp(2 * job.pause, kFirstRestorePause,
                           is_alone() ? kFirstRestorePause : kMaxRestorePause);
    if (job.pause == kMaxRestorePause) job.lease->keys.end_newness();
    lane(job.node).waiting.emplace(env_.event_now() + job.pause, job);
}

}  // namespace quorumlock::detail
