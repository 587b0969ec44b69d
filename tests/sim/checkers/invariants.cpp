#include "tests/sim/checkers/invariants.h"

#include <algorithm>

namespace quorumlock::detail {

namespace {

bool has_right_timer(OperationState& operation) {
    const bool armed = operation.timer().armed();
    switch (operation.stage) {
        case CallStage::pausing:
        case CallStage::rechecking:
        case CallStage::settling:
        case CallStage::awaiting_holders:
        case CallStage::flushing:
            return armed;
        case CallStage::awaiting_nodes:
            return armed == (operation.wait > Nanos{0});
        case CallStage::waiting:  // An open attempt ends at the deadline by itself.
            return armed || operation.waiter.asks();
        case CallStage::closing:
            return !armed || operation.closing.kind == Closing::Kind::shutdown;
        case CallStage::awaiting_room:
        case CallStage::awaiting_retry:
        case CallStage::asking:
        case CallStage::behind_extension:
            return !armed;
        case CallStage::outside:
            break;
    }
    return false;
}

}  // namespace

const char* Invariants::find_broken(const Core& core) {
    Invariants all(core);
    all.check_operations();
    all.check_leases();
    all.check_life();
    return all.broken_;
}

void Invariants::check_operations() {
    std::size_t for_room = 0, for_retry = 0, in_wait_queues = 0, acquires = 0;
    core_.parts_.operations.each([&](OperationState& operation) {
        check_stage(operation);
        for_room += operation.stage == CallStage::awaiting_room;
        for_retry += operation.stage == CallStage::awaiting_retry;
        behind_extensions_ += operation.stage == CallStage::behind_extension;
        in_wait_queues += operation.waiter.queue != nullptr;
        acquires += operation.verb == Verb::acquire;
    });
    const BurstQueue& burst = core_.burst_;
    require(for_room == burst.acquires_.size() + burst.others_.size(),
            "the burst queue has only the operations that await room");
    require(for_room == 0 || burst.timer_.armed(), "the burst queue will look again");
    require(for_retry == core_.retries_.calls_.size(),
            "the retry queue has only the operations that await a retry");
    require(for_retry == 0 || core_.retries_.timer_.armed(), "the retry queue will look again");
    check_wait_queues(in_wait_queues);
    if (const Observations* const its = core_.context_.observations())
        require(its->counted().waiting == acquires,
                "the gauge of waiters counts the open acquires");
}

void Invariants::check_stage(OperationState& operation) {
    const CallStage stage = operation.stage;
    const Waiter& place = operation.waiter;
    const bool awaits_room = core_.burst_.acquires_.has(place) || core_.burst_.others_.has(place);
    const bool awaits_retry = core_.retries_.calls_.has(place);
    const bool waits = place.queue != nullptr && place.queue->waiters.has(place);
    require(!operation.done(), "an open operation has no result");
    require(has_right_timer(operation), "an operation's timer is armed as its stage needs it");
    require(awaits_room == (stage == CallStage::awaiting_room) &&
                awaits_retry == (stage == CallStage::awaiting_retry) &&
                waits == (stage == CallStage::waiting),
            "an operation is in the queue of its stage");
    require(place.queue == nullptr || waits || place.queue->tries.has(place),
            "an operation is in at most one queue");
    const protocol::ServiceLife& life = core_.context_.life;
    require(stage != CallStage::awaiting_nodes || life.is_connecting(),
            "only a connecting service lets calls wait for its nodes");
    require(life.is_open() || life.lingers() || operation.target() == Target::life,
            "a close without work has ended all calls");
    const Lease* const lease = operation.lease;
    if (lease == nullptr) return;
    require(core_.leases_.live_.has(*lease), "an operation's lease is in use");
    if (awaits_room || awaits_retry) return queued_for_.push_back(lease);
    require(lease->operation == &operation || stage == CallStage::behind_extension,
            "a lease knows the operation that waits for its round");
}

void Invariants::check_wait_queues(std::size_t expected) {
    const WaitQueues& all = core_.acquirer_.queues_;
    std::size_t callers = 0, in_window = 0;
    for (WaitQueue* queue = all.queues_.first(); queue; queue = List<WaitQueue>::next(*queue)) {
        callers += queue->waiters.size() + queue->tries.size();
        in_window += queue->in_window;
    }
    require(callers == expected, "the wait queues have only open operations");
    require(in_window == all.window_.asking(), "the window counts the queues that ask");
    require(all.queues_.size() == all.table_.size() && all.queues_.size() == all.pool_.in_use(),
            "each wait queue is in the table, or back in the pool");
}

void Invariants::check_leases() {
    std::size_t held = 0, for_work = 0, terms = 0, renewals = 0, extensions = 0;
    const Leases& leases = core_.leases_;
    for (Lease* lease = leases.first(); lease != nullptr; lease = List<Lease>::next(*lease)) {
        check_lease(*lease);
        const bool is_in_use = lease->is_tracked && lease->use() != Use::closed;
        held += lease->is_tracked;
        for_work += is_in_use;
        terms += is_in_use && lease->is_term;
        renewals += Round::is_open(*lease, nodes::Step::extend) &&
                    static_cast<const Extension*>(lease->round)->renewal_;
        for (auto* next = lease->next_extension; next != nullptr; next = next->next_extension)
            ++extensions;
    }
    require(leases.live_.size() == leases.pool_.in_use(), "each lease is in use, or in the pool");
    require(extensions == behind_extensions_, "a waiting extension is in the list of its lease");
    require(held == core_.parts_.rounds.outage().held_locks, "the outage counts the held locks");
    require(renewals == core_.rounds_.voters_.open_renewals, "the open renewals are counted");
    const RenewalQueue& queue = core_.held_.renewals_;
    const bool awaits_room = renewals > 0 && core_.rounds_.voters_.awaits_renewal_room != nullptr;
    require(queue.due_.empty() || queue.timer_.armed() || awaits_room,
            "queued renewals will start");
    if (const Observations* const its = core_.context_.observations())
        require(its->counted().held == held, "the gauge of held locks counts them");
    const protocol::ServiceLife& life = core_.context_.life;
    if (life.is_open()) require(!core_.held_.lingers(), "an open service does not linger");
    if (core_.held_.lingers()) {
        require(for_work == core_.held_.lingering_ && terms == core_.held_.lingering_terms_,
                "a lingering service counts the locks of its work");
    }
}

void Invariants::check_lease(Lease& lease) {
    const WatchedLease& watched = WatchedLease::of(lease);
    // A handle that was dropped counts until the loop has run its task.
    const bool has_handle = lease.keep != nullptr || watched.env::Task::queued;
    require(lease.users ==
                has_handle + (lease.operation != nullptr) + std::ranges::count(queued_for_, &lease),
            "a lease's count equals its users");
    require(lease.users > 0, "a lease without users is back in the pool");
    require(lease.operation == nullptr || lease.operation->stage != CallStage::outside,
            "a lease's operation is open");
    require(lease.round == nullptr || &lease.round->lease() == &lease, "a round has one lease");
    if (!lease.is_tracked || lease.hold() != Hold::held) return;
    require(watched.armed() && watched.when() <= lease.validity_end(),
            "the timer of a held lock fires by its expiry");
    require(core_.context_.life.keeps_locks(), "a service that holds a lock looks after it");
}

void Invariants::check_life() {
    const protocol::ServiceLife& life = core_.context_.life;
    const Closer& closer = core_.closer_;
    require(life.state() != protocol::ServiceLife::State::ending_calls,
            "a close ends the calls within one event");
    // A node ends its probation by its own timer (rule G11).
    const bool awaits_probation = life.is_connecting() && core_.has_probation_;
    require(life.is_connecting() == (core_.connect_timer_.armed() || awaits_probation),
            "connecting has a time limit");
    require(life.drains() == closer.drain_.has_value(), "draining has a deadline");
    const bool polls = life.drains() || (life.lingers() && !core_.held_.lingers());
    require(!polls || closer.timer_.armed(), "a close will look again");
    require(!life.is_closed() || core_.operations_.empty(), "a closed service has no open call");
}

}  // namespace quorumlock::detail
