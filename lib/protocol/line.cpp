#include "lib/protocol/line.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/base/check.h"
#include "lib/protocol/quorum.h"

namespace quorumlock::protocol {

namespace {

/// How often a called waiter renews the line's lease, with and without others behind it.
constexpr Nanos kRenewLine = std::chrono::milliseconds(200);
constexpr Nanos kRenewAlone = 5 * kRenewLine;
/// Every waiter enters again at least this often: half of the time for which the nodes keep a line
/// that has lapsed.
constexpr Nanos kStayInLine = std::chrono::seconds(5);
/// After a roll call, live waiters have this long to enter again.
constexpr Nanos kRollCall = std::chrono::milliseconds(50);
/// How long a reply proves that we are first. Later, a waiter that had left may be back with an
/// older ticket.
constexpr Nanos kReplyLasts = std::chrono::milliseconds(100);
/// After one node's bell, how long to wait for those of the others before asking.
constexpr Nanos kOtherBells = std::chrono::milliseconds(10);
/// Waiters near the front check for a lapse most often. The longest pause and the lease add up to
/// about 2 s, which bounds how long dead waiters block the line.
constexpr Nanos kPeekPerPermit = std::chrono::milliseconds(25);
constexpr Nanos kMinPeekPause = std::chrono::milliseconds(500);
constexpr Nanos kMaxPeekPause = std::chrono::milliseconds(1300);
/// A waiter without notifications polls after this time for each permit ahead of it.
constexpr Nanos kPollPerPermit = std::chrono::milliseconds(3);

}  // namespace

bool Line::works() const noexcept { return nodes_ - failed_.size() >= quorum(nodes_); }
bool Line::is_notified() const noexcept { return (subscribed_ | rung_).size() >= quorum(nodes_); }

Nanos Line::take_lease() noexcept {
    long_lease_ = renews_alone_ && rival_ == Instant::max();
    return (long_lease_ ? kRenewAlone : kRenewLine) + 2 * kRenewLine + 4 * trip_;
}

bool Line::confirmed(Instant now) const noexcept {
    return !works() || (called_.minus(rung_).size() >= quorum(nodes_) &&
                        known_at_ >= now - kReplyLasts - trip_);
}

bool Line::refuted() const noexcept {
    return works() && nodes_ - (behind_ | was_behind_ | failed_).size() < quorum(nodes_);
}

/// Without bells, the others notice a roll call only when they poll.
Instant Line::settled_at() const noexcept {
    return roll_called_at_ + kRollCall + 2 * trip_ + (has_bells_ ? Nanos{0} : kRenewLine);
}

void Line::assume_behind() noexcept {
    waits_ = true;
    known_at_ = Instant::min();
    rival_ = Instant::max();
}

void Line::on_moved(Instant now) noexcept {
    called_ = behind_ = {};
    most_ahead_ = 0;
    moved_at_ = now;
}

void Line::on_entering(NodeSet nodes, NodeSet subscribing, Instant now) noexcept {
    rung_ = rung_.minus(nodes);
    subscribed_ = subscribed_ | subscribing;
    has_bells_ = has_bells_ || is_notified();
    entered_at_ = asked_at_ = now;
    reenter_at_ = Instant::max();
}

/// After a roll call, a first place proves nothing, because the waiters that were ahead may not be
/// back yet (rule U4). Being added to a line that had us already also reveals a roll call.
void Line::note_roll_call(int node, const Reply& reply, Instant now) noexcept {
    const bool followed = !called_.has(node) || floors_[static_cast<std::size_t>(node)] > 0;
    if (reply.roll_call || (reply.added && present_.has(node) && followed)) {
        unsettled_.add(node);
        roll_called_at_ = now;
    }
}

void Line::on_outdated_reply(int node, const Reply& reply, Instant now) noexcept {
    note_roll_call(node, reply, now);
    // An attempt that followed this request was out of turn: see refuted() (rule U5).
    if (reply.ahead > 0) was_behind_.add(node);
}

void Line::on_reply(int node, const Reply& reply, Instant now) noexcept {
    QL_CHECK(node >= 0 && node < nodes_);
    if (reply.asked >= settled_at()) unsettled_.clear();
    note_roll_call(node, reply, now);
    if (!reply.passing || reply.ahead > 0) present_.add(node);
    failed_.remove(node);
    was_behind_.remove(node);
    met_others_ = met_others_ || reply.ahead > 0 || reply.rival != Instant::max();
    misplaced_ = reply.wrong_ticket;
    const auto index = static_cast<std::size_t>(node);
    aheads_[index] = reply.ahead;
    most_ahead_ = std::max(most_ahead_, reply.ahead);
    floors_[index] = reply.floor;
    if (reply.wrong_ticket) reenter_by(now + kPollPerPermit + trip_);
    if (reply.ahead == 0 && unsettled_.has(node)) reenter_by(settled_at());

    // A ticket that is too early may have overtaken others. So with a wrong ticket, a first place
    // counts only if nobody follows (rule U1).
    const bool may_pass = reply.wrong_ticket && reply.rival != Instant::max();
    if (reply.ahead == 0 && !may_pass && !unsettled_.has(node)) {
        called_.add(node);
        behind_.remove(node);
        rival_ = reply.asked > known_at_ ? reply.rival : std::min(rival_, reply.rival);
        known_at_ = std::max(known_at_, reply.asked);
    } else {
        behind_.add(node);
        called_.remove(node);
    }
    const int ahead = std::max(of_quorum(aheads_), 1);
    if (ahead < std::exchange(ahead_, ahead) || (reply.ahead == 0 && behind_.has(node)))
        moved_at_ = now;
    const int floor = of_quorum(floors_);
    if (floor != std::exchange(floor_, floor)) moved_at_ = now;
    decide(now);
    // Rule U5: a reader that has to wait needs its place also on the nodes that let it pass.
    if (reply.passing && waits_ && !called_.empty() && !behind_.empty()) reenter_by(now + trip_);
}

void Line::on_failed(int node, Instant now) noexcept {
    failed_.add(node);
    for (NodeSet* const set : {&called_, &behind_, &rung_, &subscribed_}) set->remove(node);
    decide(now);
}

void Line::on_bell(int node, Instant now) noexcept {
    rung_.add(node);
    on_unsubscribed(node, now);
    // A bell for a waiter that is already called means that it has lost its place, or that its
    // floor has changed (rule U3).
    if (!waits_ && rung_.size() >= quorum(nodes_)) reenter_by(now);
    decide(now);
}

void Line::on_unsubscribed(int node, Instant now) noexcept {
    subscribed_.remove(node);
    reenter_by(now + kOtherBells + trip_);
}

void Line::reenter_by(Instant by) noexcept { reenter_at_ = std::min(reenter_at_, by); }

/// Returns the smallest number that a quorum of the nodes does not exceed, so that a stale minority
/// cannot decide (rules S4 and S5). With fewer replies, returns the largest.
int Line::of_quorum(const Numbers& by_node) const noexcept {
    Numbers sorted{};
    auto* end = sorted.data();
    (called_ | behind_).each([&](int node) { *end++ = by_node[static_cast<std::size_t>(node)]; });
    const auto count = std::min<std::ptrdiff_t>(end - sorted.data(), quorum(nodes_));
    QL_CHECK(count > 0);
    auto* const wanted = sorted.data() + count - 1;
    std::nth_element(sorted.data(), wanted, end);
    return *wanted;
}

/// The waiter is called when a quorum has said so or has rung its bell (rule U2). A bell may
/// overtake the reply that it outdates, so it counts until the next request.
void Line::decide(Instant now) noexcept {
    QL_CHECK((called_ & behind_).empty() && ((called_ | behind_) & failed_).empty());
    const NodeSet rung = rung_.minus(unsettled_);
    if (!works()) {
        // Without a working line there is no order to respect, so the waiter may ask at once.
        waits_ = false;
        floor_ = 0;
        rival_ = Instant::max();
        known_at_ = now;
    } else if ((called_ | rung).size() >= quorum(nodes_)) {
        waits_ = false;
    } else if (!waits_ && !behind_.minus(rung).empty() &&
               nodes_ - (called_ | behind_ | failed_).minus(rung).size() < quorum(nodes_)) {
        // The nodes that have replied are enough to grant an attempt, so it must not count while
        // they disagree. One of them may have been away, and know no waiters.
        assume_behind();
        moved_at_ = now;  // Without notifications, the waiter must poll again soon.
    }
}

Instant Line::enters_at() const noexcept {
    Nanos pause = kStayInLine;
    if ((waits_ || floor_ > 0) && !is_notified()) {
        const Nanos idle = entered_at_ - moved_at_;
        pause = std::min(std::max({ahead_ * kPollPerPermit, idle / 8, trip_}), kRenewLine);
    } else if (!waits_ && works() &&
               (renews_alone_ || !is_notified() || rival_ != Instant::max())) {
        pause = long_lease_ && is_notified() && rival_ == Instant::max() ? kRenewAlone : kRenewLine;
    }
    return std::min(reenter_at_, entered_at_ + pause);
}

Instant Line::peeks_at() const noexcept {
    if (!waits_ && floor_ == 0) return Instant::max();
    return asked_at_ + std::clamp(ahead_ * kPeekPerPermit, kMinPeekPause, kMaxPeekPause);
}

}  // namespace quorumlock::protocol
