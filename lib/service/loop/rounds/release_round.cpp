// The round of a release: for a handle, by a bare token, or with a delay.
#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/service/loop/rounds/round.h"

namespace quorumlock::detail {

using nodes::Step;
using protocol::ReleaseDecision;

namespace {

/// A server that works replies within this time, or within four of its round trips.
constexpr Nanos kPromptReply = std::chrono::milliseconds(100);
/// A round trip that was measured across an earlier stall is far too long.
constexpr Nanos kLongestPromptReply = std::chrono::milliseconds(500);

}  // namespace

void Release::prepare(const Call& call) {
    call_ = call;
    Lease& lease = *lease_;
    voters_.notes.remove(lease);
    // Rule R1: nodes that certainly never held the token are not asked.
    voters_.all.minus(lease.keys.may_hold()).each([&](int node) {
        reply(node).answered = true;
        reply(node).asked = false;
        reply(node).cause.kind = CauseClass::none;
        reply(node).vote = NodeVote::absent;
    });
    impatient_ = false;
}

void Release::begin(const Call& call, protocol::ReleaseKind kind) {
    prepare(call);
    judge_.begin(kind, voters_.count(), lease_->holders(), lease_->keys.may_hold(),
                 lease_->validity_end());
}

void Release::repeat(const Call& call, const protocol::ReleaseHistory& history) {
    prepare(call);
    judge_.repeat(history, voters_.count(), lease_->keys.may_hold());
    if (!history.verdict) return;
    // These nodes may have repeated the release without a report.
    voters_.all.minus(voters_.settings.reporters).each([&](int node) {
        voters_.late.count(*history.verdict, node, NodeVote::unknown);
    });
}

/// Only a release that meets a failure needs this, so a steady one allocates nothing.
const protocol::ReleaseHistory& Release::share_history() {
    if (judge_.share_verdict())
        voters_.late.expect_releases(lease_->token(), judge_.history().verdict);
    return judge_.history();
}

RoundReport Release::report() {
    reported_ = judge_.votes();
    const protocol::Votes& own = judge_.round_votes();
    (reported_.yes.minus(own.yes) | reported_.no.minus(own.no)).each([&](int node) {
        reply(node).answered = true;
        reply(node).step = Step::release;
        reply(node).cause = {};
        reply(node).vote = reported_.yes.has(node) ? NodeVote::granted : NodeVote::absent;
    });
    return Round::report(reported_);
}

void Release::start(Nanos time_limit) {
    Lease& lease = *lease_;
    ask({.step = Step::release,
         .resource = lease.resource(),
         .token = &lease.token(),
         .ttl = lease.ttl},
        lease.keys.may_hold(), time_limit);
    lease.keys.take_for_release();
    apply();
}

/// Rule R8. With another token, no late extension or undo of the holder's can change the expiry.
void Release::start_delayed(const Token& kept, Nanos delay, Nanos time_limit) {
    Lease& lease = *lease_;
    events_->on_keeping(delay);
    kept_ = kept;
    kept_until_ = env_.event_now() + delay;
    delayed_on_ = lease.keys.take_for_release();
    unchecked_ = judge_.is_repeated() ? delayed_on_ : NodeSet{};
    voters_.swaps.on_round(delayed_on_, /*is_open=*/true);
    lease.ttl = std::max(lease.ttl, delay);
    delayed_on_.each([&](int node) {
        if (voters_.node(node).abilities().swap) return;
        reply(node).answered = true;
        reply(node).vote = NodeVote::failed;
        reply(node).cause = {CauseClass::unsupported, "cannot replace a lock's token"};
        judge_.on_reply(node, {NodeVote::failed});
    });
    ask({.step = Step::swap,
         .resource = lease.resource(),
         .token = &kept_,
         .ttl = std::chrono::ceil<std::chrono::milliseconds>(delay),
         .note = voters_.notes.in_kept_key(lease),
         .former = lease.token(),
         .by_holder = voters_.quarantines.trusts_holders()},
        judge_.round_votes().open, time_limit);
    apply();
}

/// Rule R8: without a decision, neither token is undone before the nodes have swapped.
void Release::tidy_up(ReleaseDecision decision) {
    const NodeSet asked = std::exchange(delayed_on_, {});
    if (asked.empty()) return;
    voters_.swaps.on_round(asked, /*is_open=*/false);
    if (decision == ReleaseDecision::unknown)
        return voters_.swaps.keep(*lease_, asked, kept_, voters_.notes.in_kept_key(*lease_),
                                  kept_until_);
    asked.each([&](int i) {
        nodes::Node& node = voters_.node(i);
        node.undo(lease_->resource(), lease_->token(), lease_->ttl);
        if (decision == ReleaseDecision::not_held)
            node.undo(lease_->resource(), kept_, lease_->ttl);
    });
}

void Release::on_answer(std::uint32_t tag, const nodes::Answer& answer) {
    if (lease_ == nullptr) return;  // See Attempt.
    const int node = static_cast<int>(tag);
    const bool must_be_kept = !delayed_on_.empty() && env_.event_now() < kept_until_;
    if (must_be_kept && unchecked_.has(node) && counted(answer.vote) == NodeVote::refused) {
        // Rule R8: an earlier swap has replaced the holder's token, or the lock is gone.
        unchecked_.remove(node);
        return ask({.step = Step::swap,
                    .resource = lease_->resource(),
                    .token = &kept_,
                    .former = kept_,
                    .by_holder = voters_.quarantines.trusts_holders()},
                   node);
    }
    if (must_be_kept && lease_->keys.awaits_restore() &&
        voters_.late.is_lost_unclaimed(node, answer.vote)) {
        // The only server has lost the key before the holder could put it back (rule G7).
        lease_->keys.set_awaits_restore(false);
        return ask({.step = Step::repair,
                    .resource = lease_->resource(),
                    .token = &kept_,
                    .ttl = kept_until_ - env_.event_now(),
                    .note = voters_.notes.in_kept_key(*lease_),
                    .restores = true},
                   node);
    }
    // After a failure the node repeats the release by itself, and the reply to that counts too.
    if (record(node, answer, env_.event_now()) == NodeVote::failed) share_history();
    const auto its = judge_.has_verdict()
                         ? voters_.late.reply_of(node, answer.vote, lease_->keys.awaits_restore())
                         : protocol::ReleaseReply{answer.vote};
    reply(node).vote = judge_.on_reply(node, its, must_be_kept);
    apply();
}

/// Only the replies to the first release show whether the lock was still there (rule R2).
bool Release::waits_longer() {
    return delayed_on_.empty() && !impatient_ && outlasts_stall(judge_.votes(), call_.grace_end);
}

void Release::on_time_limit() {
    judge_.on_time_limit();
    apply();
}

/// From now on, the round waits only as long as servers that work need to reply, from `since`.
void Release::shorten_wait(Instant since) {
    impatient_ = true;
    Nanos enough = kPromptReply;
    open_.each([&](int node) { enough = std::max(enough, 4 * voters_.trips.of(node)); });
    const Instant end = since + std::min(enough, kLongestPromptReply);
    if (end < timer_.when()) env_.arm(timer_, std::max(end, env_.event_now()));
}

ReleaseDecision Release::decide() {
    if (!judge_.awaits_only_a_loss()) return judge_.decide();
    // The open replies are those of a minority, which must not hold the caller up (rule R12).
    NodeSet hopeless;
    judge_.round_votes().open.each([&](int node) {
        const nodes::Node& its = voters_.node(node);
        if (!its.ready() && its.status().quarantined <= Nanos{0}) hopeless.add(node);
    });
    shorten_wait(env_.event_now());
    return judge_.decide(hopeless);
}

void Release::apply() {
    const ReleaseDecision decision = decision_ = decide();
    if (decision == ReleaseDecision::open) return;
    // The nodes' own undos may have decided it, and then no vote of this round ends the outage.
    if (judge_.is_repeated() && decision != ReleaseDecision::unknown) voters_.outage.on_votes();
    Lease& lease = *lease_;
    decided_ = true;
    // Nobody waits for the other answers. The nodes still carry out the release (rule N5).
    give_up(/*unresponsive=*/false);
    tidy_up(decision);
    events_->on_released(*this);
    end_if_over(lease);
}

void Release::end() {
    const bool is_unfinished = !decided_ || decision_ == ReleaseDecision::unknown;
    if (judge_.has_verdict() && is_unfinished) {
        voters_.background.on_unfinished(share_history().verdict, call_.grace_end,
                                         /*has_failed=*/decided_, call_.ends_block);
    }
    judge_.end();
    tidy_up(ReleaseDecision::unknown);
    leave_lease();
    pool_.give_back(*this);
}

}  // namespace quorumlock::detail
