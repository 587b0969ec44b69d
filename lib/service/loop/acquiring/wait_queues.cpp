#include "lib/service/loop/acquiring/wait_queues.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/text.h"
#include "lib/service/handles/operation_state.h"
#include "lib/service/loop/acquiring/node_order.h"
#include "lib/service/loop/acquiring/wait_errors.h"
#include "lib/service/loop/context.h"
#include "lib/service/loop/rounds/round.h"
#include "lib/service/slot_name.h"

namespace quorumlock::detail {

namespace {

using WaitStep = protocol::Waiting::Step;

/// The pause between two waves of queues that ask because any key may have changed (rule W1).
constexpr Nanos kBetweenWaves = std::chrono::milliseconds(20);

LinePlace::Claim claim_of(const Waiter* waiter) {
    if (waiter == nullptr) return {};
    return {waiter->operation.started, waiter->shared ? 0 : waiter->permits};
}

Waiter* first_at_rest(const List<Waiter>& list) {
    Waiter* found = list.first();
    while (found != nullptr && found->asks()) found = List<Waiter>::next(*found);
    return found;
}

/// `key`: one of the queue's.
int index_in(const WaitQueue& queue, std::string_view key) {
    if (queue.slots == 0) return 0;
    return parse_number<int>(key.substr(queue.resource.view().size())).value_or(queue.slots);
}

}  // namespace

WaitQueues::WaitQueues(Lines& lines, const Rounds& rounds, Events& events)
    : context_(lines.context),
      lines_(lines),
      rounds_(rounds),
      events_(events),
      env_(context_.env()) {}

// ---- acquires come and go ----

void WaitQueues::join(OperationState& operation) {
    std::string_view resource = operation.resource.view();
    if (operation.slots > 0) {
        append_slot_stem(text_.assign(context_.settings().options.prefix), operation.semaphore);
        resource = text_;
    }
    WaitQueue& queue = find_or_make(resource, operation.slots);
    Waiter& waiter = operation.waiter;
    static_cast<protocol::Caller&>(waiter) = {.since = operation.started,
                                              .deadline = operation.deadline,
                                              .permits = operation.permits,
                                              .waits = operation.wait > Nanos{0},
                                              .shared = operation.shared,
                                              .in_order = operation.in_order(),
                                              .gives_way = operation.gives_way};
    waiter.queue = &queue;
    (waiter.waits ? queue.waiters : queue.tries).push_back(waiter);
    queue.plan.on_joined(waiter);
    if (waiter.waits) {
        operation.stage = CallStage::waiting;
        env_.arm(operation.timer(),
                 std::max(env_.event_now(), operation.deadline - protocol::kLastTry));
        queue.place.set_waiting(static_cast<int>(queue.waiters.size()));
    }
    advance(queue);
}

void WaitQueues::leave(OperationState& operation) {
    WaitQueue* const queue = std::exchange(operation.waiter.queue, nullptr);
    if (queue == nullptr) return;
    const bool was_first = queue->waiters.first() == &operation.waiter;
    queue->plan.on_abandoned(operation.waiter);
    queue->waiters.remove(operation.waiter);
    queue->tries.remove(operation.waiter);
    if (was_first && !queue->waiters.empty()) queue->plan.on_first_changed(*queue->waiters.first());
    queue->place.set_waiting(static_cast<int>(queue->waiters.size()));
    advance(*queue);
}

/// An open attempt ends at the deadline by itself.
void WaitQueues::on_wait_ends(OperationState& operation) {
    if (env_.event_now() < operation.deadline) {
        env_.arm(operation.timer(), operation.deadline);
        advance(*operation.waiter.queue);
    } else if (!operation.waiter.asks()) {
        give_up(operation);
    }
}

void WaitQueues::give_up(OperationState& operation) {
    events_.fail(operation, wait_error(*operation.waiter.queue, operation));
}

// ---- the machine's actions ----

/// `admitted`: the window has room for this queue. May drop the queue.
void WaitQueues::advance(WaitQueue& queue, bool admitted) {
    if (!context_.life.keeps_locks() || queue.advancing || postpone(queue)) return;
    queue.advancing = true;
    Action action = queue.plan.next(scene_of(queue, admitted));
    for (; action.step > WaitStep::await_room; action = queue.plan.next(scene_of(queue, admitted)))
        perform(queue, action);
    queue.advancing = false;

    // Rule W6: after a round without a quorum, a queue stays in the window during its pause.
    if (!queue.plan.busy() && !queue.plan.backs_off(env_.event_now())) leave_window(queue);
    if (action.step == WaitStep::sleep) applicants_.remove(queue.applicant);
    if (action.step == WaitStep::await_room && !applicants_.has(queue.applicant))
        applicants_.push_back(queue.applicant);

    const bool unused = queue.waiters.empty() && queue.tries.empty() && !queue.place.entered();
    if (unused && (queue.slots <= 1 || queue.plan.keys().mine() == 0)) return drop(queue);
    if (unused) queue.forget_errors();
    if (action.until == Instant::max()) return env_.disarm(queue.timer());
    env_.arm(queue.timer(), std::max(action.until, env_.event_now()));
}

protocol::Waiting::Scene WaitQueues::scene_of(WaitQueue& queue, bool admitted) const {
    Waiter* const first = queue.waiters.first();
    Waiter* const next = first_at_rest(queue.waiters);
    return {.now = env_.event_now(),
            .random = context_.random(),
            .first = first,
            .next = next,
            .next_try = first_at_rest(queue.tries),
            .place = queue.place.view(claim_of(first), claim_of(next != nullptr ? next : first)),
            .has_room = admitted || (applicants_.empty() && (queue.in_window || !window_.full())),
            .congested = queue.plan.busy() && lines_.congested(),
            .notifies = queue.slots > 1 && lines_.notifies(),
            .round = round_.usual()};
}

void WaitQueues::perform(WaitQueue& queue, const Action& action) {
    auto* const caller = static_cast<Waiter*>(action.caller);
    if (caller != nullptr && caller->waits && action.step < WaitStep::give_up &&
        !std::exchange(queue.in_window, true)) {
        window_.enter();
    }
    switch (action.step) {
        case WaitStep::sleep:
        case WaitStep::await_room:
            return;
        case WaitStep::peek:
            return queue.place.peek();
        case WaitStep::check_place:
            return queue.place.check(claim_of(queue.waiters.first()), action.spare);
        case WaitStep::enter:
            return queue.place.enter(claim_of(queue.waiters.first()), action.spare);
        case WaitStep::leave:
            return queue.place.leave(action.spare);
        case WaitStep::step_aside:
            return queue.place.step_aside(action.spare);
        case WaitStep::announce:
            return announce(queue, protocol::Announcement::kLasts);
        case WaitStep::withdraw:
            return announce(queue, Nanos{0});
        case WaitStep::survey:
        case WaitStep::watch:
            return survey(queue, caller->operation, action);
        case WaitStep::ask:
            return ask(queue, caller->operation, action);
        case WaitStep::give_up:
            return give_up(caller->operation);
        case WaitStep::give_way:
            return events_.fail(caller->operation,
                                {Errc::cancelled, "gave way to clients that reach other nodes"});
    }
}

void WaitQueues::ask(WaitQueue& queue, OperationState& operation, const Action& action) {
    const protocol::KeyStates& keys = queue.plan.keys();
    const std::string_view stem = queue.resource.view();
    if (operation.set) operation.set->names.clear();
    for (int key = 0; key < queue.slots; ++key) {
        if (keys[key].attempt != operation.waiter.attempt) continue;
        operation.resource.assign(stem, std::to_string(key));
        if (!operation.set) break;
        const std::size_t prefix = context_.settings().options.prefix.size();
        operation.set->names.emplace_back(operation.resource.view().substr(prefix));
    }
    const int first = first_node(context_, operation.resource.view(), action.first_of);
    if (first >= 0) queue.plan.on_first_node(operation.waiter, first);
    if (operation.waiter.right == protocol::Caller::Right::no_line) lines_.peek(queue.place.key());
    operation.settlement.reset();
    events_.begin_attempt(operation, first, action.by_handoff);
}

void WaitQueues::survey(WaitQueue& queue, const OperationState& operation, const Action& action) {
    const bool watch = action.step == WaitStep::watch;
    text_.assign(watch ? "" : queue.place.key());
    for (int key = 0; watch && key < queue.slots; ++key)
        text_ += queue.plan.keys()[key].surveyed ? '1' : '0';
    queue.survey.start({.step = nodes::Step::survey,
                        .resource = queue.resource.view(),
                        .want_remaining = action.timed,
                        .wake = watch,
                        .note = text_,
                        .slots = queue.slots},
                       rounds_.time_limit(operation.ttl), !queue.tries.empty());
}

/// Announces to all nodes that a writer waits. `time` 0: it no longer does. Rule C3.
void WaitQueues::announce(const WaitQueue& queue, Nanos time) {
    const nodes::Ask ask{
        .step = nodes::Step::announce, .resource = queue.resource.view(), .ttl = time};
    context_.all_nodes().each([&](int i) {
        (void)context_.node(i).ask(ask, announcements_, static_cast<std::uint32_t>(i));
    });
}

// ---- the window (rule W6) ----

bool WaitQueues::fills_backlogs() const noexcept { return window_.is_busy() && lines_.congested(); }

/// Rule B1, also for a last try. Returns true if the queue must wait until another has left the
/// window.
bool WaitQueues::postpone(WaitQueue& queue) {
    if (queue.in_window || queue.waiters.empty() || !queue.tries.empty() || !fills_backlogs())
        return false;
    if (!applicants_.has(queue.applicant)) applicants_.push_back(queue.applicant);
    return true;
}

void WaitQueues::end_asking(WaitQueue& queue, bool decided) {
    window_.on_result(decided);
    if (!queue.plan.busy() && (decided || window_.overfull())) leave_window(queue);
}

void WaitQueues::leave_window(WaitQueue& queue) {
    if (std::exchange(queue.in_window, false)) window_.leave();
    if (!applicants_.empty() && !window_.full()) env_.arm(window_timer_, env_.event_now());
}

void WaitQueues::admit_applicants() {
    while (!applicants_.empty() && !window_.full() && !fills_backlogs()) {
        WaitQueue& queue = applicants_.first()->queue;
        applicants_.remove(queue.applicant);
        advance(queue, true);
    }
}

// ---- after an attempt or a survey ----

void WaitQueues::note_round(const Lease& lease) {
    if (lease.round != nullptr) round_.on_round(env_.event_now() - lease.round->started());
}

Nanos WaitQueues::limit_first(Nanos time_limit) const {
    return round_.limit_first(time_limit, context_.settings().abilities.patience);
}

void WaitQueues::on_refused(OperationState& operation, protocol::Refusal why,
                            std::optional<Error> error, bool vague) {
    WaitQueue& queue = *operation.waiter.queue;
    const Instant now = env_.event_now();
    if (why.refused) queue.rejected_since.reset();
    if (error && refuses_client(*error)) warn_if_rejection_lasts(operation, *error);
    if (error && (!vague || !queue.last_error)) queue.last_error = std::move(error);
    if (why.by_readers && !operation.shared && announcements_.refused() && queue.last_error)
        explain_starving(*queue.last_error);
    why.key = index_in(queue, operation.resource.view());
    queue.plan.on_refused(operation.waiter, why, now, context_.random());
    if (!operation.waiter.waits) return advance(queue);
    // Without a quorum, more connections would only add to the servers' trouble (rule N23).
    if (why.refused) lines_.prepare_wake();
    end_asking(queue, why.refused);
    if (refusal_ends_wait(operation) || now >= operation.deadline) return give_up(operation);
    advance(queue);
}

/// A short wait needs no warning, because its error comes soon enough (rule A11).
void WaitQueues::warn_if_rejection_lasts(const OperationState& operation, const Error& error) {
    std::optional<Instant>& since = operation.waiter.queue->rejected_since;
    if (!since) since = env_.event_now();
    const bool lasts = env_.event_now() - *since >= RefusalWatch::kWarnAfter;
    if (!lasts || operation.wait <= RefusalWatch::kGiveUpAfter) return;
    if (const std::string text = refusal_notice(error); !text.empty()) context_.notice(text);
}

/// Rule A11. A wait with a limit returns the refusal at its deadline.
bool WaitQueues::refusal_ends_wait(const OperationState& operation) {
    const std::optional<Error>& error = operation.waiter.queue->last_error;
    if (!error) return false;
    if (error->code() == Errc::contended) refusals_.on_accepted();
    const bool limited = operation.wait <= RefusalWatch::kLongestLimit;
    if (limited || !refuses_client(*error)) return false;
    if (const std::string text = refusal_notice(*error); !text.empty()) context_.notice(text);
    return refusals_.on_refused(operation.started, env_.event_now());
}

void WaitQueues::on_stalled(OperationState& operation) {
    if (operation.waiter.queue == nullptr || !operation.waiter.unplaced) return;
    operation.waiter.queue->plan.on_stalled(env_.event_now());
    env_.arm(operation.waiter.queue->timer(), env_.event_now());
}

bool WaitQueues::may_keep(const OperationState& operation) const {
    const Waiter& waiter = operation.waiter;
    if (waiter.queue == nullptr) return true;
    const protocol::Place place = waiter.queue->place.view(claim_of(&waiter), claim_of(&waiter));
    return waiter.queue->plan.may_keep(waiter, place, lines_.congested(), env_.event_now());
}

void WaitQueues::on_yielded(OperationState& operation) {
    WaitQueue& queue = *operation.waiter.queue;
    queue.plan.on_abandoned(operation.waiter);
    end_asking(queue, true);
    advance(queue);
}

void WaitQueues::on_acquired(OperationState& operation, Lease& lease) {
    WaitQueue& queue = *operation.waiter.queue;
    note_round(lease);
    refusals_.on_accepted();
    queue.rejected_since.reset();
    queue.plan.on_won(operation.waiter, env_.event_now());
    if (operation.waiter.waits) lease.awaited_until = env_.event_now();
    end_asking(queue, true);
    leave(operation);
}

void WaitQueues::on_surveyed(WaitQueue& queue, const protocol::SurveyResult& sight, bool line) {
    queue.plan.on_surveyed(sight, env_.event_now(), context_.random());
    if (line) lines_.note_crowded(queue.place.key());
    const bool saw = sight.answered.size() >= protocol::quorum(context_.node_count());
    const bool outdated = queue.last_error && queue.last_error->code() != Errc::contended;
    if (saw && outdated && !queue.plan.keys().has_free()) queue.forget_errors();
    advance(queue);
}

// ---- changes of keys ----

void WaitQueues::on_change(int node, std::string_view key) {
    const Instant now = env_.event_now();
    each_queue_of(key, [&](WaitQueue& queue, int index) {
        queue.plan.on_notified(index, NodeSet::only(node), now, context_.random());
        advance(queue);
    });
}

void WaitQueues::on_unsubscribed(const nodes::KeyFilter& keys) {
    const Instant now = env_.event_now();
    // Rule W1: wakes their queues, in waves that fill at most half of a node's backlog.
    const std::size_t wave = std::max<std::size_t>(context_.settings().options.max_backlog / 2, 1);
    std::size_t number = 0;
    for (WaitQueue* next = queues_.first(); next != nullptr;) {
        WaitQueue& queue = *std::exchange(next, List<WaitQueue>::next(*next));
        if (queue.waiters.empty()) continue;
        if (!keys(queue.resource.view())) continue;
        queue.plan.on_unsubscribed(now + static_cast<Nanos::rep>(number++ / wave) * kBetweenWaves);
        advance(queue);
    }
}

void WaitQueues::on_free(Lease& lease, NodeSet refused, bool released) {
    if (!lease.keeps_others_waiting) return;
    lease.keeps_others_waiting = false;
    if (!context_.life.keeps_locks()) return;
    // Rule W5: a caller that returns at once would meet no line, and beat everybody outside it.
    const Instant now = env_.event_now();
    if (lease.awaited_until < now &&
        protocol::Gaps::draw(now - lease.awaited_until, round_.usual(), context_.random())) {
        gap_ = {stable_hash(lease.resource()), now + protocol::Gaps::length(round_.usual())};
    }
    each_queue_of(lease.resource(), [&](WaitQueue& queue, int index) {
        const bool wanted = first_at_rest(queue.waiters) != nullptr && !queue.place.waits();
        queue.plan.on_given_up(index, refused, released, wanted, round_.usual(), now);
        advance(queue);
    });
}

// ---- the table ----

/// Calls f(queue, index of the key) for the lock's queue, and those of semaphores with this slot.
template <class F>
void WaitQueues::each_queue_of(std::string_view key, F f) {
    if (queues_.empty()) return;
    if (const auto found = table_.find({key, 0}); found != table_.end()) f(*found->second, 0);
    const std::string_view stem = key.substr(0, key.find_last_not_of("0123456789") + 1);
    for (auto at = table_.lower_bound({stem, 1}); at != table_.end() && at->first.first == stem;) {
        WaitQueue& queue = *(at++)->second;
        if (const int index = index_in(queue, key); index < queue.slots) f(queue, index);
    }
}

bool WaitQueues::is_awaited(std::string_view resource) const {
    const auto found = table_.find({resource, 0});
    return found != table_.end() && !found->second->waiters.empty();
}

WaitQueue& WaitQueues::find_or_make(std::string_view resource, int slots) {
    if (const auto found = table_.find({resource, slots}); found != table_.end())
        return *found->second;
    WaitQueue::Events& self = *this;
    WaitQueue& queue = pool_.take(lines_, self);
    queue.resource.assign(resource);
    queue.slots = slots;
    queue.forget_errors();
    queue.place.begin(resource, slots);
    const ServiceOptions& options = context_.settings().options;
    queue.plan.begin({context_.node_count(), std::max(slots, 1), options.retry_delay,
                      options.retry_delay_max, gap_for(queue)});
    if (queue.entry) {
        queue.entry.key() = {queue.resource.view(), slots};
        table_.insert(std::move(queue.entry));
    } else {
        table_.emplace(std::pair(queue.resource.view(), slots), &queue);
    }
    queues_.push_back(queue);
    return queue;
}

Instant WaitQueues::gap_for(const WaitQueue& queue) {
    if (env_.event_now() >= gap_.until || queue.slots > 1) return Instant::min();
    std::string_view key = queue.resource.view();
    if (queue.slots == 1) key = text_.assign(key).append("0");
    return stable_hash(key) == gap_.key ? gap_.until : Instant::min();
}

void WaitQueues::drop(WaitQueue& queue) {
    QL_CHECK(queue.waiters.empty() && queue.tries.empty());
    if (queue.plan.has_announced(env_.event_now())) announce(queue, Nanos{0});
    queue.place.leave();
    if (queue.slots > 1) queue.survey.stop();
    applicants_.remove(queue.applicant);
    leave_window(queue);
    env_.disarm(queue.timer());
    queue.entry = table_.extract({queue.resource.view(), queue.slots});
    queues_.remove(queue);
    pool_.give_back(queue);
}

void WaitQueues::close() {
    while (!queues_.empty()) drop(*queues_.first());
}

}  // namespace quorumlock::detail
