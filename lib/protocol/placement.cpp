#include "lib/protocol/placement.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>

#include "lib/base/check.h"

namespace quorumlock::protocol {

namespace {

/// Calls that are this close may be served in any order. Rule U6.
constexpr Nanos kLineSlack = std::chrono::milliseconds(8);
/// A semaphore's line needs about three round trips to serve a batch of calls that lie within the
/// slack. The slack must be longer than that, or the line would never get shorter.
constexpr int kTripsOfSlack = 4;
/// The first replies show the servers' clocks. After that, drifting clocks must not keep a waiter
/// busy with new tickets.
constexpr int kUnsureTickets = 2;
constexpr std::int64_t kTicketToleranceUs = 1000;
constexpr std::int64_t kLaterToleranceUs = 50'000;
constexpr std::int64_t kMaxRivalUs = limits::kMaxWait.count() / 1000;

}  // namespace

void Placement::begin(int slots) noexcept {
    QL_CHECK(state_ == State::outside);
    slots_ = slots;
}

// ---- decisions ----

/// True if this waiter can use the service's place without overtaking a client that called much
/// earlier. Local threads can then pass the lock on without queueing again (rule U6).
bool Placement::covers(const Claim& claim, Nanos round_trip) const noexcept {
    if (keepers_.empty()) return true;
    if (must_leave_for(claim)) return false;
    const Nanos slack = std::max(kLineSlack, (slots_ > 1 ? kTripsOfSlack : 0) * round_trip);
    const Instant clear_until = std::min(line_.rival(), line_.known_at());
    return claim.since - slack <= (entered() ? std::max(clear_until, claim_.since) : clear_until);
}

Place Placement::view(const Claim& first, const Claim& next,
                      const Context& context) const noexcept {
    const bool covered = covers(first, context.round_trip);
    return {.entered = entered(),
            .ordered = entered() && line_.works(),
            .waits = line_.waits(),
            .refuted = line_.refuted(),
            .covers_first = covered,
            .covers_next = next == first ? covered : covers(next, context.round_trip),
            .would_enter = !keepers_.empty() && (state_ != State::entered || !covered),
            .crowded = context.crowded,
            .ahead = line_.ahead(),
            .most_ahead = line_.most_ahead(),
            .floor = std::min(line_.floor(), std::max(slots_ - 1, 0))};
}

/// Most locks have no line, so a newcomer only peeks, which is one cheap command. It enters if
/// others are known to wait (rule U5).
Placement::Check Placement::check(const Claim& claim, const Context& context,
                                  Instant now) const noexcept {
    const bool covered = covers(claim, context.round_trip);
    if (entered())
        return covered && (line_.waits() || line_.confirmed(now)) ? Check::nothing : Check::enter;
    if (covered) return Check::nothing;
    if (!line_.waits() && !context.crowded) return Check::peek;
    // Otherwise busy readers would keep a line alive after its last writer.
    return claim.permits == 0 ? Check::pass : Check::enter;
}

bool Placement::falls_behind(const Claim& claim) const noexcept {
    return line_.waits() || claim.since > line_.rival();
}

bool Placement::must_leave_for(const Claim& claim) const noexcept {
    return entered() && claim.permits != claim_.permits;
}

/// The first ticket is an estimate, made before the replies showed the servers' clocks. If it is
/// too far off, the waiter needs a new one to be sorted fairly (rule U1).
bool Placement::has_wrong_ticket() const noexcept {
    const std::int64_t most = tickets_ <= kUnsureTickets ? kTicketToleranceUs : kLaterToleranceUs;
    return tickets_ == 0 || std::abs(clock_.ticket(claim_.since) - ticket_) > most;
}

// ---- events ----

void Placement::on_moved(const Claim& claim, bool behind, Instant now) noexcept {
    QL_CHECK(!must_leave_for(claim));
    if (state_ == State::outside) {
        state_ = State::entered;
        NodeSet::first(nodes_).minus(keepers_).each([&](int node) { line_.on_failed(node, now); });
        if (claim.permits > 1) line_.reserve();
    }
    if (behind) line_.assume_behind();
    claim_ = claim;
    tickets_ = 0;
}

void Placement::take_ticket(Instant now) noexcept {
    ticket_ = clock_.ticket(claim_.since);
    ++tickets_;
    line_.on_moved(now);
}

void Placement::on_entering(bool passes) noexcept {
    QL_CHECK(entered());
    state_ = passes ? State::passing : State::entered;
}

void Placement::on_left() noexcept {
    state_ = State::outside;
    saw_lapse_ = false;
    line_ = Line(nodes_);
}

void Placement::on_line_seen(bool lapsed) noexcept {
    QL_CHECK(!entered());
    line_.assume_behind();
    saw_lapse_ = saw_lapse_ || lapsed;
}

void Placement::on_clock(int node, std::int64_t shown, Instant asked, Instant now) noexcept {
    // Rule U1: one more clock may change the median, however many tickets came before.
    if (!clock_.knows(node)) tickets_ = std::min(tickets_, kUnsureTickets);
    clock_.correct(node, shown, asked, now);
}

void Placement::on_reply(int node, Line::Reply reply, std::int64_t rival, Instant now) noexcept {
    QL_CHECK(entered());
    // We saw the line lapsed, and now somebody is behind us. So that client entered first, and has
    // held the roll call (rule U4).
    if (saw_lapse_ && reply.added && rival != 0) reply.roll_call = true;
    reply.wrong_ticket = tickets_ <= kUnsureTickets && has_wrong_ticket();
    const std::chrono::microseconds later(
        std::clamp<std::int64_t>(rival - ticket_, 0, kMaxRivalUs));
    reply.rival = rival == 0 ? Instant::max() : claim_.since + later;
    line_.on_reply(node, reply, now);
}

}  // namespace quorumlock::protocol
