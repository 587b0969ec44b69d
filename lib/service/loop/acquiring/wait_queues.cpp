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

/// The last try of a waiting acquire starts this long before its deadline, so that its answers
/// can still be in time.
constexpr Nanos kLastTry = std::chrono::milliseconds(10);
/// The most grants in a row for a process that has no queue, but acquires the lock again at once:
/// within this many round times (rule W5).
constexpr int kLongestTurnAlone = 8;
constexpr int kRoundsOfAMoment = 4;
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

}  // namespace

WaitQueues::WaitQueues(Context& context, Events& events)
    : context_(context), events_(events), env_(context.env()) {}

void WaitQueues::join(OperationState& operation) {
    WaitQueue* queue = find(operation.resource.view(), operation.shared);
    if (queue == nullptr) {
        queue = &make(operation.resource.view(), operation.shared);
        queue->plan.begin(context_.node_count(), context_.settings().options.retry_delay,
                          context_.settings().options.retry_delay_max);
    }
    has_waited_ = true;
    operation.waiter.queue = queue;
    queue->waiters.push_back(operation.waiter);
    if (queue->waiters.first() == &operation.waiter) {
        arm_last_try(operation);
        if (!operation.shared && had_its_turn(operation.resource.view())) {
            queue->plan.on_held_here(0);
            queue->plan.set_round_time(round_takes_);
            queue->plan.on_free({}, env_.event_now(), context_.random());
            schedule(*queue);
        } else {
            ask_in_turn(*queue);
        }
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
    if (queue->waiters.empty()) {
        announce(*queue, Nanos{0});
        free_slot(*queue);
        env_.disarm(queue->timer());
        drop(*queue);
        return;
    }
    if (!was_head) return;
    arm_last_try(queue->head());
    if (queue->plan.asking()) queue->plan.on_abandoned(env_.event_now());
    schedule(*queue);
}

void WaitQueues::schedule(WaitQueue& queue) {
    const Instant when = queue.plan.when();
    if (when == Instant::max()) {
        env_.disarm(queue.timer());
    } else {
        env_.arm(queue.timer(), std::max(when, env_.event_now()));
    }
}

void WaitQueues::ask_when_due(WaitQueue& queue) {
    if (queue.plan.when() <= env_.event_now()) {
        ask_in_turn(queue);
    } else {
        schedule(queue);
    }
}

/// Rule W6.
void WaitQueues::ask_in_turn(WaitQueue& queue) {
    if (slot_queue_.has(queue.slot)) return;
    if (slot_queue_.empty() && (queue.has_slot || !window_.full())) {
        return ask(queue, first_node(queue), 0);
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
        if (queue.plan.when() <= env_.event_now()) {
            ask(queue, first_node(queue), 0);
        } else {
            schedule(queue);
        }
    }
}

void WaitQueues::ask(WaitQueue& queue, int first, int turn_left) {
    slot_queue_.remove(queue.slot);
    if (!std::exchange(queue.has_slot, true)) window_.enter();
    queue.plan.on_asked(first);
    env_.disarm(queue.timer());
    events_.begin_attempt(queue.head(), first, turn_left);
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
        WaitQueue* const queue = find(resource, true);
        if (queue == nullptr) return;
        OperationState& next = queue->head();
        env_.disarm(next.timer());
        leave(next);
        events_.begin_attempt(next, -1, 0);
    }
}

void WaitQueues::on_failed(OperationState& operation, protocol::Waiting::Outcome outcome,
                           bool readers_hold_it) {
    WaitQueue& queue = *operation.waiter.queue;
    const Instant now = env_.event_now();
    if (readers_hold_it && !queue.shared) {
        announce(queue, kAnnounced);
        if (announcements_.refused() && queue.last_error) explain_starving(*queue.last_error);
        outcome.remaining = std::min(outcome.remaining.value_or(kAnnounced), kAnnounced / 2);
    }
    if (!std::exchange(wakes_prepared_, true)) {  // Rule W1: only once somebody waits
        context_.all_nodes().each([&](int i) { context_.node(i).prepare_wake(); });
    }
    queue.plan.set_round_time(round_takes_);
    queue.plan.on_failed(outcome, now, context_.random());
    end_asking(queue, outcome.refused);
    if (refusal_ends_wait(operation)) return give_up(operation);
    if (operation.deadline - now > kLastTry) {
        schedule(queue);
    } else if (queue.plan.asked_first() && now < operation.deadline) {
        ask(queue, -1, 0);  // The error must say what all nodes answered.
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
    Error error = queue.last_error ? *queue.last_error
                                   : Error(Errc::timed_out,
                                           "the wait ended before its turn came: other acquires of "
                                           "this service were first in the queue");
    events_.fail(operation, std::move(error));
}

void WaitQueues::on_wait_ends(OperationState& operation) {
    WaitQueue& queue = *operation.waiter.queue;
    // The current attempt ends at the deadline by itself.
    if (&queue.head() == &operation && queue.plan.asking()) return;
    if (&queue.head() != &operation || env_.event_now() >= operation.deadline) {
        give_up(operation);
    } else {
        ask(queue, -1, 0);
    }
}

void WaitQueues::on_change(int node, std::string_view resource) {
    const Instant now = env_.event_now();
    const auto push = [&](WaitQueue& queue, NodeSet changed, Instant at) {
        queue.plan.set_round_time(round_takes_);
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
    } else {
        for (const bool shared : {false, true}) {
            if (WaitQueue* queue = find(resource, shared)) push(*queue, NodeSet::only(node), now);
        }
    }
}

// ---- locks that this service holds ----

/// The time rises slowly. Otherwise, after one slow round, this process would come after all others
/// for a while.
void WaitQueues::note_round(const Lease& lease) {
    const Nanos took = env_.event_now() - lease.round->started();
    const bool faster = round_takes_ == Nanos{0} || took < round_takes_;
    round_takes_ = faster ? took : round_takes_ + (took - round_takes_) / 8;
}

void WaitQueues::on_acquired(OperationState& operation, Lease& lease) {
    WaitQueue& queue = *operation.waiter.queue;
    note_round(lease);
    refusals_.on_accepted();
    const bool shared = queue.shared;
    if (shared) {
        queue.plan.on_abandoned(env_.event_now());  // The next reader asks at once.
    } else {
        queue.plan.on_held_here(lease.fence());
        announce(queue, Nanos{0});
    }
    end_asking(queue, true);
    leave(operation);
    if (shared) let_readers_follow(lease.resource());
}

/// Rule W5.
int WaitQueues::begin_turn(const Lease& lease) {
    WaitQueue* const queue = find(lease.resource());
    if (queue == nullptr) return 2;
    return queue->plan.begin_turn(queue->waiters.size(), lease.fence(), env_.event_now());
}

/// Rule W5. Without a queue, the process would ask at once, before any other process gets its
/// notification.
bool WaitQueues::had_its_turn(std::string_view resource) {
    const std::uint64_t hash = stable_hash(resource);
    Released& last = released(hash);
    if (last.resource != hash) return false;
    if (env_.event_now() > last.until) last.in_a_row = 0;
    if (last.in_a_row < kLongestTurnAlone) return false;
    last.in_a_row = 0;
    return true;
}

void WaitQueues::note_release(std::string_view resource) {
    const std::uint64_t hash = stable_hash(resource);
    Released& last = released(hash);
    if (last.resource != hash) last = {.resource = hash};
    ++last.in_a_row;
    last.until = env_.event_now() + kRoundsOfAMoment * round_takes_;
}

/// After a release, while the turn lasts, the next waiter asks in the same write (rule W5).
void WaitQueues::on_free(Lease& lease, NodeSet refused, bool released) {
    if (!std::exchange(lease.keeps_others_waiting, false)) return;
    WaitQueue* const queue = find(lease.resource());
    if (queue == nullptr) {
        if (released && has_waited_) note_release(lease.resource());
        return;
    }
    const bool goes_on = lease.turn_left > 1 || queue->plan.turn_lasts(env_.event_now());
    if (released && goes_on && !queue->plan.asking() && context_.running()) {
        ask(*queue, -1, std::max(lease.turn_left - 1, 1));
        return;
    }
    queue->plan.set_round_time(round_takes_);
    queue->plan.on_free(refused, env_.event_now(), context_.random());
    schedule(*queue);
}

// ---- the table ----

WaitQueue* WaitQueues::find(std::string_view resource, bool shared) noexcept {
    if (queues_.empty()) return nullptr;
    const auto found = table_.find({resource, shared});
    return found == table_.end() ? nullptr : found->second;
}

WaitQueue& WaitQueues::make(std::string_view resource, bool shared) {
    WaitQueue::Events& self = *this;
    WaitQueue& queue = pool_.take(self);
    queue.resource.assign(resource);
    queue.last_error.reset();
    queue.shared = shared;
    queue.announced_until = queue.announce_again = Instant{};
    const std::pair key(queue.resource.view(), shared);
    if (queue.entry_) {
        queue.entry_.key() = key;
        table_.insert(std::move(queue.entry_));
    } else {
        table_.emplace(key, &queue);
    }
    queues_.push_back(queue);
    return queue;
}

void WaitQueues::drop(WaitQueue& queue) noexcept {
    QL_CHECK(queue.waiters.empty());
    queue.entry_ = table_.extract({queue.resource.view(), queue.shared});
    queues_.remove(queue);
    pool_.give_back(queue);
}

}  // namespace quorumlock::detail
