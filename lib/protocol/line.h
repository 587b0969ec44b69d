// One waiter's view of the line, the queue of waiting clients that each server keeps. It decides
// whether the waiter is called (its turn has come), and when it asks about its position again. Its
// inputs are the nodes' replies, and bells: notifications that the position has changed.
// include/quorumlock/node_line.h defines the other terms. No I/O. Rules U2 to U4.
#pragma once

#include <array>
#include <limits>

#include <quorumlock/options.h>
#include <quorumlock/time.h>

#include "lib/base/node_set.h"

namespace quorumlock::protocol {

class Line {
  public:
    struct Reply {
        int ahead = 0;
        int floor = 0;
        bool added = false;
        /// The request was a `pass`: a node that calls a new waiter does not add it to the line.
        bool passing = false;
        bool roll_call = false;
        /// The servers' clocks have shown that the ticket is too far off.
        bool wrong_ticket = false;
        Instant rival = Instant::max();  ///< When the waiter behind this one began to wait.
        Instant asked{};
    };

    explicit Line(int nodes) : nodes_(nodes) {}
    void set_round_trip(Nanos trip) noexcept { trip_ = trip; }
    /// The waiter wants several slots. Calls without a wait leave them free only while the line's
    /// lease lasts, so the waiter renews it even if nobody waits behind it.
    void reserve() noexcept { renews_alone_ = true; }
    /// Returns the lease for the next request: the line lapses if nobody renews it for that long.
    Nanos take_lease() noexcept;

    /// True if other clients are ahead. False until that is known, and if too few nodes keep the
    /// line.
    bool waits() const noexcept { return waits_; }
    /// True if recent replies, and not only bells, show that the waiter is called. Also true if too
    /// few nodes keep the line.
    bool confirmed(Instant now) const noexcept;
    /// True if replies show that the waiter is not called, whatever the bells say.
    bool refuted() const noexcept;
    bool met_others() const noexcept { return met_others_; }
    /// How many permits the waiters ahead want. With a wrong ticket or during a roll call, that is
    /// unknown, and the result is the largest int.
    int ahead() const noexcept {
        return misplaced_ || !unsettled_.empty() ? std::numeric_limits<int>::max() : ahead_;
    }
    /// The most permits that any reply has shown ahead of the current ticket.
    int most_ahead() const noexcept { return most_ahead_; }
    /// The lowest slot that this waiter may ask for. The waiters ahead were configured with only
    /// this many slots, so they cannot use the higher ones. 0: no such waiter is ahead.
    int floor() const noexcept { return floor_; }
    /// A quorum keeps the line.
    bool works() const noexcept;
    /// When the next client in the line began to wait. max(): none is known.
    Instant rival() const noexcept { return rival_; }
    /// Our view includes every client that began to wait before this instant. min() until a reply
    /// has called this waiter, or assume_first() was used.
    Instant known_at() const noexcept { return known_at_; }
    NodeSet rung() const noexcept { return rung_; }
    NodeSet subscribed() const noexcept { return subscribed_; }

    void assume_first(Instant now) noexcept { known_at_ = now; }
    void assume_behind() noexcept;
    /// The waiter has a new ticket, so earlier replies say nothing about its position.
    void on_moved(Instant now) noexcept;
    /// An entry was sent to these nodes. `subscribing`: those that were asked to notify the waiter.
    void on_entering(NodeSet nodes, NodeSet subscribing, Instant now) noexcept;
    void on_peeking(Instant now) noexcept { asked_at_ = now; }
    void on_reply(int node, const Reply& reply, Instant now) noexcept;
    /// For the reply to a request that a newer one has superseded. It still matters: it may be the
    /// only sign of a roll call, and it shows whether an attempt between the two jumped the queue.
    void on_outdated_reply(int node, const Reply& reply, Instant now) noexcept;
    void on_failed(int node, Instant now) noexcept;
    void on_bell(int node, Instant now) noexcept;
    /// The node will not ring, and may have forgotten the line.
    void on_unsubscribed(int node, Instant now) noexcept;
    /// The position is uncertain: the waiter enters again by this time, to learn it.
    void reenter_by(Instant by) noexcept;

    Instant enters_at() const noexcept;
    /// When the waiter next checks whether the line has lapsed, unless it enters again before that.
    Instant peeks_at() const noexcept;

  private:
    void note_roll_call(int node, const Reply& reply, Instant now) noexcept;
    /// True if a quorum of the nodes notifies the waiter, so that it need not poll.
    bool is_notified() const noexcept;
    Instant settled_at() const noexcept;
    using Numbers = std::array<int, limits::kMaxNodes>;
    int of_quorum(const Numbers& by_node) const noexcept;
    void decide(Instant now) noexcept;

    int nodes_ = 0;
    bool renews_alone_ = false;
    bool waits_ = false;
    bool met_others_ = false;
    bool has_bells_ = false;
    /// The last reply showed that the ticket is wrong.
    bool misplaced_ = false;
    int ahead_ = 1, most_ahead_ = 0, floor_ = 0;
    Numbers aheads_{}, floors_{};  ///< By node, from its last reply.
    Nanos trip_{0};
    bool long_lease_ = false;
    NodeSet called_, behind_, failed_;  ///< The nodes, grouped by their last replies.
    NodeSet was_behind_;  ///< A superseded reply showed others ahead, and no newer one has come.
    NodeSet rung_, subscribed_;
    NodeSet present_;    ///< Nodes that have had the waiter in their line.
    NodeSet unsettled_;  ///< Nodes whose roll call is under way, until settled_at().
    Instant roll_called_at_{}, entered_at_{}, asked_at_{}, moved_at_{};
    Instant reenter_at_ = Instant::max();
    Instant rival_ = Instant::max();
    Instant known_at_ = Instant::min();
};

}  // namespace quorumlock::protocol
