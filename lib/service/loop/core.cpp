#include "lib/service/loop/core.h"

#include <algorithm>
#include <string>
#include <utility>

#include "lib/base/bounds.h"
#include "lib/base/check.h"
#include "lib/service/errors.h"
#include "lib/service/first_start_notice.h"
#include "lib/service/long_quarantine_text.h"
#include "lib/service/loop/holding/host_wait.h"
#include "lib/service/loop/servers/server_risks.h"
#include "lib/service/loop/servers/servers.h"
#include "lib/service/loop/survey.h"
#include "lib/service/marks.h"

namespace quorumlock::detail {

namespace {

/// Once a quorum is ready, a new service waits this long for the other nodes. Without this limit, a
/// frozen node would cost every short-lived client its whole connect_timeout.
constexpr Nanos kGrace = std::chrono::milliseconds(100);

/// How often close() checks whether the nodes have answered.
constexpr Nanos kDrainStep = std::chrono::milliseconds(1);

/// How often a call checks whether the nodes have reconnected after a pause of the process.
constexpr Nanos kRecheckStep = std::chrono::milliseconds(5);

/// Well before Docker kills a program that does not stop.
constexpr Nanos kWarnOfLingeringAfter = std::chrono::seconds(5);

/// Rule G5: the service begins to run, so the holders' head start is over even if it was cut short.
void end_head_start(Context& context) {
    protocol::Quarantines& quarantines = context.servers().quarantines();
    const Instant end = quarantines.head_start_end(context.env().event_now());
    const bool settled = std::all_of(context.nodes().begin(), context.nodes().end(),
                                     [](const auto& node) { return node->settled(); });
    if (!settled || end <= context.env().event_now()) return;
    if (quarantines.waives_all()) context.node(0).end_quarantine();
    if (quarantines.decide_first_start(end)) context.notice(kFirstStartNotice);
}

/// Tests use memory nodes on purpose, so only an observer is notified of these.
void warn_about_nodes(Context& context) {
    std::string last;
    for (const auto& node : context.nodes()) {
        const nodes::NodeStatus status = node->status();
        if (status.warning.empty() || status.warning == last) continue;
        last = status.warning;
        if (status.kind != "memory") {
            context.notice(last);
        } else if (Observations* const observations = context.observations()) {
            observations->add(last, NoticeEvent{});
        }
    }
}

}  // namespace

Core::Core(env::Env& env, env::Runner& runner, Front& front, Settings settings,
           std::vector<std::unique_ptr<nodes::Node>> nodes)
    : context_(env, runner, front, std::move(settings), std::move(nodes)),
      env_(env),
      settings_(context_.settings()) {}

Core::~Core() = default;

void Core::open() {
    phase_end_ = env_.event_now() + settings_.options.connect_timeout;
    env_.arm(phase_timer_, phase_end_);
    warn_about_nodes(context_);
    for (std::size_t i = 0; i < context_.nodes().size(); ++i)
        context_.nodes()[i]->open(static_cast<int>(i), *this);
    rounds_.outage().on_node_changed();
    gauges_.update();
    consider_running();
}

// ---- the first connections ----

void Core::on_node_changed(int index) {
    rounds_.on_node_changed(index);
    passwords_.on_node_changed();
    restarts_.update();
    gauges_.update();
    consider_running();
    operations_.each([&](OperationState& operation) {
        if (operation.survey) operation.survey->on_node_changed(index);
    });
}

void Core::on_wake(int index, std::string_view resource) { acquirer_.on_change(index, resource); }

void Core::on_wake_refused(int index, const Cause& why) {
    context_.notice(context_.labels()[static_cast<std::size_t>(index)] +
                    " refuses notifications, so waiters poll it: " + why.text);
}

void Core::on_late_reply(int index, Nanos round_trip) {
    if (context_.observations() == nullptr) return;
    LateReplyEvent event{{}, context_.labels()[static_cast<std::size_t>(index)]};
    event.duration = round_trip;
    context_.observations()->add({}, event);
}

void Core::on_record(int index, std::span<const nodes::RecordEntry> record) {
    restarts_.on_record(index, record);
}

nodes::Admission Core::on_handshake(int index, const nodes::ServerIdentity& identity) {
    const RestartGuard guard = settings_.options.restart_guard;
    const std::string& label = context_.labels()[static_cast<std::size_t>(index)];
    for (const std::string& risk : risks_of(label, identity, guard)) context_.notice(risk);
    password_requests_.on_handshake(static_cast<std::size_t>(index));
    nodes::Admission admission =
        context_.servers().on_handshake(index, identity, env_.event_now(), env_.wall_now());
    const NodeSet trusted = context_.servers().trusted_clocks();
    context_.all_nodes().each([&](int i) { context_.node(i).trust_clock(trusted.has(i)); });
    if (admission.refused.kind == CauseClass::none) restarts_.on_handshake(index, identity);
    if (admission.waived) {
        context_.notice(
            "the only server has just restarted, and grants locks at once. If it lost its data, a "
            "lock may now have two holders. To wait after a restart instead, set restart_guard "
            "(--restart-guard) to strict");
    }
    if (context_.running()) gauges_.update();
    return admission;
}

void Core::consider_running() {
    if (context_.phase != Phase::connecting) return;
    const auto settled = std::count_if(context_.nodes().begin(), context_.nodes().end(),
                                       [](auto& n) { return n->settled(); });
    int ready = 0;
    context_.all_nodes().each([&](int i) { ready += context_.node(i).ready() ? 1 : 0; });
    Instant wait_until = restarts_.start_not_before(phase_end_);
    if (awaits_late_servers(context_)) wait_until = std::max(wait_until, phase_end_);
    // A caller with a short wait keeps half of it to ask for the lock.
    Instant latest = Instant::max();
    operations_.each([&](OperationState& operation) {
        if (!operation.waiting_for_nodes || operation.wait <= Nanos{0}) return;
        latest = std::min(latest, operation.deadline - operation.wait / 2);
    });
    wait_until = std::min(wait_until, latest);
    if (settled == context_.node_count() && wait_until > env_.event_now()) {
        env_.arm(phase_timer_, wait_until);
    } else if (settled == context_.node_count()) {
        run();
    } else if (ready >= protocol::quorum(context_.node_count())) {
        const Instant end = std::exchange(quorum_seen_, true)
                                ? phase_timer_.when()
                                : std::min(phase_end_, env_.event_now() + kGrace);
        env_.arm(phase_timer_, std::min(end, latest));
    }
}

void Core::on_phase_timer() {
    if (context_.phase == Phase::connecting) {
        const Instant now = env_.event_now();
        const Instant end = password_requests_.first_logins_end();
        if (quorum_seen_ || now >= end) return run();
        phase_end_ = std::min(end, now + settings_.options.connect_timeout);  // Rule N22
        env_.arm(phase_timer_, phase_end_);
    } else if (closed_ && context_.phase != Phase::closed) {
        consider_closed();
    }
}

void Core::run() {
    context_.phase = Phase::running;
    env_.disarm(phase_timer_);
    context_.servers().on_opened();
    end_head_start(context_);
    restarts_.update();
    gauges_.update();
    operations_.each([&](OperationState& operation) {
        if (!std::exchange(operation.waiting_for_nodes, false)) return;
        env_.disarm(operation.timer());
        burst_.admit(operation);
    });
}

// ---- operations ----

void Core::start(OperationState& operation) {
    operations_.add(operation);
    if (operation.refused) {  // its times may be out of bounds
        operations_.fail(operation, *std::move(operation.refused));
        return;
    }
    operation.deadline = operation.started + operation.wait;
    if (operation.verb == Verb::close) {
        if (operation.closing.kind == Closing::Kind::shutdown)
            env_.arm(operation.timer(), operation.deadline);
        start_close(operation.closing);
    } else if (operation.verb == Verb::flush) {
        flush(operation);
    } else if (closed_ && !(lingers_ && is_for_work(operation))) {
        operations_.fail(operation, closed());
    } else if (operation.verb == Verb::set_password) {
        passwords_.start(operation);
    } else if (operation.verb == Verb::await_releases) {
        poll_host_wait(operation, operations_, leases_, env_);
    } else if (operation.pause > Nanos{0}) {
        env_.arm(operation.timer(), operation.started + operation.pause);
    } else {
        admit(operation);
    }
}

void Core::admit(OperationState& operation) {
    if (context_.phase == Phase::connecting) {
        operation.waiting_for_nodes = true;
        if (operation.wait <= Nanos{0}) return;
        env_.arm(operation.timer(), operation.deadline);
        // Only a short wait can change how long the service waits for the servers.
        if (operation.deadline - operation.wait / 2 < phase_timer_.when()) consider_running();
    } else if (awaits_recheck(operation)) {
        operation.held_back = true;
        env_.arm(operation.timer(), env_.event_now() + kRecheckStep);
    } else {
        burst_.admit(operation);
    }
}

/// A process that was paused tries the servers before it reports a failure (rule A13). Waits and
/// the calls of a handle do that by their own retries.
bool Core::awaits_recheck(const OperationState& operation) {
    const Outage& outage = rounds_.outage();
    if (outage.has_quorum() || !settings_.abilities.repeats) return false;
    if (operation.wait > Nanos{0} || operation.has_deadline || operation.lease != nullptr)
        return false;
    const Instant now = env_.event_now();
    if (settings_.limits_calls() && now >= operation.started + settings_.options.node_timeout)
        return false;
    return now < outage.recheck_end();
}

void Core::dispatch(OperationState& operation) {
    if (operation.verb == Verb::extend_lock || operation.verb == Verb::downgrade)
        return held_.start_extend(operation, *operation.lease);
    if (operation.verb == Verb::release_lock) return releaser_.start(operation, *operation.lease);
    if (context_.servers().duplicate() && operation.verb != Verb::nodes) {  // Rule G2
        operations_.fail(operation, *context_.servers().duplicate());
        return;
    }
    if (operation.verb == Verb::acquire) return acquirer_.start(operation);
    if (operation.verb == Verb::nodes) return list_nodes(operation);
    if (operation.verb == Verb::adopt) return adopter_.start(operation);
    if (operation.verb == Verb::extend_token) return held_.start_extend_by_token(operation);
    if (operation.verb == Verb::release_token) return releaser_.start_by_token(operation);
    operation.survey = Survey::of(context_, operations_, operation);
    const Nanos limit = rounds_.time_limit(settings_.options.max_ttl);
    // Rule T5: people inspect locks in incidents, when the servers are busy.
    const Nanos longest = rounds_.longest_time_limit(settings_.options.max_ttl);
    operation.survey->start(limit, operation.verb == Verb::census ? longest - limit : Nanos{0});
}

void Core::list_nodes(OperationState& operation) {
    std::vector<NodeInfo> all;
    for (const auto& node : context_.nodes()) {
        nodes::NodeStatus s = node->status();
        const int index = static_cast<int>(all.size());
        if (s.quarantined > Nanos{0} &&
            context_.servers().quarantines().is_lengthened(index, env_.event_now())) {
            s.cause.text += long_quarantine_text(settings_.options);
        }
        all.push_back({std::move(s.label), std::move(s.kind), s.ready, std::move(s.cause.text),
                       std::move(s.version), std::move(s.role), std::move(s.run_id), s.round_trip,
                       s.backlog, s.pending_undos, std::move(s.app_id), s.quarantined,
                       s.clock_ahead, s.commands});
    }
    operations_.complete(operation, Result<std::vector<NodeInfo>>(std::move(all)));
}

void Core::on_operation_timer(OperationState& operation) {
    if (operation.verb == Verb::close) return on_shutdown_limit(operation);
    if (operation.verb == Verb::await_releases)
        return poll_host_wait(operation, operations_, leases_, env_);
    if (operation.verb == Verb::flush) return flush(operation);
    if (operation.held_back) {
        operation.held_back = false;
        return admit(operation);
    }
    if (std::exchange(operation.pause, {}) > Nanos{0}) return admit(operation);
    if (operation.waiting_for_nodes) {
        std::vector<NodeReport> lines;
        for (const auto& node : context_.nodes()) {
            lines.push_back({node->label(), NodeVote::failed,
                             node->ready() ? "ready" : node->status().cause.text});
        }
        operations_.fail(operation,
                         Error(Errc::timed_out, "the wait ended before enough nodes were connected",
                               std::move(lines)));
        return;
    }
    acquirer_.on_timer(operation);
}

void Core::cancel(OperationState& operation) {
    if (operation.done()) return;
    if (operation.ends_block) return Releaser::cancel_block_end(operation);
    if (operation.verb != Verb::acquire) return;
    burst_.remove(operation);
    retries_.remove(operation);
    acquirer_.cancel(operation, cancelled_error());
}

Lock Core::hold(const OperationState& operation, Lease& lease) {
    context_.front().on_held(lease);
    lease.may_downgrade = operation.purpose == Purpose::lock && operation.slots == 0;
    held_.begin(lease, operation.renew);
    return Lock(&lease);
}

void Core::on_granted(OperationState& operation, Lease& lease) {
    operations_.complete(operation, Result<Lock>(hold(operation, lease)));
    burst_.drain_soon();
}

// ---- closing ----

void Core::start_close(const Closing& how) {
    if (context_.phase == Phase::closing) return;
    if (context_.phase == Phase::closed) return finish_close();
    if (how.kind == Closing::Kind::shutdown) shuts_down_ = true;
    if (!closed_ || !how.may_linger()) close_locks(how);
    begin_drain();
    consider_closed();
}

void Core::begin_drain() {
    if (!drain_) drain_.emplace(drain_time_left_, env_.event_now());
    drain_->on_written(env_.now());
}

/// Rule R6. Ends all calls and locks, except those of the work that the service lingers for.
void Core::close_locks(const Closing& how) {
    closed_ = true;
    context_.front().on_closed();
    const Phase before = std::exchange(context_.phase, Phase::closing);
    adopter_.close();
    passwords_.close();
    lingers_ = held_.linger(how, phase_timer_);
    const bool finishes_releases = how.kind == Closing::Kind::shutdown && before == Phase::running;
    operations_.each([&](OperationState& operation) {
        if (operation.verb == Verb::close || operation.verb == Verb::flush) return;
        if (finishes_releases && operation.verb == Verb::release_token) {
            lingers_ = true;
        } else if (!held_.lingers() || !is_for_work(operation)) {
            end_for_close(operation);
        }
    });
    held_.close(how);
    lingers_ = lingers_ || held_.is_in_exit_grace();
    acquirer_.close();
    context_.front().on_lingering(lingers_);
    if (lingers_) {
        context_.phase = before;
        env_.arm(lingering_timer_, env_.event_now() + kWarnOfLingeringAfter);
        return;
    }
    env_.disarm(lingering_timer_);
    restarts_.close();
    // A release that waits for a reconnect may need a new password (rule R13).
    if (!awaits_background_releases()) password_requests_.close();
}

bool Core::is_for_work(const OperationState& operation) const {
    if (operation.verb == Verb::marks) return operation.marks->request.of_running_job;
    // The work that a shutdown waits for may end with a release by token (rule R10).
    if (operation.verb == Verb::release_token) return shuts_down_ && held_.lingers();
    const bool is_of_handle = operation.verb == Verb::extend_lock ||
                              operation.verb == Verb::downgrade ||
                              operation.verb == Verb::release_lock;
    return is_of_handle && operation.lease != nullptr && operation.lease->use() != Use::closed &&
           operation.lease->hold() != Hold::closed;
}

bool Core::has_work() {
    bool has_calls = false;
    operations_.each([&](OperationState& each) { has_calls |= each.verb != Verb::close; });
    return has_calls || held_.lingers() || held_.is_in_exit_grace();
}

void Core::mute() noexcept {
    context_.muted = true;
    if (Observations* const its = observations()) its->end_by(Instant::min());
}

void Core::fall_silent() {
    context_.silent = true;
    password_requests_.close();
    if (Observations* const its = observations()) its->fall_silent();
}

bool Core::was_closed(const Lock& lock) noexcept {
    return lock.lease_ != nullptr && lock.lease_->hold() == Hold::closed;
}

void Core::on_out_of_memory() {
    out_of_memory_ = true;
    start_close({Closing::Kind::out_of_memory});
}

Error Core::closed() const {
    if (!out_of_memory_) return closed_error();
    return {Errc::closed, "the service closed itself, because memory ran out; open another one"};
}

/// Its lease undoes what the operation has done on the nodes.
void Core::end_for_close(OperationState& operation) {
    burst_.remove(operation);
    retries_.remove(operation);
    operation.survey.reset();
    operation.next_extension = nullptr;
    if (Lease* const lease = std::exchange(operation.lease, nullptr);
        lease != nullptr && lease->operation == &operation) {
        detach_lease(*lease, operation);
    }
    acquirer_.leave(operation);
    operations_.fail(operation, closed());
}

void Core::consider_closed() {
    if (lingers_ && !has_work()) {
        close_locks({Closing::Kind::under_work});
        begin_drain();
    }
    // A destructor may be a part of the exit. The events of its close are queued by now.
    if (destroyed_ && awaits_background_releases()) fall_silent();
    if (drain_ && await_releases()) return;
    drain_.reset();
    if (lingers_) {
        finish_close();
        if (!held_.lingers()) env_.arm(phase_timer_, env_.event_now() + kDrainStep);
        return;
    }
    context_.phase = Phase::closed;
    env_.disarm(phase_timer_);
    gauges_.stop();
    passwords_.close();
    password_requests_.close();
    rounds_.swaps().close();
    rounds_.outage().close();
    for (const auto& node : context_.nodes()) node->close();
    context_.front().on_nodes_closed();
}

/// Returns false when there is nothing more to wait for.
bool Core::await_releases() {
    std::vector<NodeReport> lines;
    Nanos moment = std::max(kGrace, settings_.abilities.patience);
    for (std::size_t i = 0; i < context_.nodes().size(); ++i) {
        const auto& node = context_.nodes()[i];
        const std::size_t pending_undos = node->pending_undos() + rounds_.swaps().pending(i);
        if (pending_undos > 0) {
            const nodes::NodeStatus status = node->status();
            // The undos of a server that is down become fewer too, as they expire.
            if (status.ready || status.backlog > 0)
                drain_->note(i, pending_undos, env_.event_now());
            moment = std::max(moment, 4 * status.round_trip.value_or(Nanos{0}));
            lines.push_back({node->label(), NodeVote::unknown,
                             "releases not confirmed: " + std::to_string(pending_undos) +
                                 "; these locks may stay here until they expire"});
        }
    }
    // A minority of the servers keeps nobody from the lock, so it gets only a moment to reply.
    Instant end = drain_->end(is_minority(lines) ? moment : Nanos::max());
    if (env_.event_now() >= end && !is_minority(lines)) end = await_outage_until();
    // So does a leader that was told to stop: most have stopped by then.
    const bool is_busy = !lines.empty() || restarts_.is_sharing() || acquirer_.is_leaving() ||
                         held_.lingers_for_term() ||
                         (lingers_ && !held_.lingers() && !held_.is_in_exit_grace());
    if (is_busy && env_.event_now() < end) {
        env_.arm(phase_timer_, std::min(end, env_.event_now() + kDrainStep));
        return true;
    }
    unconfirmed_ = std::move(lines);
    // The locks are free, so a program that merely exits gets no warning.
    bool user_waits = false;
    operations_.each([&](OperationState& each) {
        user_waits |= each.verb == Verb::close && (each.closing.kind == Closing::Kind::by_user ||
                                                   each.closing.kind == Closing::Kind::shutdown);
    });
    if (!is_minority(unconfirmed_) || destroyed_ || !user_waits) return false;
    for (const NodeReport& line : unconfirmed_) {
        context_.notice(line.node +
                        " had not confirmed all releases when the service closed. The "
                        "other servers have, so these locks are free");
    }
    return false;
}

/// Rule R10: the last releases of a shutdown outlast a short outage. A close keeps its limit.
Instant Core::await_outage_until() {
    if (has_drain_timeout()) return Instant::min();
    if (awaits_background_releases()) {
        fail_overdue_shutdowns();
        return Instant::max();
    }
    std::optional<Instant> limit;
    operations_.each([&](OperationState& each) {
        if (each.verb != Verb::close) return;
        const bool waits = each.closing.kind == Closing::Kind::shutdown;
        limit = std::min(limit.value_or(Instant::max()), waits ? each.deadline : Instant::min());
    });
    if (!limit || *limit <= env_.event_now() || destroyed_ ||
        settings_.grace(limits::kMaxTtl) == Nanos{0})
        return Instant::min();
    rounds_.outage().on_failure();
    return std::min(*limit, rounds_.outage().grace_end());
}

/// The caller's timeout holds. The releases continue, and the exit still waits for them.
void Core::fail_overdue_shutdowns() {
    operations_.each([&](OperationState& each) {
        if (each.verb != Verb::close || each.closing.kind != Closing::Kind::shutdown) return;
        if (env_.event_now() < each.deadline) return;
        operations_.fail(
            each,
            Error(Errc::timed_out,
                  "the shutdown timed out, and some releases are still waiting for the servers"));
    });
}

/// A short script must not leave a lock that it gave up during an outage (rule R13).
bool Core::awaits_background_releases() {
    return context_.phase != Phase::closed && !out_of_memory_ &&
           rounds_.late().has_background_releases();
}

void Core::flush(OperationState& operation) {
    const bool exits = operation.flush == Flush::at_exit;
    const bool is_pending = awaits_background_releases();
    if (is_pending && exits) fall_silent();
    const Nanos waited = env_.event_now() - operation.started;
    const bool has_time = !has_drain_timeout() || waited < drain_time_left_;
    if (is_pending && has_time && operation.flush != Flush::poll)
        return env_.arm(operation.timer(), env_.event_now() + kDrainStep);
    if (exits && has_drain_timeout()) drain_time_left_ -= std::min(waited, drain_time_left_);
    if (!is_pending) return operations_.complete(operation, Result<void>());
    operations_.fail(operation,
                     Error(Errc::timed_out, "some releases are still waiting for the servers"));
}

bool Core::is_minority(const std::vector<NodeReport>& nodes) const {
    return std::ssize(nodes) <= context_.node_count() - protocol::quorum(context_.node_count());
}

void Core::finish_close() {
    operations_.each([&](OperationState& closer) {
        if (closer.verb == Verb::flush) return flush(closer);
        if (closer.verb != Verb::close) return;
        if (lingers_ && closer.closing.kind == Closing::Kind::shutdown) return;  // Rule R10
        // Some frameworks kill the process next, so a later warning would never appear.
        if (lingers_ && closer.closing.kind == Closing::Kind::by_user && !destroyed_)
            warn_of_lingering();
        if (is_minority(unconfirmed_)) return operations_.complete(closer, Result<void>());
        operations_.fail(closer, Error(Errc::timed_out,
                                       "closed, but some locks may stay until they expire: not "
                                       "every node answered within drain_timeout",
                                       unconfirmed_));
    });
}

/// Rule R10. If only releases are left, they have limits of their own.
void Core::on_shutdown_limit(OperationState& operation) {
    const std::string names = held_.lingering_names(false);
    if (names.empty()) return;
    operations_.fail(
        operation,
        Error(Errc::timed_out, "the shutdown timed out, and these locks are still held: " + names));
}

void Core::warn_of_lingering() {
    const std::string names = held_.lingering_names(true);
    if (names.empty()) return;
    const std::string text =
        "the service is closed, but keeps these locks until the program releases them: " + names;
    context_.notice(text);
    if (is_muted() && observations() == nullptr && !settings_.options.on_warning) env_.warn(text);
}

}  // namespace quorumlock::detail
