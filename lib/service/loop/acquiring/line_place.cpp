#include "lib/service/loop/acquiring/line_place.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <utility>

#include "lib/service/line_key.h"

namespace quorumlock::detail {

namespace {

/// Calls that are this close may be served in any order. Rule U6.
constexpr Nanos kLineSlack = std::chrono::milliseconds(8);
/// A semaphore's line serves the calls of one slack in about three round trips. So the slack must
/// be longer, or the line would never get shorter.
constexpr int kTripsOfSlack = 4;
/// The first replies show the servers' clocks. After that, drifting clocks must not keep a waiter
/// busy with new tickets.
constexpr int kUnsureTickets = 2;
constexpr std::int64_t kTicketToleranceUs = 1000;
constexpr std::int64_t kLaterToleranceUs = 50'000;
constexpr std::int64_t kMaxRivalUs = limits::kMaxWait.count() / 1000;
constexpr Nanos kAfterCongestion = std::chrono::milliseconds(20);

}  // namespace

LinePlace::LinePlace(Lines& lines, Events& events, Kind kind)
    : lines_(lines),
      context_(lines.context),
      env_(context_.env()),
      events_(events),
      kind_(kind),
      questions_(context_.nodes().size()),
      number_(lines.add(*this)),
      line_(context_.node_count(), kind == Kind::semaphore),
      clock_(lines.clock) {}

void LinePlace::begin(std::string_view resource) {
    const auto make = kind_ == Kind::lock ? make_line_key : make_slots_line_key;
    make(key_, context_.settings().options.prefix, resource);
}

Nanos LinePlace::slack() const noexcept {
    if (kind_ == Kind::lock) return kLineSlack;
    return std::max(kLineSlack, kTripsOfSlack * lines_.round_trip());
}

bool LinePlace::covers(const Claim& claim) const noexcept {
    if (lines_.keepers().empty()) return true;
    if (entered_ && claim.permits != claim_.permits) return false;
    const Instant clear_until = std::min(line_.rival(), line_.known_at());
    return claim.since - slack() <= (entered_ ? std::max(clear_until, claim_.since) : clear_until);
}

// ---- what the owner does ----

bool LinePlace::admit(const Claim& claim) {
    if (covers(claim) && (waits() || confirmed())) return !waits();
    if (!entered_ && !waits() && !lines_.is_crowded(key_)) {
        peek();
        return true;
    }
    // Otherwise busy readers would keep a line alive after its last writer.
    const Action action = !entered_ && claim.permits == 0 ? Action::pass : Action::enter;
    if (!entered_) line_.assume_behind();
    move_to(claim);
    send_entry(waits(), action);  // An attempt that follows usually wins, and then needs no bell.
    return !waits();
}

void LinePlace::peek() {
    if (lines_.congested()) return;
    if (!entered_) line_.assume_first(env_.event_now());
    lines_.keepers().each([&](int node) {
        if (questions_[static_cast<std::size_t>(node)].ticket == 0) send(node, Action::peek, false);
    });
}

bool LinePlace::enter(const Claim& claim) {
    if (lines_.keepers().empty() || (entered_ && !passed_ && covers(claim))) return false;
    move_to(claim);
    send_entry(true);
    return true;
}

void LinePlace::refresh() {
    if (entered_) send_entry(true);
}

void LinePlace::leave(int calls) {
    give_up_all();
    saw_lapse_ = false;
    if (std::exchange(entered_, false)) {
        if (line_.met_others()) lines_.note_crowded(key_);
        send_leave(calls);
        lines_.clock = clock_;
        env_.disarm(timer_);
    }
    line_ = protocol::Line(context_.node_count(), kind_ == Kind::semaphore);
}

void LinePlace::step_aside() {
    leave();
    line_.assume_first(env_.event_now());
}

void LinePlace::call(int waiters) {
    nodes::Ask ask = request(Action::leave);
    ask.note = "nobody";
    ask.line.calls = waiters;
    lines_.leave(ask, {});
}

void LinePlace::move_to(const Claim& claim) {
    if (entered_ && claim == claim_) return;
    const bool behind = waits() || claim.since > line_.rival();
    if (entered_ && claim.permits != claim_.permits) leave();  // They are part of its name.
    const Instant now = env_.event_now();
    if (!std::exchange(entered_, true)) {
        lines_.prepare_wake();
        lines_.name_member(member_, number_, claim.permits);
        clock_ = lines_.clock;
        clock_.set_own(env_.wall_now(), env_.now());
        context_.all_nodes().minus(lines_.keepers()).each([&](int i) { line_.on_failed(i, now); });
    }
    if (behind) line_.assume_behind();
    claim_ = claim;
    tickets_ = 0;
}

// ---- requests ----

bool LinePlace::has_wrong_ticket() const noexcept {
    const std::int64_t most = tickets_ <= kUnsureTickets ? kTicketToleranceUs : kLaterToleranceUs;
    return tickets_ == 0 || std::abs(clock_.ticket(claim_.since) - ticket_) > most;
}

/// A node that has not answered the same question yet is left alone.
void LinePlace::send_entry(bool subscribes, Action action) {
    passed_ = action == Action::pass;
    const Instant now = env_.event_now();
    if (has_wrong_ticket()) {
        ticket_ = clock_.ticket(claim_.since);
        ++tickets_;
        line_.on_moved(now);
        give_up_all();
    }
    const bool congested = lines_.congested();
    NodeSet asked, subscribing;
    (congested ? NodeSet{} : lines_.keepers()).each([&](int node) {
        const Question& open = questions_[static_cast<std::size_t>(node)];
        const bool needs_bell =
            subscribes && !line_.subscribed().has(node) && context_.node(node).can_wake();
        const bool outdated = open.action != action || line_.rung().has(node);
        if (open.ticket != 0 && !outdated && !needs_bell) return;
        asked.add(node);
        if (needs_bell) subscribing.add(node);
        send(node, action, needs_bell);
    });
    line_.set_round_trip(lines_.round_trip());
    line_.on_entering(asked, subscribing, now);
    if (congested) line_.doubt(now + kAfterCongestion);
    arm();
}

nodes::Ask LinePlace::request(Action action) const noexcept {
    if (action == Action::peek) return {.step = nodes::Step::line, .resource = key_};
    return {.step = nodes::Step::line,
            .resource = key_,
            .ttl = protocol::line_lease(lines_.round_trip()),
            .note = member_,
            .line = {.action = action, .ticket = ticket_}};
}

void LinePlace::send(int node, Action action, bool subscribes) {
    give_up(node);
    nodes::Ask ask = request(action);
    ask.wake = subscribes;
    questions_[static_cast<std::size_t>(node)] = {
        context_.node(node).ask(ask, *this, static_cast<std::uint32_t>(node)), env_.event_now(),
        action, subscribes};
}

void LinePlace::send_leave(int calls) {
    nodes::Ask ask = request(Action::leave);
    ask.line.calls = calls;
    lines_.leave(ask, line_.subscribed());
}

void LinePlace::give_up(int node) {
    const nodes::Ticket open = std::exchange(questions_[static_cast<std::size_t>(node)].ticket, 0);
    if (open != 0) context_.node(node).give_up(open, false);
}

void LinePlace::give_up_all() {
    lines_.keepers().each([&](int node) { give_up(node); });
}

void LinePlace::arm() {
    if (!entered_) return;
    env_.arm(timer_, std::max(std::min(line_.enters_at(), line_.peeks_at()), env_.event_now()));
}

// ---- events ----

void LinePlace::on_timer() {
    const Instant now = env_.event_now();
    if (line_.enters_at() <= now) return send_entry(true);
    line_.on_peeking(now);
    peek();
    arm();
}

void LinePlace::on_answer(std::uint32_t tag, const nodes::Answer& answer) {
    const Question question = std::exchange(questions_[tag], {});
    const int node = static_cast<int>(tag);
    const bool waited = waits();
    if (!entered_) {
        if (answer.vote == NodeVote::refused) line_.assume_behind();
        if (answer.vote == NodeVote::refused && answer.line.lapsed) saw_lapse_ = true;
    } else if (answer.vote == NodeVote::failed || answer.vote == NodeVote::unknown) {
        clock_.forget(node);
        line_.on_failed(node, env_.event_now());
    } else if (question.action != Action::peek) {
        on_entry_answer(node, question, answer);
    } else if (answer.vote == NodeVote::absent || answer.line.lapsed) {
        line_.doubt(env_.event_now());  // Rule U4
    }
    arm();
    if (waits() != waited) events_.on_turn_changed();
}

void LinePlace::on_entry_answer(int node, const Question& question, const nodes::Answer& answer) {
    const Instant now = env_.event_now();
    const nodes::LineAnswer& place = answer.line;
    const bool unsure = tickets_ <= kUnsureTickets || !clock_.knows(node);
    // The reply may have arrived after this turn of the loop began.
    if (place.clock > 0) clock_.correct(node, place.clock, question.asked, env_.now());
    if (question.subscribes && !answer.subscribed) line_.on_unsubscribed(node, now);
    const std::chrono::microseconds later(
        std::clamp<std::int64_t>(place.rival - ticket_, 0, kMaxRivalUs));
    // Rule U4: the newcomer behind this one has come first, and has held the roll call.
    const bool after_roll_call = saw_lapse_ && place.added && place.rival != 0;
    line_.on_reply(node,
                   {.ahead = place.ahead,
                    .added = place.added,
                    .passed = question.action == Action::pass && place.ahead == 0,
                    .roll_call = place.lapsed || after_roll_call,
                    .wrong_ticket = unsure && has_wrong_ticket(),
                    .rival = place.rival == 0 ? Instant::max() : claim_.since + later,
                    .asked = question.asked},
                   now);
}

void LinePlace::on_bell(int node, std::string_view bell) {
    if (!entered_ || !bell.starts_with(key_) || !bell.ends_with(member_)) return;
    const bool waited = waits();
    line_.on_bell(node, env_.event_now());
    arm();
    if (waits() != waited) return events_.on_turn_changed();
    events_.on_rung(line_.was_rung());
}

void LinePlace::on_unsubscribed(int node) {
    if (!entered_) return;
    line_.on_unsubscribed(node, env_.event_now());
    arm();
}

}  // namespace quorumlock::detail
