#include "lib/service/loop/retry_queue.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>
#include <vector>

#include "lib/protocol/quorum.h"
#include "lib/service/loop/servers/servers.h"

namespace quorumlock::detail {

namespace {

constexpr Nanos kPollWithQuorum = std::chrono::milliseconds(5);
/// A fleet that polled faster would take the processor from its own handshakes. No call is delayed
/// by this, because a change of a node and the end of a call's time cause a look too.
constexpr Nanos kPollWithoutQuorum = std::chrono::milliseconds(50);
/// A new lock usually has all votes by then, so it no longer depends on a server that has failed.
constexpr Nanos kWaitForMissingVote = std::chrono::seconds(1);

bool has_majority_of_replies(const Error& error) {
    const auto has_voted = [](const NodeReport& node) {
        return node.vote == NodeVote::granted || node.vote == NodeVote::refused ||
               node.kind == CauseClass::not_needed;
    };
    return error.code() == Errc::no_quorum &&
           2 * std::ranges::count_if(error.nodes(), has_voted) > std::ssize(error.nodes());
}

bool is_lasting(CauseClass why) {
    return why == CauseClass::rejected || why == CauseClass::unsupported ||
           why == CauseClass::wrong_data || why == CauseClass::closed;
}

bool is_for_a_held_lock(const OperationState& operation) {
    return operation.target() == Target::handle || operation.verb == Verb::release_token;
}

}  // namespace

/// Returns true if fewer than a quorum have voted, for reasons that may pass.
bool RetryQueue::is_outage(const Error& error, bool has_begun) const {
    if (error.code() != Errc::no_quorum && error.code() != Errc::rejected_by_server) return false;
    int mute = 0, lasting = 0;
    for (const NodeReport& node : error.nodes()) {
        if (node.vote == NodeVote::granted || node.vote == NodeVote::refused) continue;
        if (node.kind != CauseClass::not_needed) ++mute;
        // A full server stays full, but a new primary lacks its replicas only for a moment.
        const bool is_full = node.kind == CauseClass::no_space && !has_begun;
        if (is_full || is_lasting(node.kind)) ++lasting;
    }
    const int spare = context_.node_count() - protocol::quorum(context_.node_count());
    // The first servers to return may lack a new lock.
    return mute > (has_begun ? lasting : spare) && lasting <= spare;
}

/// New servers are quarantined until the last one has replied (rule G3). So while that may happen,
/// the end of their quarantine says nothing about when they will vote (rule A12).
bool RetryQueue::may_be_first_start() const {
    const auto needs_fixing = [](const auto& node) {
        return is_lasting(node->status().cause.kind);
    };
    return rounds_.outage().awaits_first_quorum() &&
           context_.servers().quarantines().all_seen_are_new(context_.env().event_now()) &&
           std::ranges::none_of(context_.nodes(), needs_fixing);
}

RetryQueue::Prospect RetryQueue::prospect() const {
    const Prospect if_late = may_be_first_start() ? Prospect::first_start : Prospect::none;
    std::vector<Prospect> all;
    for (const auto& node : context_.nodes()) {
        const nodes::NodeStatus status = node->status();
        const CauseClass why = status.cause.kind;
        const Instant votes_from = context_.env().event_now() + status.quarantined;
        if (node->ready()) {
            all.push_back(Prospect::ready);
        } else if (why == CauseClass::broken || why == CauseClass::unresponsive ||
                   why == CauseClass::none) {
            all.push_back(Prospect::reconnecting);
        } else if (why == CauseClass::quarantined && votes_from > rounds_.outage().grace_end() &&
                   context_.servers().quarantines().trusts_holders()) {
            all.push_back(Prospect::holders_only);
        } else {
            const bool is_late = is_lasting(why) || votes_from > rounds_.outage().grace_end();
            all.push_back(is_late ? if_late : Prospect::may_return);
        }
    }
    std::ranges::sort(all, std::greater());
    return all[all.size() / 2];
}

/// Only an acquire waits for a first start. A quarantined server answers the other calls.
bool RetryQueue::is_hopeless(const OperationState& operation, Prospect nodes) {
    return nodes == Prospect::none ||
           (nodes == Prospect::holders_only && !is_for_a_held_lock(operation)) ||
           (nodes == Prospect::first_start && operation.verb != Verb::acquire);
}

void RetryQueue::retry_or_fail(OperationState& operation, Error error, Instant limit,
                               Lease* lease) {
    const Instant now = context_.env().event_now();
    const bool has_begun =
        rounds_.outage().has_begun() || (operation.failed && operation.failed->met_outage);
    if (is_outage(error, has_begun)) {
        rounds_.outage().on_failure();
        operation.failed_attempts().met_outage = true;
        limit = std::min(limit, rounds_.outage().grace_end());
    } else if (operation.lacked_votes && has_majority_of_replies(error)) {
        limit =
            std::min(limit, operation.failed ? operation.failed->limit : now + kWaitForMissingVote);
    } else {
        return operations_.fail(operation, std::move(error));
    }
    FailedAttempts& failed = operation.failed_attempts();
    failed.limit = limit;
    const Prospect nodes = prospect();
    if (now >= std::max(failed.limit, failed.reconnected_by.value_or(now)) ||
        is_hopeless(operation, nodes))
        return operations_.fail(operation, std::move(error));
    // Within a round trip, the other nodes notice that their connections are gone too.
    const Nanos backoff = failed.error ? (now - operation.started) / 4 : Nanos{0};
    failed.next_at =
        now + std::min(std::max(backoff, rounds_.round_trip()), protocol::kMaxRetryPause);
    failed.error = std::move(error);
    operation.stage = CallStage::awaiting_retry;
    operation.lease = lease;
    if (lease != nullptr) ++lease->users;  // Its handle may be dropped meanwhile.
    calls_.push_back(operation.waiter);
    if (!timer_.armed() || timer_.when() > now + kPollWithQuorum)
        context_.env().arm(timer_, now + kPollWithQuorum);
}

void RetryQueue::remove(OperationState& operation) {
    if (!calls_.has(operation.waiter)) return;
    calls_.remove(operation.waiter);
    if (operation.lease != nullptr) --operation.lease->users;
    if (calls_.empty()) context_.env().disarm(timer_);
}

void RetryQueue::retry_due_calls() {
    const Instant now = context_.env().event_now();
    const Prospect nodes = prospect();
    const bool was_paused = now < rounds_.outage().recheck_end();
    Instant next_look = now + (nodes == Prospect::ready ? kPollWithQuorum : kPollWithoutQuorum);
    for (std::size_t left = calls_.size(); left > 0 && !calls_.empty(); --left) {
        OperationState& operation = calls_.first()->operation;
        FailedAttempts& failed = *operation.failed;
        calls_.remove(operation.waiter);
        const bool is_served = nodes == Prospect::ready || nodes == Prospect::holders_only;
        const bool reconnects = nodes >= Prospect::reconnecting && now < failed.reconnected_by;
        // The time may have run out while the process was paused, and then the error is old.
        const bool rechecks = was_paused && operation.verb == Verb::acquire &&
                              !context_.call_limits().timeout_end(operation.started);
        const bool has_time = now < failed.limit || reconnects || rechecks;
        // Without a prospect, the next attempt gets the error that says why.
        const bool asks = is_hopeless(operation, nodes) || (is_served && now >= failed.next_at);
        if (has_time && !asks) {
            for (const Instant end : {failed.limit, failed.reconnected_by.value_or(now)}) {
                if (end > now) next_look = std::min(next_look, end);
            }
            calls_.push_back(operation.waiter);
            continue;
        }
        if (failed.reconnected_by) failed.reconnected_by = now;
        Lease* const lease = operation.lease;
        // Some servers may have come since the last attempt. One more says which are missing.
        const bool asks_once_more =
            operation.verb == Verb::acquire && rounds_.outage().awaits_first_quorum();
        if (has_time || asks_once_more) {
            burst_.admit(operation);
        } else {
            operation.lease = nullptr;
            operations_.fail(operation, *std::move(failed.error));
        }
        if (lease == nullptr) continue;
        --lease->users;  // The reference that retry_or_fail() took.
        leases_.recycle_if_unused(*lease);
    }
    // A call that has failed again meanwhile has armed the timer already.
    if (!calls_.empty() && !timer_.armed())
        context_.env().arm(timer_, std::max(next_look, now + kPollWithQuorum));
}

}  // namespace quorumlock::detail
