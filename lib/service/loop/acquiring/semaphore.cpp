#include "lib/service/loop/acquiring/semaphore.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include "lib/base/text.h"
#include "lib/service/errors.h"
#include "lib/service/handles/operation_state.h"
#include "lib/service/loop/rounds/round.h"

namespace quorumlock::detail {

namespace {

constexpr std::size_t kMaxSlotAttempts = 128;
/// A refusal shows that the survey is outdated. After this many, it may just be wrong.
constexpr int kMaxResurveys = 3;
/// A slot that expires, or that an older client releases, rings no bell.
constexpr Nanos kSurveyPause = std::chrono::milliseconds(200);
/// More slots make a survey dearer, and its pauses longer.
constexpr int kSlotsPerPause = 200;
constexpr Nanos kAfterFewBells = std::chrono::milliseconds(10);
/// A client that leaves free slots behind calls at most this many others.
constexpr std::size_t kMaxCalls = 32;

LinePlace::Claim permits_claim(const OperationState& operation) {
    return {operation.started, operation.permits};
}

std::size_t slots_missing(const OperationState& operation) {
    const auto wanted = static_cast<std::size_t>(operation.permits);
    return wanted - (operation.more_slots ? operation.more_slots->size() : 0);
}

/// Rule S4: nobody holds a slot while it waits for another.
void give_slots_back(OperationState& operation) {
    if (operation.more_slots) operation.more_slots->clear();
}

}  // namespace

Semaphore::Semaphore(Lines& lines, const Rounds& rounds, Events& events)
    : lines_(lines),
      context_(lines.context),
      env_(context_.env()),
      rounds_(rounds),
      events_(events),
      place_(lines, *this, LinePlace::Kind::semaphore),
      survey_(context_, *this) {}

void Semaphore::begin(std::string_view name, int slots) {
    name_.assign(name);
    slots_ = slots;
    stem_.assign(context_.settings().options.prefix);
    append_slot_stem(stem_, name.substr(stem_.size()));
    place_.begin(stem_);
    held_.reset();
}

// ---- acquires come and go ----

void Semaphore::join(OperationState& operation) {
    operation.search = {.semaphore = this, .needs_survey = surveys_begun_ + 1};
    if (operation.wait == Nanos{0}) {
        tries_.push_back(operation.waiter);
        return advance();
    }
    const ServiceOptions& options = context_.settings().options;
    if (waiters_.empty()) retry_.begin(options.retry_delay, options.retry_delay_max);
    waiters_.push_back(operation.waiter);
    env_.arm(operation.timer(), std::max(env_.event_now(), operation.deadline - kLastTry));
    advance();
}

void Semaphore::leave(OperationState& operation) {
    end_attempt(operation);
    operation.resource.assign(name_);
    give_slots_back(operation);
    remove(operation);
}

void Semaphore::remove(OperationState& operation) {
    operation.search.semaphore = nullptr;
    tries_.remove(operation.waiter);
    waiters_.remove(operation.waiter);
    if (waiters_.empty() && place_.entered())
        place_.leave(static_cast<int>(std::min(free_.count(), kMaxCalls)));
    advance_soon();
    if (!advancing_) rest_if_idle();
}

void Semaphore::rest_if_idle() {
    if (!tries_.empty() || !waiters_.empty()) return;
    place_.leave();
    survey_.stop();
    env_.disarm(timer_);
    env_.unpost(task_);
    survey_at_ = Instant::max();
    free_.reset();
    backs_off_ = false;
    hand_offs_ = {};
    last_error_.reset();
    if (leases_ == 0) events_.on_idle(*this);
}

/// An open attempt ends at the deadline by itself.
void Semaphore::on_wait_ends(OperationState& operation) {
    if (env_.event_now() >= operation.deadline) {
        if (operation.search.slot < 0) events_.fail(operation, refusal(operation));
        return;
    }
    env_.arm(operation.timer(), operation.deadline);
    operation.search.last_try = true;
    if (waiters_.first() == &operation.waiter) survey_by(env_.event_now());
}

// ---- who asks for which slot ----

void Semaphore::advance_soon() { env_.post(task_); }

void Semaphore::advance() {
    if (advancing_) return advance_soon();
    env_.disarm(timer_);
    advancing_ = true;
    if (!backs_off_) serve_waiters();
    serve_tries();
    advancing_ = false;
    if (tries_.empty() && waiters_.empty()) return rest_if_idle();
    if (survey_.open() || survey_at_ == Instant::max()) return;
    if (survey_at_ <= env_.event_now()) return start_survey();
    env_.arm(timer_, survey_at_);
}

bool Semaphore::has_room() const noexcept {
    const std::size_t most = context_.settings().options.max_backlog / 4;
    return static_cast<std::size_t>(attempts_) < std::min(most, kMaxSlotAttempts);
}

SlotSet Semaphore::unused() const noexcept {
    return (~SlotSet() >> static_cast<std::size_t>(kMaxSlots - slots_)) & ~(held_ | asked_);
}

/// A try begins with a guess, because most slots are usually free.
void Semaphore::serve_tries() {
    for (Waiter* next = tries_.first(); next != nullptr && has_room();) {
        OperationState& operation = std::exchange(next, List<Waiter>::next(*next))->operation;
        if (operation.search.slot >= 0) continue;
        const bool kept_here = !waiters_.empty() && waiters_.first()->operation.permits > 1;
        const SlotSet guesses = unused().any() ? unused() : held_ & ~asked_;
        if (operation.attempts == 0 && operation.permits == 1 && guesses.any() && !kept_here) {
            if (!place_.entered() && !place_.covers(permits_claim(operation))) place_.peek();
            ask(operation, guesses, true);
        } else if (surveys_done_ < operation.search.needs_survey || outdated_) {
            if (!survey_.open()) survey_at_ = env_.event_now();
            return;
        } else if (!kept_here && !survey_.reserved() && free_.count() >= slots_missing(operation)) {
            ask(operation, free_, false);
            if (operation.permits > 1) return;
        } else if (survey_.saw() || attempts_ == 0) {
            events_.fail(operation, refusal(operation));
        } else {
            return;  // The open attempts will show whether the nodes work.
        }
    }
}

void Semaphore::serve_waiters() {
    for (Waiter* next = waiters_.first(); next != nullptr && has_room();) {
        const bool first = next == waiters_.first();
        OperationState& operation = std::exchange(next, List<Waiter>::next(*next))->operation;
        const bool wants_several = operation.permits > 1;
        if (operation.search.slot < 0 && !serve(operation, first)) return;
        if (wants_several) return;
    }
}

/// Returns false if the waiter, and so all behind it, cannot ask now.
bool Semaphore::serve(OperationState& operation, bool first) {
    const LinePlace::Claim claim = permits_claim(operation);
    const bool outside = !place_.entered();
    if (!outside && !place_.covers(claim)) {
        if (!first) return false;
        place_.enter(claim);
    } else if (!outside || place_.admit(claim)) {
        const bool jumps = operation.search.last_try && !survey_.reserved();
        const auto ahead = static_cast<std::size_t>(jumps ? 0 : place_.ahead());
        const bool unseen = surveys_done_ < operation.search.needs_survey || outdated_;
        if (free_.count() >= slots_missing(operation) + ahead) {
            ask(operation, free_, outside);
        } else if (outside && unseen && operation.attempts == 0 && operation.permits == 1 &&
                   unused().any()) {
            ask(operation, unused(), true);
        } else {
            if (unseen && !survey_.open()) survey_at_ = env_.event_now();
            if (!unseen && first) pause(operation);
            return false;
        }
        return true;
    }
    // It has a new place, and the slots that were free may be meant for others.
    if (place_.waits() && free_.count() > 1)
        place_.call(static_cast<int>(std::min(free_.count(), kMaxCalls)));
    survey_.stop();
    forget_free();
    survey_at_ = env_.event_now();
    return false;
}

/// Too few slots are free for the first waiter.
void Semaphore::pause(OperationState& operation) {
    const Instant now = env_.event_now();
    if (survey_.open() || survey_at_ <= now) return;
    give_slots_back(operation);
    operation.search.refusals = 0;
    if (place_.enter(permits_claim(operation))) {
        survey_at_ = now;  // A slot that was released before this rang no bell.
        forget_free();
    } else if (place_.waits()) {
        free_.reset();
    } else if (survey_at_ == Instant::max()) {
        retry_.no_quorum();
        const Nanos least = place_.hears() ? kSurveyPause : retry_.next(context_.random(), {});
        survey_at_ = now + least * std::max(slots_ / kSlotsPerPause, 1);
    }
}

/// At random, so that clients rarely choose the same slot.
void Semaphore::ask(OperationState& operation, const SlotSet& among, bool guesses) {
    std::size_t slot = 0;
    for (std::size_t skip = context_.random() % among.count(); !among[slot] || skip-- > 0;) ++slot;
    free_.reset(slot);
    asked_.set(slot);
    touched_.set(slot);
    ++attempts_;
    operation.search.slot = static_cast<int>(slot);
    operation.search.guesses = guesses;
    operation.resource.assign(stem_, std::to_string(slot));
    events_.ask_for_slot(operation);
}

// ---- after an attempt ----

void Semaphore::end_attempt(OperationState& operation) {
    const int slot = std::exchange(operation.search.slot, -1);
    if (slot < 0) return;
    asked_.reset(static_cast<std::size_t>(slot));
    --attempts_;
    const bool late = operation.wait > Nanos{0} && !operation.timer().armed();
    if (late) env_.arm(operation.timer(), env_.event_now());
    advance_soon();
}

bool Semaphore::may_keep(const OperationState& operation) const noexcept {
    return !operation.search.guesses || !place_.passes_others();
}

/// The first in the line may have seen the slot taken.
void Semaphore::on_yielded(OperationState& operation) {
    end_attempt(operation);
    operation.search.needs_survey = surveys_begun_ + 1;
    place_.call(1);
}

bool Semaphore::on_acquired(OperationState& operation, Lease& lease) {
    held_.set(static_cast<std::size_t>(operation.search.slot));
    ++leases_;
    lease.semaphore = this;
    end_attempt(operation);
    if (slots_missing(operation) > 1) return false;
    const ServiceOptions& options = context_.settings().options;
    retry_.begin(options.retry_delay, options.retry_delay_max);
    remove(operation);
    return true;
}

void Semaphore::on_failed(OperationState& operation, Error error, bool taken) {
    end_attempt(operation);
    const bool waits = operation.wait > Nanos{0} && error.code() != Errc::rejected_by_server;
    if (!taken && !waits) return events_.fail(operation, std::move(error));
    const bool says_less =
        error.code() == Errc::timed_out || (taken && error.code() != Errc::contended);
    if (!says_less || !last_error_) last_error_ = std::move(error);
    if (taken) {
        const bool outdated = operation.search.guesses || survey_.saw();
        if (!outdated || ++operation.search.refusals > kMaxResurveys) return;
        if (survey_.saw()) forget_free();
        operation.search.needs_survey = surveys_begun_ + 1;
        return;
    }
    give_slots_back(operation);
    if (env_.event_now() >= operation.deadline || std::exchange(backs_off_, true)) return;
    place_.step_aside();  // Rule U7
    place_.call(1);
    survey_.stop();
    retry_.no_quorum();
    survey_at_ = env_.event_now() + retry_.next(context_.random(), {});
}

/// Rule W5: the next waiter asks in the same write if it is its turn.
void Semaphore::on_free(const Lease& lease, bool released) {
    const auto slot = parse_number<std::size_t>(lease.resource().substr(stem_.size())).value_or(0);
    held_.reset(slot);
    --leases_;
    const Instant now = env_.event_now();
    if (waiters_.empty() || place_.waits() || !place_.entered()) place_.call(1);
    if (waiters_.empty() || place_.waits()) {
        if (!advancing_) rest_if_idle();
    } else if (released && !asked_[slot] && hand_offs_.next(now)) {
        free_.set(slot);
        advance();
    } else {
        survey_by(now + protocol::HandOffs::kRoundsOfGap * lines_.round_trip());
    }
}

// ---- surveys ----

void Semaphore::forget_free() noexcept {
    free_.reset();
    outdated_ = true;
}

void Semaphore::survey_by(Instant when) {
    survey_at_ = std::min(survey_at_, when);
    advance_soon();
}

/// Each node reports the place first, and rings for any slot that is released after its survey.
void Semaphore::start_survey() {
    survey_at_ = Instant::max();
    ++surveys_begun_;
    forget_free();
    touched_ = asked_;
    place_.refresh();
    const Waiter& oldest = *(tries_.empty() ? waiters_ : tries_).first();
    survey_.start(stem_, place_.key(), slots_, rounds_.time_limit(oldest.operation.ttl));
}

void Semaphore::on_surveyed() {
    surveys_done_ = surveys_begun_;
    backs_off_ = outdated_ = false;
    free_ |= (survey_.saw() ? survey_.free() : unused()) & ~touched_;
    if (survey_.saw() && last_error_ && last_error_->code() != Errc::contended && free_.none())
        last_error_.reset();
    if (waiters_.empty() && attempts_ == 0) place_.leave();  // Forgets that there was a line.
    advance();
}

void Semaphore::on_turn_changed() {
    hand_offs_ = {};
    if (!place_.waits()) survey_at_ = env_.event_now();
    // The slots that it released while it seemed to be first rang no bell.
    if (place_.waits() && place_.entered()) place_.call(1);
    advance();
}

void Semaphore::on_rung(bool by_quorum) {
    survey_by(env_.event_now() + (by_quorum ? Nanos{0} : kAfterFewBells));
}

Error Semaphore::refusal(const OperationState& operation) const {
    if (last_error_ && last_error_->code() != Errc::contended) return *last_error_;
    if (!last_error_ && !survey_.saw() && unused().any() && !place_.waits())
        return {Errc::timed_out, "the wait ended before a quorum had answered"};
    const std::string all = std::to_string(slots_) + " slots";
    std::string text = "all " + all + " are taken";
    if (operation.permits > 1) {
        text = "fewer than " + std::to_string(operation.permits) + " of the " + all + " are free";
    } else if (free_.any() || survey_.reserved()) {
        text += ", or kept for a caller that waits for several";
    }
    const bool here =
        held_.count() + slots_missing(operation) > static_cast<std::size_t>(operation.permits);
    if (here) text += "; this program has one of them";
    if (!last_error_) return {Errc::contended, text, {}, std::nullopt, here};
    const Error& one = *last_error_;
    if (one.held_here()) text += expiry_text(one.holder_remaining());
    if (!here) text += "; one of them: " + one.message();
    return {Errc::contended, text, one.nodes(), one.holder_remaining(), here};
}

}  // namespace quorumlock::detail
