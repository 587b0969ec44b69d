#include "lib/protocol/waiting.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/protocol/quorum.h"

namespace quorumlock::protocol {

namespace {

using Right = Caller::Right;

/// A holder keeps its place for this long, so that its successor wakes only once after a short
/// hold. After that the successor watches the lock, which may also expire or be broken (rule U3).
constexpr Nanos kHolderInLine = std::chrono::milliseconds(100);
/// A client that leaves free slots behind calls at most this many others (rule S4).
constexpr int kMaxCalls = 32;
/// A refusal shows that the survey is outdated. After this many, it may just be wrong.
constexpr int kMaxResurveys = 3;
/// Half of the time within which calls have no order.
constexpr Nanos kStall = std::chrono::milliseconds(5);

/// Its last attempt followed a bell or a notification.
bool was_woken(const Caller& caller) { return caller.chance == KeyStates::State::woken; }

/// Rule W3: its open attempt is for a key that is less likely to be free than those that are left.
bool may_need_another(const Caller& first, const KeyStates::Count& count) {
    return first.chance > (count.free > 0 ? KeyStates::State::shared : KeyStates::State::woken);
}

}  // namespace

void Waiting::begin(const Terms& terms) {
    KeyStates keys = std::move(keys_);  // for its memory
    *this = Waiting();
    keys_ = std::move(keys);
    keys_.begin(terms.nodes, terms.keys);
    nodes_ = terms.nodes;
    gap_until_ = terms.gap_until;
    retry_.begin(terms.retry_delay, terms.retry_delay_max);
    fresh_retry_ = retry_;
}

// ---- the next action ----

Waiting::Action Waiting::next(const Scene& scene) {
    QL_CHECK(scene.next == nullptr || (scene.first != nullptr && !scene.next->asks()));
    QL_CHECK(scene.first == scene.next || (scene.first->asks() && attempts_ > 0));
    ordered_ = scene.place.ordered;
    const Count count = pass_time(scene);

    std::optional<Action> chore = tend_announcement(scene);
    if (!chore) chore = tend_place(scene, count);
    if (!chore) state_ = next_state(scene, count);
    Action action = chore ? *chore : serve(scene, count);
    if (action.step <= Step::await_room && scene.next_try != nullptr) {
        const Action other = serve_try(*scene.next_try, scene, keys_.refresh(0, scene.now));
        if (other.step != Step::sleep) action = other;
    }

    last_step_ = action.step;
    if (!has_checked()) handed_ = -1;
    action.until = std::min({action.until, holder_leaves_, enters_at(scene)});
    const bool idle = scene.first == nullptr && scene.next_try == nullptr && attempts_ == 0;
    if (idle && action.step == Step::sleep && keys_.size() > 1) keys_.forget();
    return action;
}

/// Forgets what is too old by now.
Waiting::Count Waiting::pass_time(const Scene& scene) noexcept {
    if (poll_at_ <= scene.now) {
        surveys_.forget_failure();
        keys_.forget(true);
    }
    if (holder_leaves_ <= scene.now) {
        holder_leaves_ = Instant::max();
        if (scene.place.entered) keys_.forget();
    }
    const Count count = keys_.refresh(scene.place.floor, scene.now);
    if (count.unwatched == 0) poll_at_ = Instant::max();
    if (count.out_of_reach == 0) cut_off_ = false;
    return count;
}

/// Rule C3. Only a writer that is called keeps new readers out.
std::optional<Waiting::Action> Waiting::tend_announcement(const Scene& scene) {
    const bool is_called = scene.first != nullptr && !scene.place.waits && !cut_off_;
    const Announcement::Step step =
        announcement_.next(is_called && !scene.first->shared, scene.now);
    if (step == Announcement::Step::none) return std::nullopt;
    return Action{step == Announcement::Step::announce ? Step::announce : Step::withdraw};
}

/// The place stands for the first waiter, unless a holder has it.
std::optional<Waiting::Action> Waiting::tend_place(const Scene& scene, const Count& count) {
    const Place& place = scene.place;
    if (state_ == State::stepping_aside) {  // Rule U7
        state_ = State::backing_off;
        return move(Step::step_aside, count);
    }
    if (has_holder()) return std::nullopt;
    if (scene.first == nullptr || !in_line(*scene.first)) {
        if (!place.entered && !place.waits) return std::nullopt;
        const Action action = move(Step::leave, count);
        if (place.waits) keys_.forget();
        return action;
    }
    if (enters_at(scene) <= scene.now) return move(Step::enter, count);
    if (!place.waits || place.covers_first || has_checked()) return std::nullopt;
    return move(Step::check_place, count);
}

/// Rule U5: a frozen node must not cost the first waiter its turn.
Instant Waiting::enters_at(const Scene& scene) const noexcept {
    const bool asks = scene.first != nullptr && in_line(*scene.first) && scene.first->asks();
    if (!asks || !scene.place.would_enter || has_holder() || backs_off(scene.now))
        return Instant::max();
    return enters_at_;
}

/// Rule S4. If the place moves back, the slots that it knows to be free are for others.
Waiting::Action Waiting::move(Step step, const Count& count) {
    followers_survey_ = surveys_.next_number();
    if (step == Step::enter) enters_at_ = Instant::max();
    const int spare = keys_.size() > 1 ? count.free + count.woken : 0;
    return {.step = step, .spare = std::min(spare, kMaxCalls)};
}

// ---- the states ----

/// The first condition that holds decides.
Waiting::State Waiting::next_state(const Scene& scene, const Count& count) const noexcept {
    if (scene.first == nullptr) return State::idle;
    if (scene.next == nullptr) return State::asking;
    const Caller& caller = *scene.next;
    const bool first = &caller == scene.first;
    if (first && !caller.has_time(scene.now)) return State::last_try;
    if (backs_off(scene.now)) return State::backing_off;
    if (!first && !may_ask_beside_first(scene, count)) return State::asking;
    if (!first && caller.in_order && !scene.place.covers_next && !has_checked())
        return State::peeking;
    if (scene.place.waits) return State::follower;
    if (leaves_gap(caller, scene)) return State::in_gap;
    if (!surveys_.has_ended(caller.needs_survey)) return State::surveying;
    if (count.promising() < caller.permits) return first ? State::watching : State::asking;

    // Rule S3: an attempt for one key costs no more than a survey, and most slots are usually free.
    const bool guesses =
        caller.permits == 1 && (count.unknown == 1 || (!caller.has_asked && !scene.place.entered));
    const bool knows = count.free + count.woken >= caller.permits;
    const bool tests_nodes = first && surveys_.had_no_quorum();
    return knows || guesses || tests_nodes ? State::called : State::surveying;
}

/// Rules W3, C3 and U6: only for another slot or to read, and only if the place serves it too.
bool Waiting::may_ask_beside_first(const Scene& scene, const Count& count) const noexcept {
    const Caller& caller = *scene.next;
    const Place& place = scene.place;
    const bool joins_readers = caller.shared && keys_[0].state == KeyStates::State::shared;
    if (keys_.size() == 1 && !joins_readers) return false;
    if (place.entered && may_need_another(*scene.first, count)) return false;
    return !caller.in_order || place.covers_next || !(place.entered || place.waits);
}

Waiting::Action Waiting::serve(const Scene& scene, const Count& count) {
    QL_CHECK(state_ != State::stepping_aside);
    switch (state_) {
        case State::idle:
        case State::asking:
        case State::stepping_aside:
            break;
        case State::peeking:
            return {Step::peek};
        case State::follower:
            return serve_follower(*scene.next, scene, count);
        case State::surveying:
            return serve_surveying(*scene.next, scene, count);
        case State::watching:
            return serve_watching(*scene.next, scene, count);
        case State::in_gap:
            return {.until = gap_until_};
        case State::called:
            return serve_called(*scene.next, scene, count);
        case State::backing_off:
            return serve_backing_off(*scene.next, scene, count);
        case State::last_try:
            return serve_last(*scene.next, scene, count);
    }
    return {};
}

/// Rule S4: it looks once for each place and each bell, and takes only what those ahead leave over.
Waiting::Action Waiting::serve_follower(Caller& caller, const Scene& scene, const Count& count) {
    if (keys_.size() == 1 || !followers_survey_) return {};
    const bool outdated = !surveys_.has_ended(std::max(*followers_survey_, caller.needs_survey));
    if (!outdated && count.free - caller.permits < scene.place.ahead) {
        followers_survey_.reset();
        return {};
    }
    if (const auto pause = lack_of_room(caller, scene)) return *pause;
    return outdated ? look(Step::survey, caller) : ask(caller, Right::any, scene);
}

Waiting::Action Waiting::serve_surveying(Caller& caller, const Scene& scene, const Count& count) {
    if (const auto before = prepare(caller, scene, count)) return *before;
    // The open attempt of the first waiter will show whether the nodes work.
    if (surveys_.had_no_quorum() && surveys_.has_ended(caller.needs_survey)) return {};
    return look(Step::survey, caller);
}

/// Rules U2, U7, W1 and A9.
Waiting::Action Waiting::serve_watching(Caller& caller, const Scene& scene, const Count& count) {
    const bool was_cut_off = cut_off_;
    cut_off_ = count.promising() + count.out_of_reach >= caller.permits;
    if (cut_off_ && caller.gives_way) return {Step::give_way, &caller};
    if (cut_off_ && !was_cut_off) return move(Step::leave, count);
    const bool may_move = !has_holder() || !scene.place.entered;
    if (in_line(caller) && scene.place.would_enter && may_move) return move(Step::enter, count);
    caller.refusals = 0;
    if (count.unwatched > 0 && surveys_.may_watch() && scene.notifies) {
        if (const auto pause = lack_of_room(caller, scene)) return *pause;
        return look(Step::watch, caller);
    }
    if (count.unwatched > 0 && poll_at_ == Instant::max())
        poll_at_ = scene.now + retry_.next(scene.random, {}) * survey_weight(keys_.size());
    return {.until = std::min(count.due, poll_at_)};
}

Waiting::Action Waiting::serve_called(Caller& caller, const Scene& scene, const Count& count) {
    if (const auto before = prepare(caller, scene, count)) return *before;
    draw_gap(caller, scene, count);
    if (!leaves_gap(caller, scene)) return ask(caller, Right::turn, scene);
    state_ = State::in_gap;
    return {.until = gap_until_};
}

/// A waiter for several slots pauses in the line, so that the others leave them alone.
Waiting::Action Waiting::serve_backing_off(const Caller& caller, const Scene& scene,
                                           const Count& count) {
    const bool enters =
        &caller == scene.first && in_line(caller) && caller.permits > 1 && caller.refusals > 0;
    if (!enters || !scene.place.would_enter) return {.until = backs_off_until_};
    // Rule U7: a pause that earlier failures have made long would hold up those behind.
    const Nanos shortest = Retry(fresh_retry_).next(scene.random, {});
    backs_off_until_ = std::min(backs_off_until_, scene.now + shortest);
    return move(Step::enter, count);
}

/// Rule A9: the last try ignores the line, as a call without a wait does.
Waiting::Action Waiting::serve_last(Caller& caller, const Scene& scene, const Count& count) {
    const bool begun = std::exchange(caller.last, true);
    if (scene.now >= caller.deadline || caller.is_over) return {Step::give_up, &caller};
    caller.is_over = keys_.size() == 1;
    if (caller.is_over) return ask(caller, Right::any, scene);
    if (!begun) caller.needs_survey = surveys_.next_number();
    return serve_try(caller, scene, count);
}

/// Rules S3 and S4. It leaves alone the slots that a first waiter needs, if that needs several.
Waiting::Action Waiting::serve_try(Caller& caller, const Scene& scene, const Count& count) {
    if (const auto pause = lack_of_room(caller, scene)) return *pause;
    int kept = &caller == scene.first && !scene.place.waits ? 0 : surveys_.first_permits();
    if (scene.first != nullptr && scene.first != &caller)
        kept = std::max(kept, scene.first->permits);
    const bool meets_waiters = scene.place.crowded || (kept > 1 && scene.first != nullptr);
    if (!caller.has_asked && caller.permits == 1 && !meets_waiters && !scene.place.entered &&
        count.asked < keys_.size()) {
        return ask(caller, Right::no_line, scene);
    }
    if (!surveys_.has_ended(caller.needs_survey)) return look(Step::survey, caller);
    const bool hopeful = caller.refusals <= keys_.size() + kMaxResurveys;
    if (hopeful && count.promising() - caller.permits >= (kept > 1 ? kept : 0))
        return ask(caller, Right::any, scene);
    // Without a survey, the open attempts will show whether the nodes work.
    return surveys_.had_no_quorum() && attempts_ > 0 ? Action{} : Action{Step::give_up, &caller};
}

// ---- requests ----

/// What comes before a called waiter's survey or attempt. Rules W6 and U5.
std::optional<Waiting::Action> Waiting::prepare(const Caller& caller, const Scene& scene,
                                                const Count& count) {
    if (const auto pause = lack_of_room(caller, scene)) return pause;
    if ((&caller == scene.first || scene.place.entered) && in_line(caller) && !has_checked())
        return move(Step::check_place, count);
    return std::nullopt;
}

/// Rule W6. A queue counts once in the window. Its further requests need room in the backlogs.
std::optional<Waiting::Action> Waiting::lack_of_room(const Caller& caller,
                                                     const Scene& scene) const {
    if (busy()) return scene.congested ? std::optional(Action{}) : std::nullopt;
    if (scene.has_room || handed_ >= 0 || !caller.waits || caller.last) return std::nullopt;
    return Action{Step::await_room};
}

Waiting::Action Waiting::look(Step step, Caller& caller) {
    using Open = SurveyTracker::Open;
    if (surveys_.open() != Open::none) return {};
    const Open survey = caller.waits && !caller.last ? Open::for_waiter : Open::for_try;
    surveys_.on_begun(step == Step::watch ? Open::watch : survey);
    keys_.on_surveying(step == Step::watch);
    const bool timed = step == Step::watch && std::exchange(has_watched_, true);
    return {.step = step, .caller = &caller, .timed = timed};
}

Waiting::Action Waiting::ask(Caller& caller, Right right, const Scene& scene) {
    QL_CHECK(!caller.asks() && caller.permits <= keys_.size());
    if (caller.waits) state_ = State::asking;
    Action action{Step::ask, &caller};
    action.by_handoff = handed_ >= 0 && caller.permits == 1 && caller.waits;
    const int floor = caller.waits ? scene.place.floor : 0;
    const int key = action.by_handoff ? handed_ : keys_.choose(floor, scene.random);
    caller.chance = keys_[key].state;
    if (caller.waits) gap_until_ = Instant::min();
    if (was_woken(caller) && caller.permits == 1 && caller.waits && !caller.last &&
        asks_one_first(scene)) {
        action.first_of = NodeSet::first(nodes_).minus(keys_[key].busy);
    }
    caller.unplaced = scene.place.would_enter;
    if (attempts_ == 0) enters_at_ = Instant::max();
    if (!action.first_of.empty()) on_stalled(scene.now);
    if (++last_attempt_ == 0) ++last_attempt_;
    caller.attempt = last_attempt_;
    caller.right = right;
    caller.has_asked = true;
    ++attempts_;
    if (caller.shared && keys_[key].state == KeyStates::State::shared) return action;
    keys_.on_asked(key, caller.attempt);
    keys_.add(caller.permits - 1, floor, caller.attempt);  // Rule S2
    return action;
}

/// Rule W5, when the lock passes from one client of the line to the next.
void Waiting::draw_gap(const Caller& caller, const Scene& scene, const Count& count) noexcept {
    const bool changes_hands = count.woken > 0 && count.free < caller.permits;
    if (!scene.place.ordered || !changes_hands || gap_until_ != Instant::min()) return;
    const Nanos turn = (scene.now - caller.since) / (scene.place.most_ahead + 1);
    if (Gaps::draw(turn, scene.round, scene.random))
        gap_until_ = scene.now + Gaps::length(scene.round);
}

/// A wait must not end because of a gap.
bool Waiting::leaves_gap(const Caller& caller, const Scene& scene) const noexcept {
    return scene.now < gap_until_ && caller.has_time(gap_until_ + Gaps::length(scene.round));
}

/// Rule W4
bool Waiting::asks_one_first(const Scene& scene) const noexcept {
    return nodes_ > 1 && (races_ || !scene.place.ordered);
}

/// Rule U5. During an overload, the replies that refute its place may be outdated.
bool Waiting::may_keep(const Caller& caller, const Place& place, bool congested,
                       Instant now) const noexcept {
    if (caller.right == Right::any) return true;
    if (caller.right == Right::no_line) return !place.crowded;
    // Rule S5: the reply that shows its floor may have come during the attempt.
    for (int key = 0; key < place.floor; ++key) {
        if (keys_[key].attempt == caller.attempt) return false;
    }
    const bool passes_others = place.waits || (place.refuted && !congested);
    return !passes_others || !caller.has_time(now);
}

// ---- events ----

void Waiting::on_joined(Caller& caller) const noexcept {
    caller.needs_survey = caller.waits ? 0 : surveys_.next_number();
}

void Waiting::on_first_node(const Caller& caller, int node) noexcept {
    for (int key = 0; key < keys_.size(); ++key) {
        if (keys_[key].attempt == caller.attempt) keys_.on_asked(key, caller.attempt, node);
    }
}

void Waiting::on_stalled(Instant now) noexcept { enters_at_ = std::min(enters_at_, now + kStall); }

void Waiting::on_won(Caller& caller, Instant now) noexcept {
    QL_CHECK(caller.asks() && attempts_ > 0);
    keys_.on_won(std::exchange(caller.attempt, 0), caller.shared, now);
    --attempts_;
    if (!caller.waits) return;
    if (keys_.size() == 1 && !caller.shared) holder_leaves_ = now + kHolderInLine;
    retry_ = fresh_retry_;
    races_ = has_watched_ = false;
    surveys_.forget_failure();
    announcement_.on_needless();
}

void Waiting::on_refused(Caller& caller, Refusal why, Instant now, std::uint64_t random) noexcept {
    QL_CHECK(caller.asks() && attempts_ > 0);
    if (why.by_readers && !caller.shared) {  // Rule C3
        announcement_.on_met_readers(caller.has_time(now), now);
        why.remaining = std::min(why.remaining.value_or(Nanos::max()), Announcement::kLasts / 2);
    }
    const bool at_first = keys_.on_refused(caller.attempt, why, now, random);
    on_abandoned(caller);
    // The error of a wait must say what all nodes answered.
    if (keys_.size() == 1 && !at_first && !caller.has_time(now)) caller.is_over = true;
    if (!why.refused) {
        if (at_first || !caller.waits) return;
        caller.is_over = caller.is_over || caller.last;
        if (why.no_quorum) retry_.no_quorum();
        back_off(now, random);
        state_ = State::stepping_aside;
        caller.refusals = 0;
        surveys_.forget_failure();
        announcement_.on_needless();
        return;
    }
    if (++caller.refusals <= kMaxResurveys && keys_.size() > 1 && !was_woken(caller) &&
        !surveys_.had_no_quorum())
        caller.needs_survey = surveys_.next_number();
    if (!caller.waits) return;
    refused_reader_ = caller.shared;
    races_ = !why.granted.empty();  // Rule W4 settles a split.
    // Without a line, the undos of two sets would wake both of their callers again and again.
    if (caller.permits > 1 && !ordered_) back_off(now, random);
}

/// Rule A9. Undos cause notifications too, so these don't cut the pause short.
void Waiting::back_off(Instant now, std::uint64_t random) noexcept {
    if (!backs_off(now)) backs_off_until_ = now + retry_.next(random, {});
}

void Waiting::on_abandoned(Caller& caller) noexcept {
    if (!caller.asks()) return;
    keys_.on_abandoned(std::exchange(caller.attempt, 0));
    --attempts_;
}

void Waiting::on_first_changed(const Caller& first) noexcept {
    cut_off_ = false;
    // A reader may get what a writer was waiting for, and a writer must announce itself.
    if (first.shared != refused_reader_ && keys_[0].state == KeyStates::State::taken)
        keys_.forget();
}

void Waiting::on_surveyed(const SurveyResult& sight, Instant now, std::uint64_t random) noexcept {
    const bool saw = sight.answered.size() >= quorum(nodes_);
    const SurveyTracker::Open kind = surveys_.open();
    surveys_.on_ended(saw, sight.first_permits);
    if (saw) keys_.on_surveyed(sight, kind != SurveyTracker::Open::for_try, now, random);
    if (!saw && kind != SurveyTracker::Open::watch) keys_.forget(true);
}

void Waiting::on_notified(int key, NodeSet nodes, Instant now, std::uint64_t random) noexcept {
    keys_.on_notified(key, nodes, now, random);
    announcement_.on_key_changed();
}

void Waiting::on_unsubscribed(Instant at) noexcept {
    keys_.on_unsubscribed(surveys_.open() == SurveyTracker::Open::watch);
    backs_off_until_ = std::max(backs_off_until_, at);
    announcement_.on_key_changed();
}

void Waiting::on_called() noexcept {
    gaps_ = {};
    backs_off_until_ = {};
    followers_survey_ = surveys_.next_number();
    surveys_.forget_failure();
    if (keys_.size() > 1) return keys_.forget();
    if (!has_holder()) keys_.wake();
}

/// Rule W5: after a release, the next waiter asks in the same write.
void Waiting::on_given_up(int key, NodeSet busy, bool released, bool wanted, Nanos round,
                          Instant now) noexcept {
    holder_leaves_ = Instant::max();
    backs_off_until_ = {};
    if (!wanted) {
        keys_.on_given_up(key, KeyStates::State::unknown, busy, Instant::max());
    } else if (released && !gaps_.on_hand_off(now, round)) {
        if (keys_.on_given_up(key, KeyStates::State::free, busy, Instant::max())) handed_ = key;
    } else {
        keys_.on_given_up(key, KeyStates::State::left, busy, now + Gaps::length(round));
        races_ = true;
    }
}

}  // namespace quorumlock::protocol
