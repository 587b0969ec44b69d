#include "lib/protocol/key_states.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/check.h"
#include "lib/protocol/quorum.h"

namespace quorumlock::protocol {

namespace {

using KeyState = KeyStates::State;

/// The longest wait for a notification (rule W1).
constexpr Nanos kMaxNotificationWait = std::chrono::seconds(10);
/// If only a minority of the nodes shows a key, we ask again after half of this time to all of it.
/// The key may be left over from a client that is gone (rules W1, W4 and U7).
constexpr Nanos kMinorityRecheck = std::chrono::milliseconds(100);

Nanos recheck_delay(std::uint64_t random) {
    const auto half = static_cast<std::uint64_t>(kMinorityRecheck.count()) / 2;
    return Nanos(static_cast<Nanos::rep>(half + random % (half + 1)));
}

void set_state(KeyStates::Key& key, KeyState state, Instant due = Instant::max()) {
    key.state = state;
    key.due = due;
    key.attempt = 0;
    key.watched = false;
}

void unstick(KeyStates::Key& key) {
    key.stuck.clear();
    key.stuck_since = {};
    key.out_of_reach = false;
}

bool is_unwatched(const KeyStates::Key& key) {
    return key.state == KeyState::taken && !key.watched;
}

/// A key that this service may still have comes after the other unknown ones.
KeyState rank_of(const KeyStates::Key& key) {
    return key.mine && key.state == KeyState::unknown ? KeyState::left : key.state;
}

}  // namespace

void KeyStates::begin(int nodes, int keys) {
    nodes_ = nodes;
    mine_ = 0;
    keys_.assign(static_cast<std::size_t>(keys), Key{});
}

/// True if the other nodes are too few for a quorum.
bool KeyStates::blocks_quorum(NodeSet nodes) const noexcept {
    return nodes_ - nodes.size() < quorum(nodes_);
}

Nanos KeyStates::until_expiry(std::optional<Nanos> remaining) const noexcept {
    const Nanos most = kMaxNotificationWait * survey_weight(size());
    if (!remaining || *remaining >= most) return most;
    return std::max(*remaining, Nanos{0}) + std::chrono::milliseconds(1);
}

bool KeyStates::has_free() const noexcept {
    return std::ranges::any_of(keys_, [](const Key& key) { return key.state == State::free; });
}

KeyStates::Count KeyStates::refresh(int floor, Instant now) noexcept {
    QL_CHECK(floor >= 0 && floor < size());
    Count found;
    for (int i = floor; i < size(); ++i) {
        Key& key = at(i);
        if (key.due <= now)
            set_state(key, key.state == State::left ? State::woken : State::unknown);
        found.due = std::min(found.due, key.due);
        if (key.state <= State::shared) ++found.free;
        if (key.state == State::woken || key.state == State::disputed) ++found.woken;
        if (key.state == State::unknown) ++found.unknown;
        if (key.state == State::asked) ++found.asked;
        if (is_unwatched(key)) ++found.unwatched;
        if (key.out_of_reach) ++found.out_of_reach;
    }
    return found;
}

// ---- attempts ----

int KeyStates::choose(int floor, std::uint64_t random) const noexcept {
    const auto usable = std::span(keys_).subspan(static_cast<std::size_t>(floor));
    const State best = rank_of(*std::ranges::min_element(usable, {}, rank_of));
    auto skip = random % static_cast<std::uint64_t>(std::ranges::count(usable, best, rank_of));
    int key = floor;
    while (rank_of((*this)[key]) != best || skip-- > 0) ++key;
    return key;
}

void KeyStates::on_asked(int key, std::uint32_t attempt, int first) noexcept {
    set_state(at(key), State::asked);
    at(key).attempt = attempt;
    at(key).first = static_cast<std::int8_t>(first);
    at(key).notified.clear();
    at(key).surveyed = false;
}

void KeyStates::add(int keys, int floor, std::uint32_t attempt) noexcept {
    for (const State rank :
         {State::free, State::woken, State::disputed, State::unknown, State::left}) {
        for (int key = floor; key < size() && keys > 0; ++key) {
            if (rank_of(at(key)) != rank) continue;
            on_asked(key, attempt);
            --keys;
        }
    }
    QL_CHECK(keys == 0);  // Otherwise the caller would get fewer slots than permits.
}

void KeyStates::on_won(std::uint32_t attempt, bool shared, Instant now) noexcept {
    for (Key& key : keys_) {
        if (key.attempt != attempt) continue;
        unstick(key);
        // Even this state expires, because another process can release or break the lock by its
        // token.
        set_state(key, shared ? State::shared : State::held, now + until_expiry({}));
        if (!shared && !std::exchange(key.mine, true)) ++mine_;
    }
}

bool KeyStates::on_refused(std::uint32_t attempt, const Refusal& why, Instant now,
                           std::uint64_t random) noexcept {
    Key& key = at(why.key);
    if (key.state == State::asked && key.attempt != attempt) return false;
    const bool passed_first = key.first >= 0 && why.granted.has(key.first);
    if (key.state != State::asked || passed_first) key.first = -1;
    const bool at_first = key.first >= 0;
    key.busy =
        at_first ? key.busy | NodeSet::only(key.first) : NodeSet::first(nodes_).minus(why.granted);
    if (!why.refused) {  // If the first node cannot vote, another one is asked first.
        set_state(key, at_first ? State::woken : State::unknown);
        return at_first;
    }
    key.by_readers = why.by_readers;
    // Rule W1: a notification may overtake the refusal that subscribed to it.
    const NodeSet subscribed = why.subscribed.minus(key.notified);
    key.busy = key.busy.minus(key.notified);
    set_state(key, State::taken);
    key.due = now + (at_first ? recheck_delay(random) : until_expiry(why.remaining));
    key.watched = at_first ? !subscribed.empty() : blocks_quorum(subscribed);
    if (!at_first) detect_cut_off(key, {why.taken, why.granted, why.mute}, now, random);
    if (!key.notified.empty()) wake_or_recheck(key, now, random);
    return at_first;
}

void KeyStates::on_abandoned(std::uint32_t attempt) noexcept {
    for (Key& key : keys_) {
        if (key.attempt == attempt) set_state(key, State::unknown);
    }
}

bool KeyStates::on_given_up(int key, State state, NodeSet busy, Instant due) noexcept {
    Key& its = at(key);
    if (std::exchange(its.mine, false)) --mine_;
    QL_CHECK(mine_ >= 0 && mine_ < size());
    its.notified = its.state == State::asked ? NodeSet::first(nodes_) : NodeSet{};
    if (its.state == State::asked) return false;
    set_state(its, state, due);
    its.busy = busy;
    its.surveyed = false;
    return true;
}

// ---- surveys and notifications ----

void KeyStates::on_surveying(bool watch) noexcept {
    for (Key& key : keys_) {
        key.surveyed = watch ? is_unwatched(key) : key.state != State::asked;
        if (key.surveyed) key.notified.clear();
    }
}

void KeyStates::on_surveyed(const SurveyResult& result, bool keeps_taken, Instant now,
                            std::uint64_t random) noexcept {
    QL_CHECK(result.taken.size() == keys_.size());
    for (std::size_t i = 0; i < keys_.size(); ++i) {
        Key& key = keys_[i];
        if (!std::exchange(key.surveyed, false) || key.state == State::left) continue;
        // Rule S3: a holder may have a bare majority, and only a part of that may have answered.
        const bool proven = blocks_quorum(result.taken[i] | result.failed);
        if (result.answered.minus(result.taken[i]).size() >= quorum(nodes_)) {
            set_state(key, State::free);
        } else if (key.mine) {
            set_state(key, State::held, now + until_expiry({}));
        } else if (!proven && (!keeps_taken || key.state != State::taken)) {
            set_state(key, State::disputed);
        } else if (key.state != State::taken || is_unwatched(key)) {
            set_state(key, State::taken);
            key.first = -1;
            key.busy =
                NodeSet::first(nodes_).minus(result.answered.minus(result.taken[i]) | key.notified);
            key.watched = blocks_quorum(result.subscribed.minus(key.notified));
            // Most waits are over before an expiry matters, so the first watch does not ask for it.
            if (key.watched)
                key.due = now + until_expiry(result.remaining.value_or(2 * kMinorityRecheck));
            if (!proven || !key.notified.empty()) wake_or_recheck(key, now, random);
        }
        if (key.mine) continue;
        detect_cut_off(key,
                       {result.taken[i], result.answered.minus(result.taken[i]), result.failed},
                       now, random);
    }
}

void KeyStates::on_notified(int key, NodeSet nodes, Instant now, std::uint64_t random) noexcept {
    Key& its = at(key);
    its.busy = its.busy.minus(nodes);
    its.notified = its.notified | nodes;
    // Rule C3: a writer's withdrawal notifies too, and leaves the readers' key as it is.
    if (!(its.stuck & nodes).empty() && !its.by_readers) unstick(its);
    if (its.state == State::taken) wake_or_recheck(its, now, random);
}

/// Wakes a taken key if enough nodes may be free. Otherwise it is tried again soon, in case the
/// remaining notifications never come.
void KeyStates::wake_or_recheck(Key& key, Instant now, std::uint64_t random) const noexcept {
    if (key.first >= 0 ? key.busy.has(key.first) : blocks_quorum(key.busy)) {
        key.due = std::min(key.due, now + recheck_delay(random));
    } else {
        set_state(key, State::woken);
    }
}

/// Detects that this client is cut off, so that it stops blocking the line (rule U7). A holder with
/// a bare majority looks the same as a key that was left behind. Only a client that reaches the
/// other nodes can tell them apart.
void KeyStates::detect_cut_off(Key& key, const NodeReplies& replies, Instant now,
                               std::uint64_t random) const noexcept {
    if (!(key.stuck & replies.lacking).empty() || !blocks_quorum(key.stuck | replies.mute))
        unstick(key);
    if (blocks_quorum(replies.taken) || !blocks_quorum(replies.taken | replies.mute)) return;
    if (key.stuck.empty()) {
        key.stuck = replies.taken;
        key.stuck_since = now;
    }
    key.out_of_reach = now - key.stuck_since >= kMinorityRecheck / 2;
    if (!key.out_of_reach) key.due = std::min(key.due, now + recheck_delay(random));
}

// ---- forgetting ----

void KeyStates::wake(int key) noexcept {
    if (at(key).state == State::asked) return;
    set_state(at(key), State::woken);
    at(key).busy = at(key).notified = {};
}

void KeyStates::forget(bool only_unwatched) noexcept {
    for (Key& key : keys_) {
        if (key.state == State::asked || (key.state == State::held && size() > 1)) continue;
        if (!only_unwatched || is_unwatched(key)) set_state(key, State::unknown);
    }
}

void KeyStates::on_unsubscribed(bool during_watch) noexcept {
    for (Key& key : keys_) {
        key.busy.clear();
        if (during_watch) key.surveyed = false;
        if (key.state == State::asked) key.notified = NodeSet::first(nodes_);
        if (key.state == State::taken) set_state(key, size() == 1 ? State::woken : State::unknown);
    }
}

}  // namespace quorumlock::protocol
