#include "lib/service/loop/rounds/downgrade.h"

#include <algorithm>
#include <utility>

#include "lib/protocol/quorum.h"

namespace quorumlock::detail {

void Downgrade::start(Nanos time_limit, Instant grace_end) {
    Lease& lease = *lease_;
    const Instant now = env_.event_now();
    const bool counts = lease.fence() != 0;
    reader_ = lease.token().for_reader();
    may_have_swapped_.clear();
    time_limit_ = time_limit;
    grace_end_ = grace_end;
    // The lease keeps its validity, so the machine need not judge that.
    machine_.begin(voters_.count(), now, {.ttl = limits::kMaxTtl}, counts);
    const NodeSet able = choose_nodes();
    if (machine_.decision() != protocol::AcquireDecision::open) {
        decide(Outcome::unchanged);
        return end_if_over(lease);
    }
    may_have_swapped_ = able;
    ask({.step = nodes::Step::swap,
         .resource = lease.resource(),
         .token = &reader_,
         .ttl = lease.expiry() - now,  // Rule C6: a node may have missed the last extension.
         .fence = counts,
         .note = voters_.notes.in_key(lease),
         .former = lease.token(),
         .by_holder = voters_.quarantines.trusts_holders()},
        able, time_limit);
}

/// Leaves out the nodes that cannot vote, so that a known outage does not cost the lock.
NodeSet Downgrade::choose_nodes() {
    voters_.all.each([&](int i) {
        const nodes::Node& node = voters_.node(i);
        reply(i) = {};
        if (!node.abilities().swap) {
            leave_out(i, {CauseClass::unsupported, "cannot replace a lock's token"});
        } else if (voters_.count() > 1 && !node.ready()) {  // A cluster may serve this key anyway.
            leave_out(i, node.status().cause);
        } else if (!lease_->keys.may_hold().has(i) || lease_->keys.unproven(i) ||
                   (voters_.quarantines.trusts_holders() && lease_->keys.awaits_restore())) {
            // The node lacks the key, or has a restored one that is not confirmed yet (rule H4).
            leave_out(i, {CauseClass::busy, "has no vote for this lock yet"});
        }
    });
    return machine_.votes().open;
}

void Downgrade::leave_out(int node, Cause why) {
    reply(node).answered = true;
    reply(node).vote = NodeVote::failed;
    reply(node).cause = std::move(why);
    (void)machine_.on_vote(node, NodeVote::failed, env_.event_now());
}

void Downgrade::on_answer(std::uint32_t tag, const nodes::Answer& answer) {
    if (lease_ == nullptr) return;  // See Attempt.
    Lease& lease = *lease_;
    const int node = static_cast<int>(tag);
    const Instant now = env_.event_now();
    const NodeVote vote = record(node, answer, now);
    if (reply(node).step == nodes::Step::raise) {
        (void)machine_.on_raise(node, vote == NodeVote::granted, now);
    } else {
        if (vote == NodeVote::failed || vote == NodeVote::refused) may_have_swapped_.remove(node);
        if (vote == NodeVote::granted && decided_) lease.add_holder(node);
        (void)machine_.on_vote(node, vote, now, answer.counter);
    }
    apply();
    end_if_over(lease);
}

void Downgrade::on_time_limit() {
    (void)machine_.on_time_limit(env_.event_now());
    apply();
}

void Downgrade::apply() {
    if (decided_) return;
    if (machine_.decision() == protocol::AcquireDecision::open) return raise();
    if (machine_.decision() == protocol::AcquireDecision::acquired) {
        // A user's own kind of node may not have counted.
        const bool grew = lease_->fence() == 0 || machine_.fence() > lease_->fence();
        return decide(grew ? Outcome::swapped : Outcome::broken);
    }
    // If a majority lacks the writer's token, the lock is lost already (rule L2).
    const bool gone = machine_.votes().no.size() >= protocol::quorum(voters_.count());
    if (gone) return decide(Outcome::gone);
    if (!may_have_swapped_.minus(open_).empty()) return decide(Outcome::broken);
    if (open_.empty()) decide(Outcome::unchanged);
}

/// If the nodes' counters differ, raises them to the largest: a fencing token counts only when a
/// majority has reached it (rule F2).
void Downgrade::raise() {
    const nodes::Ask question{.step = nodes::Step::raise,
                              .resource = lease_->resource(),
                              .token = &reader_,
                              .ttl = lease_->ttl,
                              .counter = machine_.fence_target()};
    machine_.to_raise().each([&](int node) {
        machine_.on_raise_asked(node);
        ask(question, node);
        env_.arm(timer_, std::max(started_ + time_limit_, env_.event_now()) + time_limit_);
    });
}

void Downgrade::decide(Outcome outcome) {
    decided_ = true;
    events_->on_downgrade_decided(*this, outcome);
}

void Downgrade::commit() {
    Lease& lease = *lease_;
    const Token writer = lease.token();
    lease.become_reader(std::max(lease.fence(), machine_.fence()));
    // The writer's token is undone even where it was swapped, because a REPAIR may still be on its
    // way (rule C6).
    undo(writer, lease.keys.on_downgraded(std::exchange(may_have_swapped_, {})));
    lease.extend(lease.validity_end(), machine_.votes().yes);
    lease.counter_end = started_ + voters_.settings.options.fence_retention;
}

void Downgrade::undo(const Token& token, NodeSet nodes) {
    nodes.each([&](int i) { voters_.node(i).undo(lease_->resource(), token, lease_->ttl); });
}

void Downgrade::end() {
    // Without commit(), nobody holds the reader's keys, and they would block writers (rule C6).
    undo(reader_, may_have_swapped_);
    leave_lease();
    pool_.give_back(*this);
}

}  // namespace quorumlock::detail
