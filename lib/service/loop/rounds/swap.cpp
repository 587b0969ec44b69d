#include "lib/service/loop/rounds/swap.h"

#include <algorithm>
#include <chrono>

#include "lib/base/bounds.h"

namespace quorumlock::detail {

void Swap::check(const Token& former) {
    writes_ = false;
    start({.step = nodes::Step::swap,
           .resource = lease_->resource(),
           .token = &former,
           .former = former});
}

void Swap::replace(const Token& former) {
    writes_ = true;
    nodes::Ask question{.step = nodes::Step::extend,
                        .resource = lease_->resource(),
                        .token = &lease_->token(),
                        .ttl = lease_->ttl};
    if (former != lease_->token()) {
        question.step = nodes::Step::swap;
        question.note = voters_.notes.in_key(*lease_);
        question.former = former;
    }
    start(question);
}

void Swap::start(const nodes::Ask& question) {
    // The validity counts from before the request is sent, however late the replies come (rule T3).
    const Instant now = env_.event_now();
    former_expiry_ = now;
    counter_ = 0;
    machine_.begin(voters_.count(), now, voters_.settings.terms(lease_->ttl), Instant::max());
    NodeSet able = voters_.all;
    voters_.all.each([&](int node) {
        if (question.step != nodes::Step::swap || voters_.node(node).abilities().swap) return;
        able.remove(node);
        reply(node).answered = true;
        reply(node).vote = NodeVote::failed;
        reply(node).cause = {CauseClass::unsupported, "cannot replace a lock's token"};
        // This cannot decide the round, because such nodes are a minority.
        (void)machine_.on_vote(node, NodeVote::failed, now);
    });
    if (writes_) lease_->keys.on_asked(able);
    ask(question, able, voters_.trips.time_limit(lease_->ttl));
}

void Swap::on_answer(std::uint32_t tag, const nodes::Answer& answer) {
    if (lease_ == nullptr) return;  // See Attempt.
    Lease& lease = *lease_;
    const int node = static_cast<int>(tag);
    const Instant now = env_.event_now();
    const NodeVote vote = record(node, answer, now);
    if (vote == NodeVote::granted) {
        const Nanos left = clamped<std::chrono::milliseconds>(answer.value);
        former_expiry_ = std::max(former_expiry_, now + std::min<Nanos>(left, limits::kMaxMaxTtl));
        counter_ = std::max(counter_, answer.counter);
        if (writes_) lease.add_holder(node);
    }
    if (vote == NodeVote::granted || !decided_) lease.keys.on_answer(node, vote);
    apply(machine_.on_vote(node, vote, now));
    end_if_over(lease);
}

void Swap::on_time_limit() { apply(machine_.on_time_limit(env_.event_now())); }

void Swap::apply(protocol::ExtendDecision decision) {
    if (decided_ || decision == protocol::ExtendDecision::open) return;
    decided_ = true;
    if (writes_ && decision == protocol::ExtendDecision::extended) {
        lease_->note_round(started_, lease_->ttl, voters_.settings.trusted(lease_->ttl));
        lease_->extend(machine_.validity_end(), machine_.votes().yes);
    }
    events_->on_swap_decided(*this);
}

void Swap::end() {
    leave_lease();
    pool_.give_back(*this);
}

}  // namespace quorumlock::detail
