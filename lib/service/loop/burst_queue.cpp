#include "lib/service/loop/burst_queue.h"

#include <chrono>

#include "lib/protocol/quorum.h"

namespace quorumlock::detail {

namespace {

/// After this time an operation is dispatched, although the nodes may refuse it.
constexpr Nanos kLongestQueued = std::chrono::seconds(30);
/// No event reports the answers to undos, so the queue also polls for room.
constexpr Nanos kPollForRoom = std::chrono::milliseconds(1);

}  // namespace

/// Returns true if only backlogs prevent a quorum. During an outage nothing is held back, so the
/// callers get their errors at once.
bool BurstQueue::nodes_are_behind() const {
    const int needed = protocol::quorum(context_.node_count());
    int ready = 0;
    int with_room = 0;
    for (const auto& node : context_.nodes()) {
        if (!node->ready()) continue;
        ++ready;
        if (!node->has_long_backlog() && ++with_room == needed) return false;
    }
    return ready >= needed;
}

void BurstQueue::admit(OperationState& operation) {
    // Acquires that wait have a window of their own (rule W6).
    const bool exempt = operation.wait > Nanos{0} || operation.verb == Verb::nodes;
    if (exempt || (empty() && !nodes_are_behind())) return events_.dispatch(operation);
    operation.stage = CallStage::awaiting_room;
    (operation.verb == Verb::acquire ? acquires_ : others_).push_back(operation.waiter);
    if (operation.lease != nullptr) {
        ++operation.lease->users;  // Its handle may be dropped meanwhile.
        if (operation.verb == Verb::release_lock) operation.lease->release_queued = true;
    }
    if (!timer_.armed()) context_.env().arm(timer_, context_.env().event_now() + kPollForRoom);
}

void BurstQueue::remove(OperationState& operation) {
    if (!acquires_.has(operation.waiter) && !others_.has(operation.waiter)) return;
    acquires_.remove(operation.waiter);
    others_.remove(operation.waiter);
    if (operation.lease != nullptr) {
        --operation.lease->users;
        if (operation.verb == Verb::release_lock) operation.lease->release_queued = false;
    }
    if (empty()) context_.env().disarm(timer_);
}

void BurstQueue::drain_soon() {
    if (!empty()) context_.env().arm(timer_, context_.env().event_now());
}

void BurstQueue::drain() {
    const Instant now = context_.env().event_now();
    for (List<Waiter>* const queue : {&others_, &acquires_}) {
        while (!queue->empty()) {
            OperationState& operation = queue->first()->operation;
            if (now - operation.started < kLongestQueued && nodes_are_behind()) break;
            Lease* const lease = operation.lease;
            if (lease != nullptr) ++lease->users;
            remove(operation);
            events_.dispatch(operation);
            if (lease == nullptr) continue;
            --lease->users;
            leases_.recycle_if_unused(*lease);
        }
    }
    if (!empty()) context_.env().arm(timer_, now + kPollForRoom);
}

}  // namespace quorumlock::detail
