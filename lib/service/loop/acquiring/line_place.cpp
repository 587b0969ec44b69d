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
constexpr Nanos kNoteAfter = std::chrono::milliseconds(500);
/// A note of this age still outlasts the time between two regular entries.
constexpr Nanos kNoteIsFresh = std::chrono::seconds(4);
constexpr Nanos kAfterCongestion = std::chrono::milliseconds(20);

}  // namespace

LinePlace::LinePlace(Lines& lines, Events& events)
    : lines_(lines),
      context_(lines.context),
      env_(context_.env()),
      events_(events),
      questions_(context_.nodes().size()),
      outdated_(context_.nodes().size()),
      number_(lines.add(*this)),
      line_(context_.node_count()),
      clock_(lines.clock) {}

void LinePlace::begin(std::string_view resource, int slots) {
    slots_ = slots;
    const auto make = slots == 0 ? make_line_key : make_slots_line_key;
    make(key_, context_.settings().options.prefix, resource);
}

/// Rule U6: the waiter would pass nobody who called much earlier and is behind the place.
bool LinePlace::covers(const Claim& claim) const noexcept {
    if (lines_.keepers().empty()) return true;
    if (entered_ && claim.permits != claim_.permits) return false;
    const Nanos slack =
        std::max(kLineSlack, (slots_ > 1 ? kTripsOfSlack : 0) * lines_.round_trip());
    const Instant clear_until = std::min(line_.rival(), line_.known_at());
    return claim.since - slack <= (entered_ ? std::max(clear_until, claim_.since) : clear_until);
}

protocol::Place LinePlace::view(const Claim& first, const Claim& next) const noexcept {
    const bool covered = covers(first);
    return {.entered = entered_,
            .ordered = entered_ && line_.works(),
            .waits = waits(),
            .covers_first = covered,
            .covers_next = next == first ? covered : covers(next),
            .would_enter = !lines_.keepers().empty() && (!entered_ || passed_ || !covered),
            .crowded = slots_ > 1 && lines_.is_crowded(key_),
            .ahead = line_.ahead(),
            .most_ahead = line_.most_ahead(),
            .floor = std::min(line_.floor(), std::max(slots_ - 1, 0))};
}

// ---- what the owner does ----

/// Rule U5
void LinePlace::check(const Claim& claim, int spare) {
    if (covers(claim) && (waits() || confirmed())) return;
    if (!entered_ && !waits() && !lines_.is_crowded(key_)) return peek();
    // Otherwise busy readers would keep a line alive after its last writer.
    const Action action = !entered_ && claim.permits == 0 ? Action::pass : Action::enter;
    if (!entered_) line_.assume_behind();
    move_to(claim, spare);
    send_entry(waits(), action);  // An attempt that follows usually wins, and then needs no bell.
}

void LinePlace::peek() {
    if (lines_.congested()) return;
    if (!entered_) line_.assume_first(env_.event_now());
    lines_.keepers().each([&](int node) {
        if (questions_[static_cast<std::size_t>(node)].number == 0)
            send(node, {.step = nodes::Step::line, .resource = key_});
    });
}

void LinePlace::enter(const Claim& claim, int spare) {
    move_to(claim, spare);
    send_entry(true);
}

void LinePlace::leave(int spare) {
    lines_.keepers().each([&](int node) {
        give_up(node, questions_[static_cast<std::size_t>(node)]);
        give_up(node, outdated_[static_cast<std::size_t>(node)]);
    });
    saw_lapse_ = false;
    if (std::exchange(entered_, false)) {
        if (line_.met_others()) lines_.note_crowded(key_);
        const int noted = std::exchange(noted_, 0);
        lines_.leave(request({.action = Action::leave, .calls = spare, .waiting = noted}),
                     line_.subscribed());
        lines_.clock = clock_;
        env_.disarm(timer_);
    }
    line_ = protocol::Line(context_.node_count());
}

void LinePlace::step_aside(int spare) {
    leave(spare);
    line_.assume_first(env_.event_now());
}

void LinePlace::move_to(const Claim& claim, int spare) {
    if (entered_ && claim == claim_) return;
    const bool behind = waits() || claim.since > line_.rival();
    if (entered_ && claim.permits != claim_.permits) leave();  // They are part of its name.
    const Instant now = env_.event_now();
    if (!std::exchange(entered_, true)) {
        lines_.prepare_wake();
        lines_.name_member(member_, number_, claim.permits, slots_);
        clock_ = lines_.clock;
        clock_.set_own(env_.wall_now(), env_.now());
        context_.all_nodes().minus(lines_.keepers()).each([&](int i) { line_.on_failed(i, now); });
        if (claim.permits > 1) line_.reserve();
    }
    if (behind) line_.assume_behind();
    spare_ = behind ? spare : 0;
    claim_ = claim;
    tickets_ = 0;
    note_at_ = Instant::max();
    plan_note();
}

void LinePlace::set_waiting(int calls) {
    waiting_ = calls;
    if (!entered_) return;
    plan_note();
    arm();
}

/// A place that moves sooner costs no note. Without a label, nor does a single call, or a number of
/// calls that has changed back.
void LinePlace::plan_note() {
    const Instant now = env_.event_now();
    const bool has_label = !context_.settings().options.label.empty();
    if (waiting_ == noted_ && !has_label && now < noted_at_ + kNoteIsFresh)
        note_at_ = Instant::max();
    const bool plain = waiting_ <= 1 && noted_ == 0 && !has_label;
    if (!plain && waiting_ != noted_) note_at_ = std::min(note_at_, now + kNoteAfter);
}

// ---- requests ----

bool LinePlace::has_wrong_ticket() const noexcept {
    const std::int64_t most = tickets_ <= kUnsureTickets ? kTicketToleranceUs : kLaterToleranceUs;
    return tickets_ == 0 || std::abs(clock_.ticket(claim_.since) - ticket_) > most;
}

/// A node that has not answered the same question yet is left alone.
void LinePlace::send_entry(bool subscribes, Action action, bool with_note) {
    passed_ = action == Action::pass;
    const Instant now = env_.event_now();
    if (has_wrong_ticket()) {
        ticket_ = clock_.ticket(claim_.since);
        ++tickets_;
        line_.on_moved(now);
        lines_.keepers().each([&](int node) { outdate(node); });
    }
    const bool congested = lines_.congested();
    line_.set_round_trip(lines_.round_trip());
    nodes::Ask ask = request(
        {.action = action, .calls = std::exchange(spare_, 0), .waiting = with_note ? noted_ : 0});
    NodeSet asked, subscribing;
    (congested ? NodeSet{} : lines_.keepers()).each([&](int node) {
        const Question& open = questions_[static_cast<std::size_t>(node)];
        const bool needs_bell =
            subscribes && !line_.subscribed().has(node) && context_.node(node).can_wake();
        const bool outdated = open.action != action || line_.rung().has(node);
        if (open.number != 0 && !outdated && !needs_bell) return;
        asked.add(node);
        if (needs_bell) subscribing.add(node);
        ask.wake = needs_bell;
        send(node, ask);
    });
    line_.on_entering(asked, subscribing, now);
    if (congested) line_.doubt(now + kAfterCongestion);
    arm();
}

nodes::Ask LinePlace::request(nodes::LineAsk what) noexcept {
    what.ticket = ticket_;
    what.label = context_.settings().options.label;
    return {.step = nodes::Step::line,
            .resource = key_,
            .ttl = line_.take_lease(),
            .note = member_,
            .line = what};
}

void LinePlace::send(int node, const nodes::Ask& ask) {
    outdate(node);
    const auto index = static_cast<std::uint32_t>(node);
    const std::uint32_t tag = 2 * index + (outdated_[index].tag + 1) % 2;
    questions_[index] = {context_.node(node).ask(ask, *this, tag), env_.event_now(),
                         ask.line.action, ask.wake, tag};
}

/// Rule U4: only the first entry after a roll call shows it, so the oldest open one is kept.
void LinePlace::outdate(int node) {
    Question& open = questions_[static_cast<std::size_t>(node)];
    Question& oldest = outdated_[static_cast<std::size_t>(node)];
    if (open.action != Action::peek && oldest.number == 0) std::swap(open, oldest);
    give_up(node, open);
}

void LinePlace::give_up(int node, Question& question) {
    const nodes::Ticket open = std::exchange(question, {}).number;
    if (open != 0) context_.node(node).give_up(open, false);
}

void LinePlace::arm() {
    if (!entered_) return;
    env_.arm(timer_,
             std::max(std::min({line_.enters_at(), line_.peeks_at(), note_at_}), env_.event_now()));
}

// ---- events ----

void LinePlace::on_timer() {
    const Instant now = env_.event_now();
    const bool notes = note_at_ <= now;
    if (notes) {
        noted_ = std::max(waiting_, 1);
        noted_at_ = now;
        note_at_ = Instant::max();
    }
    // The note expires like the line, so the regular entries renew it.
    if (notes || line_.enters_at() <= now) return send_entry(true, Action::enter, true);
    line_.on_peeking(now);
    peek();
    arm();
}

void LinePlace::on_answer(std::uint32_t tag, const nodes::Answer& answer) {
    const int node = static_cast<int>(tag / 2);
    if (Question& oldest = outdated_[tag / 2]; oldest.number != 0 && oldest.tag == tag) {
        oldest = {};
        return line_.note_roll_call(
            node, {.added = answer.line.added, .roll_call = answer.line.lapsed}, env_.event_now());
    }
    const Question question = std::exchange(questions_[tag / 2], {});
    const bool waited = waits();
    const int floor = line_.floor();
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
    const bool lost_nodes = entered_ && give_up_silent_nodes(question.asked);
    arm();
    if (waits() != waited || line_.floor() != floor || lost_nodes)
        events_.on_turn_changed(!waits());
}

/// Rule U7. `answered`: when a question was asked that has a reply. The time alone would prove
/// nothing, because this process may have been paused.
bool LinePlace::give_up_silent_nodes(Instant answered) {
    bool found = false;
    lines_.keepers().each([&](int node) {
        Question& open = questions_[static_cast<std::size_t>(node)];
        if (open.number == 0 || answered - open.asked < lines_.time_limit() || lines_.congested())
            return;
        context_.node(node).give_up(std::exchange(open, {}).number, true);
        line_.on_failed(node, env_.event_now());
        found = true;
    });
    return found;
}

void LinePlace::on_entry_answer(int node, const Question& question, const nodes::Answer& answer) {
    const Instant now = env_.event_now();
    const nodes::LineAnswer& place = answer.line;
    // Rule U1: one more clock may change the median, however many tickets came before.
    if (place.clock > 0 && !clock_.knows(node)) tickets_ = std::min(tickets_, kUnsureTickets);
    const bool unsure = tickets_ <= kUnsureTickets;
    // The reply may have arrived after this turn of the loop began.
    if (place.clock > 0) clock_.correct(node, place.clock, question.asked, env_.now());
    if (question.subscribes && !answer.subscribed) line_.on_unsubscribed(node, now);
    const std::chrono::microseconds later(
        std::clamp<std::int64_t>(place.rival - ticket_, 0, kMaxRivalUs));
    // Rule U4: the newcomer behind this one has come first, and has held the roll call.
    const bool after_roll_call = saw_lapse_ && place.added && place.rival != 0;
    line_.on_reply(node,
                   {.ahead = place.ahead,
                    .floor = place.floor,
                    .added = place.added,
                    .passing = question.action == Action::pass,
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
    if (waits() != waited) events_.on_turn_changed(!waits());
}

void LinePlace::on_unsubscribed(int node) {
    if (!entered_) return;
    line_.on_unsubscribed(node, env_.event_now());
    arm();
}

}  // namespace quorumlock::detail
