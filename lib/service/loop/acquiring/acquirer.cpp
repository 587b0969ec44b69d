#include "lib/service/loop/acquiring/acquirer.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <utility>
#include <vector>

#include "lib/base/text.h"
#include "lib/service/errors.h"
#include "lib/service/long_quarantine_text.h"
#include "lib/service/loop/acquiring/node_order.h"
#include "lib/service/loop/servers/servers.h"

namespace quorumlock::detail {

namespace {

/// Connections that have carried no vote for this long may have died unnoticed (rule A10).
constexpr Nanos kIdleConnections = std::chrono::seconds(2);
constexpr Nanos kLookForConnections = std::chrono::milliseconds(5);

/// Nodes may fail after refusals have decided the round.
bool can_form_quorum(const protocol::Tally& tally) {
    return tally.nodes - tally.mute().size() >= protocol::quorum(tally.nodes);
}

}  // namespace

Acquirer::Acquirer(Context& context, Operations& operations, Leases& leases, Rounds& rounds,
                   Events& events)
    : context_(context),
      env_(context.env()),
      settings_(context.settings()),
      operations_(operations),
      leases_(leases),
      rounds_(rounds),
      events_(events),
      lines_(context, rounds),
      queues_(context, lines_, *this),
      semaphores_(lines_, rounds, *this) {}

void Acquirer::start(OperationState& operation) {
    if (operation.slots > 0) {
        semaphores_.find_or_make(operation.resource.view(), operation.slots).join(operation);
    } else if (operation.wait > Nanos{0}) {
        queues_.join(operation);
    } else {
        begin_attempt(operation, -1, false);
    }
}

void Acquirer::leave(OperationState& operation) {
    if (Semaphore* const semaphore = operation.search.semaphore) semaphore->leave(operation);
    queues_.leave(operation);
}

void Acquirer::on_change(int node, std::string_view resource) {
    lines_.on_change(node, resource);
    queues_.on_change(node, resource);
}

void Acquirer::on_free(Lease& lease, NodeSet refused, bool released) {
    if (Semaphore* const semaphore = std::exchange(lease.semaphore, nullptr))
        semaphore->on_free(lease, released);
    queues_.on_free(lease, refused, released);
}

void Acquirer::begin_attempt(OperationState& operation, int first, bool by_handoff) {
    auto token = fresh_token(env_);  // rule A2: a fresh one for every attempt
    if (!token) {
        fail(operation, Error(Errc::no_quorum,
                              "no token could be made: the system's random generator failed"));
        return;
    }
    if (operation.shared) token = token->for_reader();  // rule C1
    Lease& lease = leases_.take(operation, *token, operation.ttl);
    operation.by_handoff = by_handoff;
    operation.last_try = env_.event_now();
    // The first try costs one command per node. Later tries also ask for the remaining time of the
    // holder's lease.
    const bool again = ++operation.attempts > 1;
    operation.after_idle = !again && env_.event_now() - rounds_.last_heard() >= kIdleConnections;
    const Nanos limit = rounds_.time_limit(operation.ttl);
    rounds_.attempt(lease, *this)
        .start({.time_limit = first < 0 ? limit : queues_.limit_first(limit),
                .deadline = operation.wait > Nanos{0} ? operation.deadline : Instant::max(),
                .want_remaining = again,
                .fence = operation.fence,
                // Not after our own release: nobody comes between it and this acquire.
                .wake = operation.wait > Nanos{0} && !by_handoff && operation.slots == 0,
                .first = first,
                // Later attempts of a waiter must not keep their votes from the others.
                .seeks_holder = operation.wait == Nanos{0} || !again});
    leases_.publish_stats();
}

/// Rule U5: the attempt has won, but others have waited longer.
bool Acquirer::yields(Lease& lease) {
    OperationState& operation = *lease.operation;
    Semaphore* const semaphore = operation.search.semaphore;
    if (semaphore != nullptr ? semaphore->may_keep(operation) : queues_.may_keep(operation))
        return false;
    lease.end_hold(Hold::let_go);
    abandon(lease, operation);
    if (semaphore != nullptr) {
        semaphore->on_yielded(operation);
    } else {
        queues_.on_yielded(operation);
    }
    return true;
}

void Acquirer::on_acquired(Lease& lease) {
    if (yields(lease)) return;
    OperationState& operation = *lease.operation;
    detach_lease(lease, operation);
    ++lease.users;  // for the handle
    lease.keeps_others_waiting = !operation.shared;
    if (operation.waiter.queue != nullptr) queues_.on_acquired(operation, lease);
    Semaphore* const semaphore = operation.search.semaphore;
    if (semaphore != nullptr && !semaphore->on_acquired(operation, lease))
        return operation.more_slots->push_back(events_.hold(operation, lease));
    events_.on_granted(operation, lease);
}

/// How long it takes until so many quarantines have ended that there is a quorum. nullopt if they
/// are not the only obstacle.
std::optional<Nanos> Acquirer::quorum_in() const {
    int missing = protocol::quorum(context_.node_count());
    std::vector<Nanos> left;
    if (context_.servers().quarantines().quarantined(env_.event_now()) == 0) return std::nullopt;
    for (const auto& node : context_.nodes()) {
        if (node->ready()) {
            --missing;
        } else if (const Nanos its = node->status().quarantined; its > Nanos{0}) {
            left.push_back(its);
        }
    }
    if (missing <= 0 || missing > std::ssize(left)) return std::nullopt;
    std::sort(left.begin(), left.end());
    return left[static_cast<std::size_t>(missing) - 1];
}

Error Acquirer::error_of(Attempt& attempt, bool waited) {
    protocol::AcquireDecision decision = attempt.decision();
    RoundReport report = attempt.report();
    if (decision == protocol::AcquireDecision::contended) {
        report.held_here = leases_.holds(attempt.lease().resource());
        const protocol::Tally tally = attempt.tally();
        if (!report.held_here && tally.standing() == protocol::Standing::split) {
            return split_error(report, waited);
        }
        if (!can_form_quorum(tally)) decision = protocol::AcquireDecision::no_quorum;
    }
    if (decision == protocol::AcquireDecision::no_quorum) {
        report.quorum_in = quorum_in();
        context_.all_nodes().each([&](int node) {
            if (!context_.servers().quarantines().is_lengthened(node, env_.event_now())) return;
            report.long_quarantine = long_quarantine_text(settings_.options);
        });
        // A node without a handshake replies too, but never shows its age.
        report.first_start_lacks_nodes =
            std::none_of(context_.nodes().begin(), context_.nodes().end(),
                         [](const auto& node) { return node->ready(); }) &&
            context_.servers().quarantines().first_start_lacks_nodes(env_.event_now());
    }
    report.min_validity = settings_.options.min_validity;
    return acquire_error(decision, attempt.cut_by_caller(), report);
}

void Acquirer::on_not_acquired(Attempt& attempt) {
    if (attempt.decision() == protocol::AcquireDecision::contended) {
        queues_.note_round(attempt.lease());
    }
    const OperationState& operation = *attempt.lease().operation;
    if (operation.wait == Nanos{0}) return on_try_failed(attempt);
    if (operation.slots > 0) return on_slot_failed(attempt);
    on_wait_failed(attempt);
}

// ---- a slot of a semaphore ----

void Acquirer::ask_for_slot(OperationState& operation) {
    operation.settlement.reset();
    begin_attempt(operation, -1, false);
}

void Acquirer::on_slot_failed(Attempt& attempt) {
    OperationState& operation = *attempt.lease().operation;
    Error error = error_of(attempt, operation.wait > Nanos{0});
    const bool taken = attempt.decision() == protocol::AcquireDecision::contended &&
                       can_form_quorum(attempt.tally());
    abandon(attempt.lease(), operation);
    operation.search.semaphore->on_failed(operation, std::move(error), taken);
}

// ---- an acquire that does not wait ----

void Acquirer::on_try_failed(Attempt& attempt) {
    Lease& lease = attempt.lease();
    OperationState& operation = *lease.operation;
    std::optional<Nanos> pause;
    if (attempt.decision() == protocol::AcquireDecision::contended) {
        pause = settle(operation, attempt.tally());
    } else if (attempt.decision() == protocol::AcquireDecision::no_quorum &&
               lost_connections(attempt)) {
        operation.reconnected_by = env_.event_now() + settings_.options.connect_timeout;
        operation.first_error = std::make_unique<Error>(error_of(attempt, false));
        // The other nodes may notice a moment later that their connections are gone too.
        pause = std::clamp(rounds_.round_trip(), kLookForConnections,
                           std::max(kLookForConnections, settings_.options.connect_timeout));
    }
    if (!pause && operation.slots > 0) return on_slot_failed(attempt);
    if (!pause) return cancel(operation, error_of(attempt, false));
    abandon(lease, operation);
    if (*pause > Nanos{0}) return env_.arm(operation.timer(), env_.event_now() + *pause);
    begin_attempt(operation, -1, false);  // In the same write as the undo, so it keeps its votes.
}

/// Rules V2 and V3. Returns the pause before the next attempt, or nullopt if there is none.
std::optional<Nanos> Acquirer::settle(OperationState& operation, const protocol::Tally& tally) {
    if (tally.standing() == protocol::Standing::held || !can_form_quorum(tally)) return {};
    if (!operation.shared && leases_.holds(operation.resource.view())) return {};
    const std::uint64_t resource = stable_hash(operation.resource.view());
    const auto weight = [&](int i) { return node_weight(resource, context_.node(i), i); };
    std::uint64_t best = 0;
    tally.votes.yes.each([&](int i) { best = std::max(best, weight(i)); });
    int ahead = 0;
    tally.votes.no.each([&](int i) { ahead += weight(i) > best ? 1 : 0; });
    if (!operation.settlement) operation.settlement = std::make_unique<protocol::Settlement>();
    return operation.settlement->next(
        tally, {ahead, rounds_.round_trip(), rounds_.time_limit(operation.ttl), context_.random()},
        env_.event_now());
}

/// Rule A10. Returns true if new connections would give a quorum, and they were not tried yet.
bool Acquirer::lost_connections(Attempt& attempt) const {
    const OperationState& operation = *attempt.lease().operation;
    if (operation.reconnected_by != Instant{}) return false;
    const RoundReport report = attempt.report();
    int hopeful = (report.votes.yes | report.votes.no | report.votes.open).size();
    (report.votes.failed | report.votes.unknown).each([&](int i) {
        const NodeReply& reply = report.replies[static_cast<std::size_t>(i)];
        const bool forgotten = !reply.answered && operation.after_idle && !context_.node(i).ready();
        if (forgotten || (reply.answered && reply.cause.kind == CauseClass::broken)) ++hopeful;
    });
    return hopeful >= protocol::quorum(context_.node_count());
}

/// Rule A10. If the connections don't come back, the caller gets the error of the first attempt.
void Acquirer::await_connections(OperationState& operation) {
    int ready = 0;
    int reconnecting = 0;
    for (const auto& node : context_.nodes()) {
        const CauseClass why = node->status().cause.kind;
        if (node->ready()) {
            ++ready;
        } else if (why == CauseClass::broken || why == CauseClass::unresponsive ||
                   why == CauseClass::none) {
            ++reconnecting;
        }
    }
    const int needed = protocol::quorum(context_.node_count());
    const Instant now = env_.event_now();
    if (ready < needed && ready + reconnecting >= needed && now < operation.reconnected_by) {
        return env_.arm(operation.timer(),
                        std::min(now + kLookForConnections, operation.reconnected_by));
    }
    const std::unique_ptr<Error> error = std::move(operation.first_error);
    if (ready < needed) return fail(operation, *error);
    begin_attempt(operation, -1, false);
}

void Acquirer::on_timer(OperationState& operation) {
    if (operation.wait > Nanos{0} && operation.slots > 0)
        return operation.search.semaphore->on_wait_ends(operation);
    if (operation.wait > Nanos{0}) return queues_.on_wait_ends(operation);
    if (operation.first_error) return await_connections(operation);
    begin_attempt(operation, -1, false);
}

// ---- an acquire that waits ----

void Acquirer::on_wait_failed(Attempt& attempt) {
    Lease& lease = attempt.lease();
    const protocol::AcquireDecision decision = attempt.decision();
    OperationState& operation = *lease.operation;
    Error error = error_of(attempt, true);
    // The wait goes on, because some libraries have locks that never expire.
    if (met_foreign_key(error) && !std::exchange(warned_of_foreign_key_, true)) {
        const std::string_view name = lease.resource().substr(settings_.options.prefix.size());
        context_.notice(with_name(name, error).message());
    }
    const RoundReport report = attempt.report();
    const protocol::Tally tally = attempt.tally();
    const bool unproven = !tally.votes.open.empty() && !tally.only_unnamed() &&
                          tally.standing() == protocol::Standing::unsure;
    // The first refusals may decide the round. The nodes that have not answered yet will subscribe
    // too, although their answers are ignored.
    NodeSet subscribed;
    report.votes.open.each([&](int i) {
        if (!operation.by_handoff && context_.node(i).can_wake()) subscribed.add(i);
    });
    bool readers_hold_it = false;
    context_.all_nodes().each([&](int i) {
        const NodeReply& reply = report.replies[static_cast<std::size_t>(i)];
        if (!reply.refused()) return;
        if (reply.subscribed) subscribed.add(i);
        if (is_readers_note(reply.note)) readers_hold_it = true;
    });
    const protocol::Waiting::Outcome outcome{
        .refused = decision == protocol::AcquireDecision::contended,
        .no_quorum = decision == protocol::AcquireDecision::no_quorum,
        .subscribed = subscribed,
        .granted = report.votes.yes,
        .remaining = holder_remaining(report)};
    abandon(lease, operation);  // A retry's ACQUIRE comes after the undo on each connection.
    if (operation.waiter.queue == nullptr) {
        if (operation.shared && queues_.has_time(operation)) {  // rule C3
            return queues_.join(operation);
        }
        fail(operation, std::move(error));
        return;
    }
    // Rule A9: after the deadline, the caller gets the error of the last round that asked all
    // nodes.
    std::optional<Error>& last = operation.waiter.queue->last_error;
    const bool says_less =
        error.code() == Errc::timed_out || (unproven && last && last->code() == Errc::timed_out);
    if (!says_less || !last) last = std::move(error);
    queues_.on_failed(operation, outcome, readers_hold_it);
}

void Acquirer::on_first_failed(Lease& lease, int node, const nodes::Answer& answer) {
    OperationState& operation = *lease.operation;
    protocol::Waiting::Outcome outcome{.refused = answer.vote == NodeVote::refused};
    if (answer.reports_change()) outcome.subscribed.add(node);
    abandon(lease, operation);
    queues_.on_failed(operation, outcome, is_readers_note(answer.note));
}

/// Rule A6. The undo is never cancelled with the caller.
void Acquirer::abandon(Lease& lease, OperationState& operation) {
    detach_lease(lease, operation);
    rounds_.undo(lease);
    leases_.recycle_if_unused(lease);
}

void Acquirer::cancel(OperationState& operation, Error error) {
    if (operation.lease != nullptr) abandon(*operation.lease, operation);
    fail(operation, std::move(error));
}

void Acquirer::fail(OperationState& operation, Error error) {
    leave(operation);
    operations_.fail(operation, std::move(error));
}

}  // namespace quorumlock::detail
