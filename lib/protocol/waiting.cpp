#include "lib/protocol/waiting.h"

#include <utility>

#include "lib/protocol/quorum.h"

namespace quorumlock::protocol {

void Retry::begin(Nanos first, Nanos most) {
    most_ = std::max(most, Nanos::zero());
    pause_ = std::clamp(first, Nanos::zero(), most_);
}

void Retry::no_quorum() {
    constexpr Nanos kLeastInVain = std::chrono::milliseconds(1);
    most_ = std::max(most_, kLeastInVain);
    pause_ = std::max(pause_, kLeastInVain);
}

Nanos Retry::next(std::uint64_t random, std::optional<Nanos> holder_remaining) {
    const auto pause = static_cast<std::uint64_t>(pause_.count());
    Nanos wait(static_cast<Nanos::rep>(pause / 2 + random % (pause + 1)));
    pause_ = pause_ > most_ / 2 ? most_ : pause_ * 2;
    // Compare before adding: another program's key may have any expiry, and the sum could overflow.
    if (holder_remaining && *holder_remaining >= Nanos::zero() && *holder_remaining < wait) {
        wait = std::min(wait, *holder_remaining + std::chrono::milliseconds(1));
    }
    return wait;
}

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

/// The longest wait for a notification (rule W1).
constexpr Nanos kBlind = seconds(10);
/// How long the refusal of a single node is trusted, at most and at least half of it: its key may
/// be left over from a client that is gone (rule W4).
constexpr Nanos kDoubt = milliseconds(100);

/// Between half of `most` and `most`.
Nanos random_pause(Nanos most, std::uint64_t random) {
    const auto half = static_cast<std::uint64_t>(most.count()) / 2;
    return Nanos(static_cast<Nanos::rep>(half + random % (half + 1)));
}

}  // namespace

void Waiting::begin(int nodes, Nanos retry_delay, Nanos retry_delay_max) {
    *this = Waiting();
    nodes_ = nodes;
    retry_.begin(retry_delay, retry_delay_max);
    when_ = Instant::min();
}

void Waiting::on_asked(int first) {
    asking_ = true;
    held_here_ = false;
    first_ = first;
    notified_.clear();
}

void Waiting::on_failed(const Outcome& outcome, Instant now, std::uint64_t random) {
    asking_ = false;
    // A push may arrive before the refusal that subscribed to it.
    const NodeSet notified = std::exchange(notified_, NodeSet{});
    if (first_ >= 0 && outcome.granted.has(first_)) first_ = -1;  // The others were asked too.
    if (first_ >= 0 && !outcome.refused) {  // It cannot vote: ask another node first.
        busy_.add(first_);
        when_ = now;
        return;
    }
    woken_ = false;
    // Undos cause notifications too. After a round without a quorum, these must not wake everybody.
    backs_off_ = !outcome.refused;
    if (outcome.no_quorum) retry_.no_quorum();
    const NodeSet subscribed = outcome.subscribed.minus(notified);
    if (first_ >= 0) {
        busy_.add(first_);
    } else {
        busy_ = NodeSet::first(nodes_).minus(outcome.granted);
    }
    busy_ = busy_.minus(notified);
    if (first_ >= 0 && !subscribed.empty()) {
        when_ = now + random_pause(kDoubt, random);
    } else if (outcome.refused && subscribed.size() >= nodes_ - quorum(nodes_) + 1) {
        // Of this many nodes, at least one has the holder's key.
        const Nanos left = outcome.remaining && *outcome.remaining < kBlind
                               ? std::max(*outcome.remaining, Nanos{0}) + milliseconds(1)
                               : kBlind;
        when_ = now + left;
    } else {
        when_ = now + retry_.next(random, outcome.remaining);
    }
    if (!notified.empty()) follow(now, random);
}

void Waiting::on_notified(NodeSet nodes, Instant now, std::uint64_t random) {
    busy_ = busy_.minus(nodes);
    if (asking_) {
        notified_ = notified_ | nodes;
    } else {
        follow(now, random);
    }
}

void Waiting::follow(Instant now, std::uint64_t random) {
    if (held_here_ || backs_off_ || woken_) return;
    const bool taken = first_ >= 0 ? busy_.has(first_) : nodes_ - busy_.size() < quorum(nodes_);
    if (taken) {
        when_ = std::min(when_, now + random_pause(kDoubt, random));
        return;
    }
    woken_ = true;
    when_ = std::min(when_, now);
}

void Waiting::on_held_here() {
    asking_ = false;
    held_here_ = true;
    woken_ = false;
    notified_.clear();
    when_ = Instant::max();
}

void Waiting::on_free(NodeSet busy, Instant at, std::uint64_t random) {
    held_here_ = false;
    backs_off_ = false;
    if (asking_) {
        notified_ = NodeSet::first(nodes_);
        return;
    }
    busy_ = busy;
    first_ = -1;
    follow(at, random);
}

void Waiting::start_over(Instant now) {
    asking_ = held_here_ = woken_ = false;
    when_ = now;
}

}  // namespace quorumlock::protocol
