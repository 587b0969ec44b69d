// Decides from the nodes' replies and bells whether it is a waiter's turn, and when it asks them
// about its place again. Pure. Rules U2 to U4.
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
        bool passing = false;  ///< If this node has called it, it has not stayed in the line.
        bool roll_call = false;
        bool wrong_ticket = false;       ///< The servers' clocks have shown that it is too far off.
        Instant rival = Instant::max();  ///< When the next waiter called.
        Instant asked{};
    };

    explicit Line(int nodes) : nodes_(nodes) {}
    void set_round_trip(Nanos trip) noexcept { trip_ = trip; }
    /// It wants several slots. Calls without a wait leave them alone only while the line has its
    /// lease, so it keeps that even if nobody waits behind it.
    void reserve() noexcept { renews_alone_ = true; }
    /// Returns the lease for its next request: the line lapses if nobody renews it for that long.
    Nanos take_lease() noexcept;

    /// Others come first. Until that is shown, and if too few nodes keep the line, they don't.
    bool waits() const noexcept { return waits_; }
    /// Recent replies, and not only bells, show that it is its turn. Also true if there is no line.
    bool confirmed(Instant now) const noexcept;
    /// Replies show that it is not, whatever the bells say.
    bool refuted() const noexcept;
    bool met_others() const noexcept { return met_others_; }
    /// The permits ahead, while it waits. With a wrong ticket or during a roll call, it can be any
    /// number.
    int ahead() const noexcept {
        return misplaced_ || !unsettled_.empty() ? std::numeric_limits<int>::max() : ahead_;
    }
    /// The most permits that were ahead of its ticket.
    int most_ahead() const noexcept { return most_ahead_; }
    /// Those ahead have only this many slots, and the others are for this waiter. 0: none is ahead.
    int floor() const noexcept { return floor_; }
    /// A quorum keeps the line.
    bool works() const noexcept;
    /// When the first of those behind it called. max(): none is known.
    Instant rival() const noexcept { return rival_; }
    /// No other waiter that called before this is unknown. min() until a reply has shown that.
    Instant known_at() const noexcept { return known_at_; }
    NodeSet rung() const noexcept { return rung_; }
    NodeSet subscribed() const noexcept { return subscribed_; }

    void assume_first(Instant now) noexcept { known_at_ = now; }
    void assume_behind() noexcept;
    /// It has a new ticket, so earlier replies say nothing about its place.
    void on_moved(Instant now) noexcept;
    /// It has entered, or entered again, on these nodes. `subscribing`: they will ring its bell.
    void on_entering(NodeSet nodes, NodeSet subscribing, Instant now) noexcept;
    void on_peeking(Instant now) noexcept { asked_at_ = now; }
    void on_reply(int node, const Reply& reply, Instant now) noexcept;
    /// For a reply whose request was followed by another. It may be the only sign of a roll call,
    /// and it judges an attempt that was sent between the two.
    void on_outdated_reply(int node, const Reply& reply, Instant now) noexcept;
    void on_failed(int node, Instant now) noexcept;
    void on_bell(int node, Instant now) noexcept;
    /// The node will not ring, and may have forgotten the line.
    void on_unsubscribed(int node, Instant now) noexcept;
    /// It must enter again by then.
    void doubt(Instant by) noexcept;

    Instant enters_at() const noexcept;
    /// When it looks whether the line has lapsed, unless it enters before.
    Instant peeks_at() const noexcept;

  private:
    void note_roll_call(int node, const Reply& reply, Instant now) noexcept;
    /// A quorum of the nodes rings its bell.
    bool hears() const noexcept;
    Instant settled_at() const noexcept;
    using Numbers = std::array<int, limits::kMaxNodes>;
    int of_quorum(const Numbers& by_node) const noexcept;
    void decide(Instant now) noexcept;

    int nodes_ = 0;
    bool renews_alone_ = false;
    bool waits_ = false;
    bool met_others_ = false;
    bool has_bells_ = false;
    bool misplaced_ = false;
    int ahead_ = 1, most_ahead_ = 0, floor_ = 0;
    Numbers aheads_{}, floors_{};  ///< By their last replies.
    Nanos trip_{0};
    bool long_lease_ = false;
    NodeSet called_, behind_, failed_;  ///< By their last replies.
    NodeSet was_behind_;                ///< By an outdated reply, until the next one.
    NodeSet rung_, subscribed_;
    NodeSet present_;    ///< They had it in the line.
    NodeSet unsettled_;  ///< They had a roll call, which lasts until settled_at().
    Instant roll_called_at_{}, entered_at_{}, asked_at_{}, moved_at_{};
    Instant doubt_at_ = Instant::max();
    Instant rival_ = Instant::max();
    Instant known_at_ = Instant::min();
};

}  // namespace quorumlock::protocol
