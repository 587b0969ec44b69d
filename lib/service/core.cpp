#include "lib/service/core.h"

#include <algorithm>
#include <utility>

#include "lib/base/bounds.h"
#include "lib/base/check.h"
#include "lib/base/inline.h"
#include "lib/service/errors.h"
#include "lib/service/survey.h"

namespace quorumlock::detail {

namespace {

/// Once a quorum is ready, a new service waits this long for the other nodes. Without this limit, a
/// frozen node would cost every short-lived client its whole connect_timeout.
constexpr Nanos kGrace = std::chrono::milliseconds(100);

QL_RARE Error not_held_error(Hold hold) {
    if (hold == Hold::lost) return {Errc::lost, "the lock is lost: its lease has ended"};
    return {Errc::not_held, "the lock was already released"};
}

bool is_extending(const Lease& lease) { return Round::is_open(lease, nodes::Step::extend); }
bool is_releasing(const Lease& lease) { return Round::is_open(lease, nodes::Step::release); }

/// How often pending undos and quarantined servers are counted again while there are any and
/// nothing else happens.
constexpr Nanos kGaugePause = std::chrono::seconds(1);
/// How often close() checks whether the nodes have answered.
constexpr Nanos kDrainStep = std::chrono::milliseconds(1);

}  // namespace

Core::Core(env::Env& env, env::Runner& runner, Front& front, Settings settings,
           std::vector<std::unique_ptr<nodes::Node>> nodes)
    : env_(env),
      settings_(with_nodes(std::move(settings), nodes)),
      nodes_(std::move(nodes)),
      observations_(
          settings_.options.observer
              ? std::make_unique<Observations>(settings_.options.observer, env, runner, nodes_)
              : nullptr),
      rounds_(env, settings_, nodes_, observations_.get(), *this),
      servers_(std::make_unique<Servers>(settings_, labels())),
      front_(front) {}

Core::~Core() = default;

void Core::open() {
    phase_end_ = env_.event_now() + settings_.options.connect_timeout;
    env_.arm(phase_timer_, phase_end_);
    if (observations_) observations_->on_open(nodes_);
    for (std::size_t i = 0; i < nodes_.size(); ++i) nodes_[i]->open(static_cast<int>(i), *this);
    consider_running();
}

// ---- the first connections ----

void Core::on_node_changed(int index) {
    consider_running();
    for (OperationState* each = operations_.first(); each != nullptr;) {
        OperationState& operation = *std::exchange(each, List<OperationState>::next(*each));
        if (operation.survey) operation.survey->on_node_changed(index);
    }
}

void Core::on_wake(int index, std::string_view resource) { queues_.on_change(index, resource); }

void Core::on_wake_refused(int index, const Cause& why) {
    notice(labels()[static_cast<std::size_t>(index)] +
           " refuses notifications, so waiters poll it: " + why.text);
}

nodes::Admission Core::on_handshake(int index, const nodes::ServerIdentity& identity) {
    nodes::Admission admission =
        servers_->on_handshake(index, identity, env_.event_now(), env_.wall_now());
    const NodeSet trusted = servers_->trusted_clocks();
    all_nodes().each([&](int i) { node(i).trust_clock(trusted.has(i)); });
    if (admission.waived) {
        notice(
            "the only server has just restarted, and grants locks at once. If it lost its data, a "
            "lock may now have two holders. To wait after a restart instead, set restart_guard "
            "(--restart-guard) to strict");
    }
    if (observations_ && phase_ == Phase::running) observe_gauges();
    return admission;
}

void Core::consider_running() {
    if (phase_ == Phase::running && servers_->quarantines().can_decide() && !quorum_seen_) {
        // The servers have started after this service.
        quorum_seen_ = true;
        env_.arm(phase_timer_, env_.event_now() + settings_.options.connect_timeout);
    }
    if (phase_ != Phase::connecting) return;
    const auto settled =
        std::count_if(nodes_.begin(), nodes_.end(), [](auto& n) { return n->settled(); });
    // A first start is only certain when all servers have been asked: one that is late may be
    // older.
    int ready = 0;
    all_nodes().each([&](int i) { ready += node(i).ready() ? 1 : 0; });
    if (settled == node_count()) {
        run();
    } else if (ready >= protocol::quorum(node_count()) && !quorum_seen_) {
        quorum_seen_ = true;
        env_.arm(phase_timer_, std::min(phase_end_, env_.event_now() + kGrace));
    }
}

void Core::on_phase_timer() {
    if (phase_ == Phase::connecting) {
        run();
    } else if (phase_ == Phase::running) {
        decide_first_start();
    } else if (phase_ == Phase::closing) {
        consider_closed();
    }
}

void Core::decide_first_start() {
    NodeSet voters;
    all_nodes().each([&](int i) {
        if (node(i).ready()) voters.add(i);
    });
    const NodeSet young = servers_->quarantines().decide(env_.event_now(), voters);
    if (young.empty()) return;
    young.each([&](int i) { node(i).end_quarantine(); });
    notice(
        "all servers that replied have just started, and grant locks at once. If they restarted "
        "and lost their data, earlier locks may still be in use. To wait for these to end, set "
        "restart_guard (--restart-guard) to strict");
}

void Core::run() {
    phase_ = Phase::running;
    env_.disarm(phase_timer_);
    quorum_seen_ = false;
    servers_->on_opened();
    decide_first_start();
    if (observations_) observe_gauges();
    OperationState* next = nullptr;
    for (OperationState* operation = operations_.first(); operation != nullptr; operation = next) {
        next = List<OperationState>::next(*operation);
        if (!std::exchange(operation->waiting_for_nodes, false)) continue;
        env_.disarm(operation->timer());
        start_when_running(*operation);
    }
}

// ---- operations ----

QL_FLAT void Core::start(OperationState& operation) {
    operations_.push_back(operation);
    operation.started = env_.event_now();
    if (observations_ && observations_->on_start(operation)) observe_gauges();
    if (operation.refused) {  // its times may be out of bounds
        fail(operation, *std::move(operation.refused));
        return;
    }
    operation.deadline = operation.started + operation.wait;
    if (operation.verb == Verb::close) {
        start_close();
    } else if (phase_ == Phase::closing || phase_ == Phase::closed) {
        fail(operation, closed());
    } else if (operation.verb == Verb::extend_lock) {
        start_extend(operation, *operation.lease);
    } else if (operation.verb == Verb::release_lock) {
        start_release(operation, *operation.lease);
    } else if (phase_ == Phase::connecting) {
        operation.waiting_for_nodes = true;
        if (operation.wait > Nanos{0}) env_.arm(operation.timer(), operation.deadline);
    } else {
        start_when_running(operation);
    }
}

void Core::start_when_running(OperationState& operation) {
    if (servers_->duplicate() && operation.verb != Verb::nodes) {  // Rule G2
        fail(operation, *servers_->duplicate());
        return;
    }
    if (operation.verb == Verb::acquire) return start_acquire(operation);
    if (operation.verb == Verb::nodes) return list_nodes(operation);
    if (operation.verb == Verb::extend_token || operation.verb == Verb::release_token)
        return start_bare(operation);
    operation.survey = Survey::of(*this, operation);
    operation.survey->start(settings_.time_limit(settings_.options.max_ttl));
}

void Core::leave(OperationState& operation) {
    if (operation.timer().armed()) env_.disarm(operation.timer());
    if (operation.waiter.queue != nullptr) queues_.leave(operation);
    operations_.remove(operation);
}

QL_RARE void Core::fail(OperationState& operation, Error error) {
    if (observations_) observe_end(operation, &error);
    leave(operation);
    operation.fail(std::move(error));
}

QL_RARE void Core::list_nodes(OperationState& operation) {
    std::vector<NodeInfo> all;
    for (const auto& node : nodes_) {
        nodes::NodeStatus s = node->status();
        all.push_back({std::move(s.label), std::move(s.kind), s.ready, std::move(s.cause.text),
                       std::move(s.version), std::move(s.role), std::move(s.run_id), s.round_trip,
                       s.backlog, s.pending_undos, std::move(s.app_id), s.quarantined,
                       s.clock_ahead, s.commands});
    }
    complete(operation, Result<std::vector<NodeInfo>>(std::move(all)));
}

// ---- leases ----

QL_INLINE Lease& Core::new_lease(OperationState& operation, const Token& token, Nanos ttl) {
    Lease& lease = leases_.take(*this);
    live_leases_.push_back(lease);
    lease.begin(operation.resource.view(), token, ttl);
    attach(lease, operation);
    return lease;
}

void Core::attach(Lease& lease, OperationState& operation) {
    lease.operation = &operation;
    operation.lease = &lease;
    ++lease.users;
}

void Core::detach(Lease& lease, OperationState& operation) {
    lease.operation = nullptr;
    operation.lease = nullptr;
    --lease.users;
}

void Core::recycle_if_unused(Lease& lease) {
    if (lease.users > 0) return;
    WatchedLease& watched = WatchedLease::of(lease);
    if (watched.armed()) env_.disarm(watched);
    rounds_.forget(lease);
    live_leases_.remove(lease);
    publish_stats();
    leases_.give_back(watched);
}

void Core::publish_stats() noexcept {
    front_.on_leases(live_leases_.size(), leases_.bytes() + rounds_.pooled_bytes());
}

// ---- acquiring: rules A2 and A8 ----

void Core::start_acquire(OperationState& operation) {
    if (operation.wait > Nanos{0}) {
        queues_.join(operation);
    } else {
        begin_attempt(operation, -1, 0);
    }
}

void Core::begin_attempt(OperationState& operation, int first, int turn_left) {
    auto token = fresh_token(env_);  // rule A2: a fresh one for every attempt
    if (!token) {
        fail(operation, Error(Errc::no_quorum,
                              "no token could be made: the system's random generator failed"));
        return;
    }
    if (operation.shared) token = token->for_reader();  // rule C1
    Lease& lease = new_lease(operation, *token, operation.ttl);
    lease.turn_left = static_cast<std::int8_t>(turn_left);
    operation.last_try = env_.event_now();
    // The first try costs one command per node. Later tries also ask for the remaining time of the
    // holder's lease.
    const bool again = ++operation.attempts > 1;
    const Nanos limit = settings_.time_limit(operation.ttl);
    rounds_.attempt(lease).start(
        {.time_limit = first < 0 ? limit : queues_.limit_first(limit),
         .deadline = operation.wait > Nanos{0} ? operation.deadline : Instant::max(),
         .want_remaining = again,
         .fence = operation.fence,
         // Not after our own release: nobody comes between it and this acquire.
         .wake = operation.wait > Nanos{0} && turn_left == 0,
         .first = first});
    publish_stats();
}

QL_FLAT void Core::on_acquired(Lease& lease) {
    OperationState& operation = *lease.operation;
    detach(lease, operation);
    ++lease.users;  // for the handle
    lease.keeps_others_waiting = !operation.shared;
    operation.by_handoff = lease.turn_left > 0;
    if (lease.turn_left == 0 && !operation.shared)
        lease.turn_left = static_cast<std::int8_t>(queues_.begin_turn(lease));
    if (operation.waiter.queue != nullptr) queues_.on_acquired(operation, lease);
    lease.keep = front_.share();
    if (observations_) observations_->on_hold(lease);
    if (operation.renew.on) {
        lease.renewal.begin(operation.renew.every, operation.renew.max_hold, env_.event_now());
        plan_renewal(lease, &protocol::RenewalPlan::after_success);
    }
    watch(lease);
    complete(operation, Result<Lock>(Lock(&lease)));
}

/// Used only for messages, so it does not search long.
bool Core::holds(std::string_view resource) const {
    int left = 1000;
    for (const Lease* lease = live_leases_.first(); lease != nullptr && left > 0; --left) {
        if (lease->hold() == Hold::held && lease->resource() == resource) return true;
        lease = List<Lease>::next(*lease);
    }
    return false;
}

/// How long it takes until so many quarantines have ended that there is a quorum. nullopt if they
/// are not the only obstacle.
std::optional<Nanos> Core::quorum_in() const {
    int missing = protocol::quorum(node_count());
    std::vector<Nanos> left;
    if (servers_->quarantines().quarantined(env_.event_now()) == 0) return std::nullopt;
    for (const auto& node : nodes_) {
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

void Core::on_not_acquired(Attempt& attempt) {
    Lease& lease = attempt.lease();
    const protocol::AcquireDecision decision = attempt.decision();
    OperationState& operation = *lease.operation;
    RoundReport report = attempt.report();
    report.held_here = decision == protocol::AcquireDecision::contended && holds(lease.resource());
    if (decision == protocol::AcquireDecision::no_quorum) report.quorum_in = quorum_in();
    Error error = acquire_error(decision, attempt.cut_by_caller(), report);
    // The first refusals may decide the round. The nodes that have not answered yet will subscribe
    // too, although their answers are ignored.
    NodeSet subscribed;
    report.votes.open.each([&](int i) {
        if (lease.turn_left == 0 && node(i).can_wake()) subscribed.add(i);
    });
    bool readers_hold_it = false;
    all_nodes().each([&](int i) {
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
    if (outcome.refused) queues_.note_round(lease);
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
    if (error.code() != Errc::timed_out || !last) last = std::move(error);
    queues_.on_failed(operation, outcome, readers_hold_it);
}

void Core::on_first_failed(Lease& lease, int node, const nodes::Answer& answer) {
    OperationState& operation = *lease.operation;
    protocol::Waiting::Outcome outcome{.refused = answer.vote == NodeVote::refused};
    if (answer.subscribed) outcome.subscribed.add(node);
    abandon(lease, operation);
    queues_.on_failed(operation, outcome, is_readers_note(answer.note));
}

/// Rule A6. The undo is never cancelled with the caller.
void Core::abandon(Lease& lease, OperationState& operation) {
    detach(lease, operation);
    rounds_.undo(lease);
    recycle_if_unused(lease);
}

void Core::on_operation_timer(OperationState& operation) {
    if (operation.waiting_for_nodes) {
        std::vector<NodeReport> lines;
        for (const auto& node : nodes_) {
            lines.push_back({node->label(), NodeVote::failed,
                             node->ready() ? "ready" : node->status().cause.text});
        }
        fail(operation, Error(Errc::timed_out, "the wait ended before enough nodes were connected",
                              std::move(lines)));
        return;
    }
    queues_.on_wait_ends(operation);
}

void Core::cancel(OperationState& operation) {
    if (operation.done() || operation.verb != Verb::acquire) return;
    if (operation.lease != nullptr) abandon(*operation.lease, operation);
    fail(operation, cancelled_error());
}

// ---- extending, renewing, releasing and losing: rules E1..E6, R1..R4, L1, L2 ----

QL_RARE void Core::plan_renewal(Lease& lease, NextRenewal next) {
    if (!lease.renewal.on()) return;
    lease.renew_at = (lease.renewal.*next)(env_.event_now(), lease.validity_end(), random());
}

void Core::watch(Lease& lease) {
    env_.arm(WatchedLease::of(lease), std::min(lease.renew_at, lease.validity_end()));
}

void Core::on_lease_timer(Lease& lease) {
    if (lease.hold() != Hold::held) return;
    const Instant now = env_.event_now();
    if (now >= lease.validity_end()) return lose(lease);  // rule L1: whatever the nodes do
    if (now >= lease.renew_at && !rounds_.can_renew() && !is_extending(lease)) {
        plan_renewal(lease, &protocol::RenewalPlan::when_crowded);
    } else if (now >= lease.renew_at) {
        lease.renew_at = protocol::RenewalPlan::kNever;
        // An extension by the user replaces the renewal.
        if (!is_extending(lease)) extend(lease, lease.renew_ttl, true);
    }
    watch(lease);
}

QL_RARE void Core::start_extend(OperationState& operation, Lease& lease) {
    if (lease.hold() == Hold::held && env_.event_now() >= lease.validity_end()) lose(lease);
    if (lease.hold() != Hold::held) {  // rule E4: never revived
        operation.lease = nullptr;
        fail(operation, not_held_error(lease.hold()));
        return;
    }
    if (is_extending(lease)) {
        // One round at a time, so that a RELEASE or a later extension never overlaps an older one.
        OperationState** end = &lease.next_extension;
        while (*end != nullptr) end = &(*end)->next_extension;
        *end = &operation;
        return;
    }
    attach(lease, operation);
    extend(lease, operation.ttl, false);
}

void Core::extend(Lease& lease, Nanos ttl, bool renewal) {
    const Nanos left = lease.validity_end() - env_.event_now();
    rounds_.extension(lease).start(ttl, settings_.time_limit(ttl, left), renewal);
    publish_stats();
}

void Core::on_extended(Extension& extension) {
    Lease& lease = extension.lease();
    const protocol::ExtendDecision decision = extension.decision();
    if (decision == protocol::ExtendDecision::extended) {
        plan_renewal(lease, &protocol::RenewalPlan::after_success);
    } else if (decision == protocol::ExtendDecision::no_quorum) {
        // Rules E3, E6: the lock stays valid, and the renewal is tried again until the expiry.
        plan_renewal(lease, &protocol::RenewalPlan::after_failure);
    } else {
        lose(lease);
    }
    if (lease.hold() == Hold::held) watch(lease);
    OperationState* operation = lease.operation;
    OperationState* next = std::exchange(lease.next_extension, nullptr);
    Result<void> result;
    if (decision != protocol::ExtendDecision::extended && (observations_ || operation != nullptr)) {
        result = extend_error(decision, extension.report());
    }
    if (observations_ && operation == nullptr) observations_->on_renewal(lease, result);
    if (operation != nullptr) {
        detach(lease, *operation);
        complete(*operation, std::move(result));
    }
    while (next != nullptr) {
        OperationState& waiting = *next;
        next = std::exchange(waiting.next_extension, nullptr);
        start_extend(waiting, lease);
    }
    recycle_if_unused(lease);
}

/// The lock was given up, so the current extension and those that wait for it fail.
void Core::fail_extensions(Lease& lease) {
    OperationState* next = std::exchange(lease.next_extension, nullptr);
    if (OperationState* current = lease.operation; current != nullptr && is_extending(lease)) {
        detach(lease, *current);
        fail(*current, not_held_error(Hold::let_go));
    }
    while (next != nullptr) {
        OperationState& waiting = *next;
        next = std::exchange(waiting.next_extension, nullptr);
        waiting.lease = nullptr;
        fail(waiting, not_held_error(Hold::let_go));
    }
}

void Core::start_release(OperationState& operation, Lease& lease) {
    if (is_releasing(lease) || lease.may_hold.empty()) {
        operation.lease = nullptr;
        fail(operation, not_held_error(Hold::let_go));
        return;
    }
    if (observations_) observe_hold_end(lease, HoldEnd::released);
    fail_extensions(lease);
    attach(lease, operation);
    env_.disarm(WatchedLease::of(lease));
    const NodeSet refused = all_nodes().minus(lease.may_hold);
    rounds_.release(lease).start(settings_.time_limit(lease.ttl));
    publish_stats();
    queues_.on_free(lease, refused, true);
}

QL_FLAT void Core::on_released(Release& release) {
    Lease& lease = release.lease();
    if (OperationState* operation = lease.operation; operation != nullptr) {
        Result<void> result;
        if (release.decision() != protocol::ReleaseDecision::released) {
            result = release_error(release.decision(), release.report(), lease.ttl);
        }
        detach(lease, *operation);
        complete(*operation, std::move(result));
    }
    recycle_if_unused(lease);
}

/// Extends or releases a lock by its bare token. Any node may hold it. The lock is not ours, so it
/// is only removed by a release that was asked for.
QL_RARE void Core::start_bare(OperationState& operation) {
    const bool extends = operation.verb == Verb::extend_token;
    const Nanos ttl = extends ? operation.ttl : settings_.options.max_ttl;
    Lease& lease = new_lease(operation, operation.token, ttl);
    lease.may_hold = extends ? NodeSet{} : all_nodes();
    if (extends) {
        rounds_.extension(lease).start(ttl, settings_.time_limit(ttl), false);
    } else {
        rounds_.release(lease).start(settings_.time_limit(ttl));
    }
    publish_stats();
}

QL_FLAT void Core::on_handle_dropped(Lease& lease) {
    let_go(lease);
    --lease.users;
    recycle_if_unused(lease);
}

void Core::let_go(Lease& lease) {
    const bool detached = lease.hold() == Hold::detached;
    if (observations_) {
        observe_hold_end(lease, detached ? HoldEnd::detached : HoldEnd::dropped);
    }
    if (phase_ == Phase::closed) {
        rounds_.forget(lease);
    } else if (!is_releasing(lease)) {
        fail_extensions(lease);
        if (detached) {
            rounds_.forget(lease);
            queues_.on_free(lease, {}, false);
        } else {
            const NodeSet refused = all_nodes().minus(lease.may_hold);
            rounds_.undo(lease);  // rule R3: what is expired or lost is cleaned up too
            queues_.on_free(lease, refused, true);
        }
    }
}

/// held() is false for ever, and the token of lost() is stopped (rules E4, L1, L2).
void Core::lose(Lease& lease, Hold end) {
    if (!lease.end_hold(end)) return;
    env_.disarm(WatchedLease::of(lease));
    if (observations_) observe_hold_end(lease, HoldEnd::lost);
    queues_.on_free(lease, all_nodes().minus(lease.may_hold), false);
    front_.on_lost(lease);
}

// ---- the observer ----

void Core::notice(std::string_view text) {
    if (observations_) observations_->add(text, NoticeEvent{});
}

QL_RARE void Core::observe_end(const OperationState& operation, const Error* error) {
    if (observations_->on_end(operation, error)) observe_gauges();
}

QL_RARE void Core::observe_hold_end(Lease& lease, HoldEnd end) {
    if (phase_ == Phase::closing && end == HoldEnd::lost) end = HoldEnd::closed;
    if (observations_->on_hold_end(lease, end)) observe_gauges();
}

QL_RARE void Core::observe_gauges() {
    Gauges gauges;
    for (const auto& node : nodes_) gauges.undo_pending += node->pending_undos();
    if (phase_ == Phase::running) {
        gauges.quarantined = servers_->quarantines().quarantined(env_.event_now());
    }
    observations_->set(gauges);
    if (gauges.undo_pending + gauges.quarantined > 0 && phase_ == Phase::running) {
        env_.arm(gauge_timer_, env_.event_now() + kGaugePause);
    }
}

// ---- closing ----

QL_RARE void Core::start_close() {
    if (phase_ == Phase::closing) return;
    if (phase_ == Phase::closed) {
        finish_close();
        return;
    }
    phase_ = Phase::closing;
    phase_end_ = env_.event_now() + settings_.options.drain_timeout;
    for (OperationState* each = operations_.first(); each != nullptr;) {
        OperationState& operation = *std::exchange(each, List<OperationState>::next(*each));
        if (operation.verb != Verb::close) end_for_close(operation);
    }
    std::vector<Lease*> leases;
    for (Lease* lease = live_leases_.first(); lease != nullptr; lease = List<Lease>::next(*lease)) {
        leases.push_back(lease);
    }
    for (Lease* const lease : leases) {
        lease->next_extension = nullptr;
        // Nobody has asked to close, so a holder may be in the middle of a step.
        const bool in_use = out_of_memory_ && lease->hold() == Hold::held;
        lose(*lease, Hold::closed);
        lease->settle(Hold::closed);  // if it was lost before
        if (in_use || lease->hold() == Hold::detached) {
            rounds_.forget(*lease);
        } else {
            rounds_.undo(*lease);
        }
        recycle_if_unused(*lease);
    }
    consider_closed();
}

bool Core::was_closed(const Lock& lock) noexcept {
    return lock.lease_ != nullptr && lock.lease_->hold() == Hold::closed;
}

void Core::on_out_of_memory() {
    out_of_memory_ = true;
    start_close();
}

QL_RARE Error Core::closed() const {
    if (!out_of_memory_) return closed_error();
    return {Errc::closed, "the service closed itself, because memory ran out; open another one"};
}

/// Its lease undoes what the operation has done on the nodes.
void Core::end_for_close(OperationState& operation) {
    operation.survey.reset();
    operation.next_extension = nullptr;
    if (Lease* const lease = std::exchange(operation.lease, nullptr);
        lease != nullptr && lease->operation == &operation) {
        detach(*lease, operation);
    }
    fail(operation, closed());
}

void Core::consider_closed() {
    std::vector<NodeReport> lines;
    Nanos moment = std::max(kGrace, settings_.abilities.patience);
    for (const auto& node : nodes_) {
        if (const std::size_t pending_undos = node->pending_undos(); pending_undos > 0) {
            moment = std::max(moment, 4 * node->status().round_trip.value_or(Nanos{0}));
            lines.push_back({node->label(), NodeVote::unknown,
                             "releases not confirmed: " + std::to_string(pending_undos) +
                                 "; these locks may stay here until their ttl ends"});
        }
    }
    // A minority of the servers keeps nobody from the lock, so it gets only a moment to reply.
    const bool minority = std::ssize(lines) <= node_count() - protocol::quorum(node_count());
    const Nanos longest = settings_.options.drain_timeout;
    const Instant end = phase_end_ - longest + (minority ? std::min(moment, longest) : longest);
    if (!lines.empty() && env_.event_now() < end) {
        env_.arm(phase_timer_, std::min(end, env_.event_now() + kDrainStep));
        return;
    }
    if (!lines.empty()) {
        left_behind_ = Error(Errc::timed_out,
                             std::string("closed, but some locks may stay until their ttl ends: ") +
                                 (minority ? "a minority of the nodes has not answered, which "
                                             "keeps nobody from these locks"
                                           : "not every node answered within drain_timeout"),
                             std::move(lines));
    }
    phase_ = Phase::closed;
    env_.disarm(gauge_timer_);
    for (const auto& node : nodes_) node->close();
    front_.on_nodes_closed();
}

void Core::finish_close() {
    while (OperationState* closer = operations_.first()) {
        complete(*closer, left_behind_ ? Result<void>(*left_behind_) : Result<void>());
    }
}

}  // namespace quorumlock::detail
