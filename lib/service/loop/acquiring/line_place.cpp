#include "lib/service/loop/acquiring/line_place.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "lib/service/line_key.h"

namespace quorumlock::detail {

namespace {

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
      place_(context_.node_count(), lines.keepers()) {}

void LinePlace::begin(std::string_view resource, int slots) {
    place_.begin(slots);
    const auto make = slots == 0 ? make_line_key : make_slots_line_key;
    make(key_, context_.settings().options.prefix, resource);
}

protocol::Place LinePlace::view(const Claim& first, const Claim& next) const noexcept {
    // Only the tries of a semaphore need to know whether others were in the line recently.
    return place_.view(first, next,
                       {lines_.round_trip(), place_.slots() > 1 && lines_.is_crowded(key_)});
}

// ---- what the owner does ----

void LinePlace::check(const Claim& claim, int spare) {
    using Check = protocol::Placement::Check;
    const Check needed =
        place_.check(claim, {lines_.round_trip(), lines_.is_crowded(key_)}, env_.event_now());
    if (needed == Check::nothing) return;
    if (needed == Check::peek) return peek();
    if (!entered()) place_.on_line_seen(/*lapsed=*/false);
    move_to(claim, spare);
    // Subscribe only if others are ahead. Otherwise an attempt follows, which usually wins.
    send_entry(waits(), needed == Check::pass ? Action::pass : Action::enter);
}

void LinePlace::peek() {
    if (lines_.congested()) return;
    if (!entered()) line().assume_first(env_.event_now());
    lines_.keepers().each([&](int node) {
        if (questions_[static_cast<std::size_t>(node)].number == 0)
            send(node, {.step = nodes::Step::line, .resource = key_});
    });
}

void LinePlace::enter(const Claim& claim, int spare) {
    move_to(claim, spare);
    send_entry(/*subscribes=*/true);
}

void LinePlace::leave(int spare) {
    lines_.keepers().each([&](int node) {
        give_up(node, questions_[static_cast<std::size_t>(node)]);
        give_up(node, outdated_[static_cast<std::size_t>(node)]);
    });
    if (entered()) {
        if (line().met_others()) lines_.note_crowded(key_);
        const int noted = std::exchange(noted_, 0);
        lines_.leave(request({.action = Action::leave, .calls = spare, .waiting = noted}),
                     line().subscribed());
        lines_.clock = place_.clock();
        env_.disarm(timer_);
    }
    place_.on_left();
}

void LinePlace::step_aside(int spare) {
    leave(spare);
    line().assume_first(env_.event_now());
}

void LinePlace::move_to(const Claim& claim, int spare) {
    if (place_.stands_for(claim)) return;
    const bool behind = place_.falls_behind(claim);
    if (place_.must_leave_for(claim)) leave();
    const Instant now = env_.event_now();
    if (!entered()) {
        lines_.prepare_wake();
        lines_.name_member(member_, number_, claim.permits, place_.slots());
        place_.clock() = lines_.clock;
        place_.clock().set_own(env_.wall_now(), env_.now());
    }
    // Rule U1: the entry would fail on a server that is not ready, but a grant may come before that
    // answer. A node without an identity may be a cluster, whose other shards still serve this key.
    lines_.keepers().each([&](int index) {
        const nodes::Node& node = context_.node(index);
        if (node.identity() != 0 && !node.ready()) place_.clock().forget(index);
    });
    place_.on_moved(claim, behind, now);
    spare_ = behind ? spare : 0;
    note_at_ = Instant::max();
    plan_note();
}

void LinePlace::set_waiting(int calls) {
    waiting_ = calls;
    if (!entered()) return;
    plan_note();
    arm();
}

/// The note is written after a delay, so that short waits cost no extra write. Without a label,
/// none is needed for a single call, or for a count that has changed back.
void LinePlace::plan_note() {
    const Instant now = env_.event_now();
    const bool has_label = !context_.settings().options.label.empty();
    if (waiting_ == noted_ && !has_label && now < noted_at_ + kNoteIsFresh)
        note_at_ = Instant::max();
    const bool plain = waiting_ <= 1 && noted_ == 0 && !has_label;
    if (!plain && waiting_ != noted_) note_at_ = std::min(note_at_, now + kNoteAfter);
}

// ---- requests ----

/// Enters the line on each node, except where the same request is still unanswered.
void LinePlace::send_entry(bool subscribes, Action action, bool with_note) {
    place_.on_entering(action == Action::pass);
    const Instant now = env_.event_now();
    if (place_.has_wrong_ticket()) {
        place_.take_ticket(now);
        lines_.keepers().each([&](int node) { outdate(node); });
    }
    const bool congested = lines_.congested();
    line().set_round_trip(lines_.round_trip());
    nodes::Ask ask = request(
        {.action = action, .calls = std::exchange(spare_, 0), .waiting = with_note ? noted_ : 0});
    NodeSet asked, subscribing;
    (congested ? NodeSet{} : lines_.keepers()).each([&](int node) {
        const Question& open = questions_[static_cast<std::size_t>(node)];
        const bool needs_bell =
            subscribes && !line().subscribed().has(node) && context_.node(node).can_wake();
        const bool outdated = open.action != action || line().rung().has(node);
        if (open.number != 0 && !outdated && !needs_bell) return;
        asked.add(node);
        if (needs_bell) subscribing.add(node);
        ask.wake = needs_bell;
        send(node, ask);
    });
    line().on_entering(asked, subscribing, now);
    if (congested) line().reenter_by(now + kAfterCongestion);
    arm();
}

nodes::Ask LinePlace::request(nodes::LineAsk what) noexcept {
    what.ticket = place_.ticket();
    what.label = context_.settings().options.label;
    return {.step = nodes::Step::line,
            .resource = key_,
            .ttl = line().take_lease(),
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

/// Sets the open request aside for a newer one. The oldest open entry is still awaited, because
/// only the first reply after a roll call reveals it (rule U4).
void LinePlace::outdate(int node) {
    Question& open = questions_[static_cast<std::size_t>(node)];
    Question& oldest = outdated_[static_cast<std::size_t>(node)];
    if (open.action != Action::peek && oldest.number == 0) std::swap(open, oldest);
    give_up(node, open);
}

void LinePlace::give_up(int node, Question& question) {
    const nodes::Ticket open = std::exchange(question, {}).number;
    if (open != 0) context_.node(node).give_up(open, /*unresponsive=*/false);
}

void LinePlace::arm() {
    if (!entered()) return;
    env_.arm(timer_, std::max(std::min({line().enters_at(), line().peeks_at(), note_at_}),
                              env_.event_now()));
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
    if (notes || line().enters_at() <= now)
        return send_entry(/*subscribes=*/true, Action::enter, /*with_note=*/true);
    line().on_peeking(now);
    peek();
    arm();
}

void LinePlace::on_answer(std::uint32_t tag, const nodes::Answer& answer) {
    const int node = static_cast<int>(tag / 2);
    if (Question& oldest = outdated_[tag / 2]; oldest.number != 0 && oldest.tag == tag) {
        oldest = {};
        const nodes::LineAnswer& old = answer.line;
        return line().on_outdated_reply(
            node, {.ahead = old.ahead, .added = old.added, .roll_call = old.lapsed},
            env_.event_now());
    }
    const Question question = std::exchange(questions_[tag / 2], {});
    const bool waited = waits();
    const int floor = line().floor();
    if (!entered()) {
        if (answer.vote == NodeVote::refused) place_.on_line_seen(answer.line.lapsed);
    } else if (answer.vote == NodeVote::failed || answer.vote == NodeVote::unknown) {
        place_.clock().forget(node);
        line().on_failed(node, env_.event_now());
    } else if (question.action != Action::peek) {
        on_entry_answer(node, question, answer);
    } else if (answer.vote == NodeVote::absent || answer.line.lapsed) {
        // The line is gone, or nobody renews it. Entering again restores our place, and removes
        // dead waiters (rule U4).
        line().reenter_by(env_.event_now());
    }
    const bool lost_nodes = entered() && give_up_silent_nodes(question.asked);
    arm();
    if (waits() != waited || line().floor() != floor || lost_nodes)
        events_.on_turn_changed(!waits());
}

/// Counts a node as failed if another has answered a request that was sent a whole time limit
/// later, at `answered`. Otherwise a waiter without a majority would block the line (rule U7).
/// Elapsed time alone would prove nothing, because this process may have been paused.
bool LinePlace::give_up_silent_nodes(Instant answered) {
    bool found = false;
    lines_.keepers().each([&](int node) {
        Question& open = questions_[static_cast<std::size_t>(node)];
        if (open.number == 0 || answered - open.asked < lines_.time_limit() || lines_.congested())
            return;
        context_.node(node).give_up(std::exchange(open, {}).number, /*unresponsive=*/true);
        line().on_failed(node, env_.event_now());
        found = true;
    });
    return found;
}

void LinePlace::on_entry_answer(int node, const Question& question, const nodes::Answer& answer) {
    const Instant now = env_.event_now();
    const nodes::LineAnswer& reply = answer.line;
    // The reply may have arrived after this turn of the loop began.
    if (reply.clock > 0) place_.on_clock(node, reply.clock, question.asked, env_.now());
    if (question.subscribes && !answer.subscribed) line().on_unsubscribed(node, now);
    place_.on_reply(node,
                    {.ahead = reply.ahead,
                     .floor = reply.floor,
                     .added = reply.added,
                     .passing = question.action == Action::pass,
                     .roll_call = reply.lapsed,
                     .asked = question.asked},
                    reply.rival, now);
}

void LinePlace::on_bell(int node, std::string_view bell) {
    if (!entered() || !bell.starts_with(key_) || !bell.ends_with(member_)) return;
    const bool waited = waits();
    line().on_bell(node, env_.event_now());
    arm();
    if (waits() != waited) events_.on_turn_changed(!waits());
}

void LinePlace::on_unsubscribed(int node) {
    if (!entered()) return;
    line().on_unsubscribed(node, env_.event_now());
    arm();
}

}  // namespace quorumlock::detail
