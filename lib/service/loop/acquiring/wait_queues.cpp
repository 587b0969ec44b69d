#include "lib/service/loop/acquiring/wait_queues.h"

#include <algorithm>
#include <utility>

#include "lib/base/check.h"
#include "lib/base/text.h"
#include "lib/service/handles/operation_state.h"
#include "lib/service/loop/acquiring/node_order.h"
#include "lib/service/loop/context.h"
#include "lib/service/loop/rounds/round.h"

namespace quorumlock::detail {

namespace {

/// A holder keeps its place for this long, so that its successor wakes only once after a short
/// hold. After that the successor watches the lock, which may also expire or be broken (rule U3).
constexpr Nanos kHolderInLine = std::chrono::milliseconds(100);
/// How long the first node may take before the others are asked: this time, or this many round
/// times if that is longer (rule W4).
constexpr Nanos kFirstTakes = std::chrono::milliseconds(100);
constexpr int kRoundsOfFirst = 20;
/// The pause between two waves of queues that ask because any key may have changed (rule W1).
constexpr Nanos kBetweenWaves = std::chrono::milliseconds(20);
/// When a reader has got the lock, this many others from its queue ask at once (rule C3).
constexpr int kReadersAtOnce = 32;
/// How long the nodes refuse new readers after a writer's announcement (rule C3).
constexpr Nanos kAnnounced = std::chrono::seconds(2);

void explain_starving(Error& error) {
    constexpr std::string_view kHint =
        "; the ACL does not let a waiting writer announce itself, so new readers keep it out: "
        "allow +eval and the keys quorumlock:writer:*";
    if (error.message().ends_with(kHint)) return;
    error = Error(error.code(), error.message() + std::string(kHint), error.nodes(),
                  error.holder_remaining(), error.held_here());
}

LinePlace::Claim claim_of(const OperationState& operation) {
    return {operation.started, operation.shared ? 0 : 1};
}

bool has_holder(const WaitQueue& queue) { return queue.holder_leaves != Instant::max(); }

Instant asks_at(const WaitQueue& queue) {
    return queue.waiters.empty() || queue.place.waits() ? Instant::max() : queue.plan.when();
}

}  // namespace

WaitQueues::WaitQueues(Context& context, Lines& lines, Events& events)
    : context_(context), lines_(lines), events_(events), env_(context.env()) {}

void WaitQueues::join(OperationState& operation) {
    WaitQueue* queue = find(operation.resource.view());
    if (queue == nullptr) queue = &make(operation.resource.view());
    operation.waiter.queue = queue;
    queue->waiters.push_back(operation.waiter);
    if (queue->waiters.first() == &operation.waiter) {
        arm_last_try(operation);
        ask_when_due(*queue);
    } else {
        env_.arm(operation.timer(), operation.deadline);
    }
}

void WaitQueues::arm_last_try(OperationState& head) {
    env_.arm(head.timer(), std::max(env_.event_now(), head.deadline - kLastTry));
}

void WaitQueues::leave(OperationState& operation) {
    WaitQueue* const queue = std::exchange(operation.waiter.queue, nullptr);
    if (queue == nullptr) return;
    const bool was_head = queue->waiters.first() == &operation.waiter;
    queue->waiters.remove(operation.waiter);
    if (!was_head) return;
    if (queue->plan.asking()) {
        queue->plan.start_over(env_.event_now());
        free_slot(*queue);
    }
    if (!queue->waiters.empty()) {
        arm_last_try(queue->head());
        // A reader may get what the writer was waiting for, and a writer must announce itself.
        if (queue->head().shared != operation.shared && queue->plan.when() != Instant::max())
            queue->plan.start_over(env_.event_now());
    }
    follow_head(*queue);
}

/// Gives the place in the line to the first waiter, unless a holder has it. May drop the queue.
void WaitQueues::follow_head(WaitQueue& queue) {
    if (has_holder(queue)) return schedule(queue);
    if (queue.waiters.empty()) return drop(queue);
    const bool waited = queue.place.waits();
    if (!queue.head().in_order() || !context_.running()) {
        queue.place.leave();
        if (waited && !queue.plan.asking()) queue.plan.start_over(env_.event_now());
    } else if (waited) {
        (void)queue.place.admit(claim_of(queue.head()));
    } else if (queue.place.entered() && !queue.place.covers(claim_of(queue.head()))) {
        queue.place.enter(claim_of(queue.head()));
    }
    schedule(queue);
}

void WaitQueues::on_turn_changed(WaitQueue& queue) {
    if (queue.place.waits()) return follow_head(queue);
    queue.hand_offs = {};
    if (!queue.plan.asking() && !has_holder(queue)) queue.plan.start_over(env_.event_now());
    ask_when_due(queue);
}

void WaitQueues::on_due(WaitQueue& queue) {
    if (env_.event_now() < queue.holder_leaves) return ask_when_due(queue);
    queue.holder_leaves = Instant::max();
    if (!queue.plan.asking()) queue.plan.start_over(env_.event_now());
    follow_head(queue);
}

void WaitQueues::schedule(WaitQueue& queue) {
    const bool pauses = queue.waiters.empty() || queue.place.waits();
    if (pauses || queue.head().shared) announce(queue, Nanos{0});
    if (pauses && !queue.plan.asking()) free_slot(queue);
    const Instant when = std::min(asks_at(queue), queue.holder_leaves);
    if (when == Instant::max()) {
        env_.disarm(queue.timer());
    } else {
        env_.arm(queue.timer(), std::max(when, env_.event_now()));
    }
}

void WaitQueues::ask_when_due(WaitQueue& queue) {
    if (asks_at(queue) <= env_.event_now()) {
        ask_in_turn(queue);
    } else {
        schedule(queue);
    }
}

/// Rule W6.
void WaitQueues::ask_in_turn(WaitQueue& queue) {
    if (slot_queue_.has(queue.slot)) return;
    if (slot_queue_.empty() && (queue.has_slot || !window_.full())) {
        return ask(queue, first_node(queue));
    }
    free_slot(queue);
    env_.disarm(queue.timer());
    slot_queue_.push_back(queue.slot);
}

/// The attempt is over. If the nodes did not decide it, the queue keeps its slot during the pause
/// before the next one.
void WaitQueues::end_asking(WaitQueue& queue, bool decided) {
    window_.on_result(decided);
    if (decided || window_.overfull()) free_slot(queue);
}

void WaitQueues::free_slot(WaitQueue& queue) {
    slot_queue_.remove(queue.slot);
    if (std::exchange(queue.has_slot, false)) window_.leave();
    if (!slot_queue_.empty()) env_.arm(slot_timer_, env_.event_now());
}

void WaitQueues::give_slots() {
    while (!slot_queue_.empty() && !window_.full()) {
        WaitQueue& queue = slot_queue_.first()->queue;
        slot_queue_.remove(queue.slot);
        if (asks_at(queue) <= env_.event_now()) {
            ask(queue, first_node(queue));
        } else {
            schedule(queue);
        }
    }
}

/// The last try ignores the line, as a try does.
void WaitQueues::ask(WaitQueue& queue, int first, bool by_handoff) {
    OperationState& head = queue.head();
    if (head.in_order() && has_time(head) && !queue.place.admit(claim_of(head)))
        return schedule(queue);
    slot_queue_.remove(queue.slot);
    if (!std::exchange(queue.has_slot, true)) window_.enter();
    queue.plan.on_asked(first);
    schedule(queue);
    events_.begin_attempt(head, first, by_handoff);
}

/// Returns the node to ask first, or less than 0 to ask all at once. Rule W4.
int WaitQueues::first_node(const WaitQueue& queue) const {
    if (context_.node_count() == 1) return -1;
    const std::uint64_t resource = stable_hash(queue.resource.view());
    int best = -1;
    std::uint64_t most = 0;
    queue.plan.candidates().each([&](int i) {
        if (!context_.node(i).ready()) return;
        const std::uint64_t its = node_weight(resource, context_.node(i), i);
        if (best < 0 || its > most) {
            best = i;
            most = its;
        }
    });
    return best;
}

/// Rule W4. The limit is short: a round that asks all nodes does not wait for a frozen one either.
Nanos WaitQueues::limit_first(Nanos time_limit) const {
    if (round_takes_ == Nanos{0}) return time_limit;
    return std::min(time_limit, std::max({kFirstTakes, kRoundsOfFirst * round_takes_,
                                          context_.settings().abilities.patience}));
}

// ---- after an attempt ----

/// Announces to all nodes that a writer waits. `time` 0: it no longer does. Rule C3.
void WaitQueues::announce(WaitQueue& queue, Nanos time) {
    const Instant now = env_.event_now();
    if (time == Nanos{0} ? queue.announced_until <= now : queue.announce_again > now) return;
    queue.announced_until = now + time;
    queue.announce_again = now + time / 2;
    const nodes::Ask ask{
        .step = nodes::Step::announce, .resource = queue.resource.view(), .ttl = time};
    context_.all_nodes().each([&](int i) {
        (void)context_.node(i).ask(ask, announcements_, static_cast<std::uint32_t>(i));
    });
}

bool WaitQueues::has_time(const OperationState& operation) const {
    return operation.deadline - env_.event_now() > kLastTry;
}

/// Rule C3. A reader has the lock, so the others need not ask one after the other.
void WaitQueues::let_readers_follow(std::string_view resource) {
    for (int left = kReadersAtOnce; left > 0; --left) {
        WaitQueue* const queue = find(resource);
        if (queue == nullptr || queue->waiters.empty()) return;
        OperationState& next = queue->head();
        const bool its_turn = queue->place.confirmed() && queue->place.covers(claim_of(next));
        if (!next.shared || (next.in_order() && !its_turn)) return;
        env_.disarm(next.timer());
        leave(next);
        events_.begin_attempt(next, -1, false);
    }
}

void WaitQueues::on_failed(OperationState& operation, protocol::Waiting::Outcome outcome,
                           bool readers_hold_it) {
    WaitQueue& queue = *operation.waiter.queue;
    const Instant now = env_.event_now();
    if (readers_hold_it && !operation.shared) {
        if (has_time(operation) && !queue.place.waits()) announce(queue, kAnnounced);
        if (announcements_.refused() && queue.last_error) explain_starving(*queue.last_error);
        outcome.remaining = std::min(outcome.remaining.value_or(kAnnounced), kAnnounced / 2);
    }
    lines_.prepare_wake();
    queue.plan.on_failed(outcome, now, context_.random());
    end_asking(queue, outcome.refused);
    if (refusal_ends_wait(operation)) return give_up(operation);
    if (has_time(operation)) {
        if (outcome.refused) {
            if (operation.in_order()) queue.place.enter(claim_of(operation));
        } else if (!queue.plan.asked_first()) {
            announce(queue, Nanos{0});
            queue.place.step_aside();  // Rule U7
        }
        schedule(queue);
    } else if (queue.plan.asked_first() && now < operation.deadline) {
        ask(queue, -1);  // The error must say what all nodes answered.
    } else {
        give_up(operation);
    }
}

/// Rule A11. A wait with a limit reports the refusal at its deadline.
bool WaitQueues::refusal_ends_wait(const OperationState& operation) {
    const std::optional<Error>& error = operation.waiter.queue->last_error;
    if (!error) return false;
    if (error->code() == Errc::contended) refusals_.on_accepted();
    const bool limited = operation.wait <= RefusalWatch::kLongestLimit;
    if (limited || !refuses_client(*error)) return false;
    for (const NodeReport& node : error->nodes()) {
        if (!needs_a_person(node.kind)) continue;
        context_.notice(
            "the servers refuse this client, so it cannot get the lock that it waits for. " +
            node.node + ": " + node.cause);
        break;
    }
    return refusals_.on_refused(operation.started, env_.event_now());
}

/// Rule A9: the caller gets the error of the last round that asked all nodes.
void WaitQueues::give_up(OperationState& operation) {
    const WaitQueue& queue = *operation.waiter.queue;
    if (queue.last_error) return events_.fail(operation, *queue.last_error);
    events_.fail(operation, queue.place.entered()
                                ? Error(Errc::contended,
                                        "the wait ended before its turn came: others were first")
                                : Error(Errc::timed_out,
                                        "the wait ended before its turn came: other acquires of "
                                        "this service were first in the queue"));
}

void WaitQueues::on_wait_ends(OperationState& operation) {
    WaitQueue& queue = *operation.waiter.queue;
    // The current attempt ends at the deadline by itself.
    if (&queue.head() == &operation && queue.plan.asking()) return;
    if (&queue.head() != &operation || env_.event_now() >= operation.deadline) {
        give_up(operation);
    } else {
        ask(queue, -1);
    }
}

void WaitQueues::on_change(int node, std::string_view resource) {
    const Instant now = env_.event_now();
    const auto push = [&](WaitQueue& queue, NodeSet changed, Instant at) {
        queue.plan.on_notified(changed, at, context_.random());
        queue.announce_again = {};  // Another writer may have withdrawn the announcement of both.
        ask_when_due(queue);
    };
    if (resource.empty()) {
        // Rule W1: wakes all queues, in waves that fill at most half of a node's backlog.
        const std::size_t wave =
            std::max<std::size_t>(context_.settings().options.max_backlog / 2, 1);
        std::size_t number = 0;
        WaitQueue* next = nullptr;
        for (WaitQueue* queue = queues_.first(); queue != nullptr; queue = next) {
            next = List<WaitQueue>::next(*queue);
            const auto waves = static_cast<Nanos::rep>(number++ / wave);
            push(*queue, context_.all_nodes(), now + waves * kBetweenWaves);
        }
    } else if (WaitQueue* const queue = find(resource)) {
        push(*queue, NodeSet::only(node), now);
    }
}

// ---- locks that this service holds ----

/// The time rises slowly, so that one slow round changes little.
void WaitQueues::note_round(const Lease& lease) {
    const Nanos took = env_.event_now() - lease.round->started();
    const bool faster = round_takes_ == Nanos{0} || took < round_takes_;
    round_takes_ = faster ? took : round_takes_ + (took - round_takes_) / 8;
}

bool WaitQueues::may_keep(const OperationState& operation) const {
    const WaitQueue* const queue = operation.waiter.queue;
    return queue == nullptr || !queue->place.passes_others() || !has_time(operation);
}

void WaitQueues::on_yielded(OperationState& operation) {
    WaitQueue& queue = *operation.waiter.queue;
    queue.plan.start_over(env_.event_now());
    end_asking(queue, true);
    follow_head(queue);
}

void WaitQueues::on_acquired(OperationState& operation, Lease& lease) {
    WaitQueue& queue = *operation.waiter.queue;
    note_round(lease);
    refusals_.on_accepted();
    if (operation.shared) {
        queue.plan.start_over(env_.event_now());  // The next waiter asks at once.
    } else {
        queue.plan.on_held_here();
        announce(queue, Nanos{0});
        // Other processes must see the waiters that stay.
        if (operation.in_order() && queue.waiters.size() > 1 && !queue.place.entered())
            queue.place.enter(claim_of(operation));
        if (queue.place.entered()) queue.holder_leaves = env_.event_now() + kHolderInLine;
    }
    end_asking(queue, true);
    leave(operation);
    if (operation.shared) let_readers_follow(lease.resource());
}

/// Rule W5: after a release, the next waiter asks in the same write if it is its turn.
void WaitQueues::on_free(Lease& lease, NodeSet refused, bool released) {
    if (!std::exchange(lease.keeps_others_waiting, false)) return;
    WaitQueue* const queue = find(lease.resource());
    if (queue == nullptr || !context_.running()) return;
    queue->holder_leaves = Instant::max();
    const Instant now = env_.event_now();
    const bool hands_off = released && !queue->waiters.empty() && !queue->plan.asking() &&
                           !queue->place.waits() && queue->hand_offs.next(now);
    if (hands_off) return ask(*queue, -1, true);
    queue->plan.on_free(refused, now + protocol::HandOffs::kRoundsOfGap * round_takes_,
                        context_.random());
    follow_head(*queue);
}

void WaitQueues::close() {
    while (!queues_.empty()) drop(*queues_.first());
}

// ---- the table ----

WaitQueue* WaitQueues::find(std::string_view resource) noexcept {
    if (queues_.empty()) return nullptr;
    const auto found = table_.find(resource);
    return found == table_.end() ? nullptr : found->second;
}

WaitQueue& WaitQueues::make(std::string_view resource) {
    WaitQueue::Events& self = *this;
    WaitQueue& queue = pool_.take(lines_, self);
    queue.resource.assign(resource);
    queue.last_error.reset();
    queue.announced_until = queue.announce_again = Instant{};
    queue.holder_leaves = Instant::max();
    queue.hand_offs = {};
    queue.place.begin(resource);
    const ServiceOptions& options = context_.settings().options;
    queue.plan.begin(context_.node_count(), options.retry_delay, options.retry_delay_max);
    const std::string_view key = queue.resource.view();
    if (queue.entry_) {
        queue.entry_.key() = key;
        table_.insert(std::move(queue.entry_));
    } else {
        table_.emplace(key, &queue);
    }
    queues_.push_back(queue);
    return queue;
}

void WaitQueues::drop(WaitQueue& queue) {
    QL_CHECK(queue.waiters.empty());
    announce(queue, Nanos{0});
    queue.place.leave();
    free_slot(queue);
    env_.disarm(queue.timer());
    queue.entry_ = table_.extract(queue.resource.view());
    queues_.remove(queue);
    pool_.give_back(queue);
}

}  // namespace quorumlock::detail
