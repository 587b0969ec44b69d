// A service has one place in the servers' line, however many of its callers wait. This decides
// which waiter the place stands for, and with which ticket. Its Line decides whose turn it is.
// No I/O. Rules U1, U5 and U6.
#pragma once

#include <cstdint>

#include <quorumlock/time.h>

#include "lib/base/node_set.h"
#include "lib/protocol/line.h"
#include "lib/protocol/line_clock.h"

namespace quorumlock::protocol {

/// A waiter, as the line sees it.
struct Claim {
    Instant since{};
    int permits = 1;  ///< 0: a reader.
    bool operator==(const Claim&) const = default;
};

/// What the servers' line says about this service.
struct Place {
    bool entered = false;
    bool ordered = false;  ///< The service has entered, and a quorum keeps the line.
    bool waits = false;    ///< Other clients are ahead.
    bool refuted = false;  ///< Replies show others ahead, whatever the bells say.
    /// Whether the first waiter, and the first one without an open attempt, may use this place
    /// without overtaking another client (rule U6).
    bool covers_first = true, covers_next = true;
    bool would_enter = false;  ///< Entering for the first waiter would create or move the place.
    bool crowded = false;      ///< Other clients were in the line a moment ago.
    int ahead = 0;             ///< How many permits the clients ahead want.
    int most_ahead = 0;        ///< The most permits that were ahead of this ticket.
    int floor = 0;             ///< Lower slots are left to waiters ahead that have only these.
    bool operator==(const Place&) const = default;
};

class Placement {
  public:
    enum class State : std::uint8_t {
        outside,
        passing,  ///< A reader has asked, and the nodes that called it have not added it.
        entered,
    };
    /// What a waiter sends to the line before its attempt.
    enum class Check : std::uint8_t { nothing, peek, pass, enter };
    /// What the service knows apart from this line.
    struct Context {
        Nanos round_trip{0};
        bool crowded = false;  ///< Others were in the line a moment ago.
    };

    /// `keepers`: the nodes that keep lines.
    Placement(int nodes, NodeSet keepers)
        : nodes_(nodes), keepers_(keepers), line_(nodes), clock_(nodes) {}
    /// `slots`: 0 for a lock.
    void begin(int slots) noexcept;

    bool entered() const noexcept { return state_ != State::outside; }
    int slots() const noexcept { return slots_; }
    std::int64_t ticket() const noexcept { return ticket_; }
    Line& line() noexcept { return line_; }
    const Line& line() const noexcept { return line_; }
    LineClock& clock() noexcept { return clock_; }

    /// `first`: the service's first waiter. `next`: its first waiter without an open attempt.
    Place view(const Claim& first, const Claim& next, const Context& context) const noexcept;
    Check check(const Claim& claim, const Context& context, Instant now) const noexcept;
    bool stands_for(const Claim& claim) const noexcept { return entered() && claim == claim_; }
    /// Others would come first if the place moved to this waiter.
    bool falls_behind(const Claim& claim) const noexcept;
    /// A waiter with other permits cannot take over the place, because they are part of the
    /// member's name.
    bool must_leave_for(const Claim& claim) const noexcept;
    bool has_wrong_ticket() const noexcept;

    /// The place stands for this waiter from now on. `behind`: the result of falls_behind(), taken
    /// before the service left the line, if it had to.
    void on_moved(const Claim& claim, bool behind, Instant now) noexcept;
    void take_ticket(Instant now) noexcept;
    void on_entering(bool passes) noexcept;
    void on_left() noexcept;
    /// The service has not entered, and has learned that others are in the line.
    void on_line_seen(bool lapsed) noexcept;
    /// The node's clock showed `shown` at some instant between `asked` and `now`.
    void on_clock(int node, std::int64_t shown, Instant asked, Instant now) noexcept;
    /// Fills in the rest of `reply`, and passes it to the Line. `rival`: the ticket of the next
    /// client in the line, or 0.
    void on_reply(int node, Line::Reply reply, std::int64_t rival, Instant now) noexcept;

  private:
    bool covers(const Claim& claim, Nanos round_trip) const noexcept;

    int nodes_;
    NodeSet keepers_;
    int slots_ = 0;
    State state_ = State::outside;
    bool saw_lapse_ = false;  ///< The line had lapsed before the service entered.
    Line line_;
    /// Its own copy, because the primaries of a cluster have different clocks.
    LineClock clock_;
    Claim claim_;
    std::int64_t ticket_ = 0;
    int tickets_ = 0;  ///< How many tickets this claim has had.
};

}  // namespace quorumlock::protocol
