#include "lib/service/loop/core.h"

#include <algorithm>
#include <string>
#include <utility>

#include "lib/base/bounds.h"
#include "lib/base/cause_parts.h"
#include "lib/base/check.h"
#include "lib/env/secrets.h"
#include "lib/service/errors.h"
#include "lib/service/long_quarantine_text.h"
#include "lib/service/loop/holding/host_wait.h"
#include "lib/service/loop/servers/availability.h"
#include "lib/service/loop/servers/server_risks.h"
#include "lib/service/loop/servers/servers.h"
#include "lib/service/loop/survey.h"

namespace quorumlock::detail {

namespace {

/// Once a quorum is ready, a new service waits this long for the other nodes. Without this limit, a
/// frozen node would cost every short-lived client its whole connect_timeout.
constexpr Nanos kGrace = std::chrono::milliseconds(100);

/// How often a call checks whether the nodes have reconnected after a pause of the process.
constexpr Nanos kRecheckStep = std::chrono::milliseconds(5);

/// Changes the parts too, because `doctor` writes its text from them.
void append_to(std::string& text, std::shared_ptr<const CauseParts>& parts, std::string_view more) {
    CauseParts longer = CauseParts::of({CauseClass::none, text, parts});
    longer.append(more);
    text = longer.text();
    parts = std::make_shared<CauseParts>(std::move(longer));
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

/// Only a vote can show that a proxy hides the restarts of a Redis server (rule G9).
void warn_about_proxy(Context& context, int node) {
    if (context.settings().options.restart_guard == RestartGuard::off) return;
    const nodes::NodeStatus status = context.node(node).status();
    const bool is_redis = status.kind == "redis" || status.kind == "sentinel";
    if (is_redis && !status.warning.empty()) context.notice(status.warning);
}

}  // namespace

Core::Core(env::Env& env, env::Runner& runner, Front& front, Settings settings,
           std::vector<std::unique_ptr<nodes::Node>> nodes)
    : context_(env, runner, front, std::move(settings), std::move(nodes)),
      env_(env),
      settings_(context_.settings()) {}

Core::~Core() = default;

void Core::open() {
    connect_end_ = env_.event_now() + settings_.options.connect_timeout;
    env_.arm(connect_timer_, connect_end_);
    warn_about_nodes(context_);
    if (settings_.secrets)
        settings_.secrets->warn_through([this](std::string_view text) { context_.notice(text); });
    for (std::size_t i = 0; i < context_.nodes().size(); ++i)
        context_.nodes()[i]->open(static_cast<int>(i), *this);
    rounds_.outage().on_node_changed();
    gauges_.on_nodes_changed();
    consider_running();
}

// ---- the first connections ----

void Core::on_node_changed(int index) {
    warn_about_proxy(context_, index);
    rounds_.on_node_changed(index);
    passwords_.on_node_changed();
    restarts_.update();
    gauges_.on_nodes_changed();
    consider_running();
    operations_.each([&](OperationState& operation) {
        if (operation.survey) operation.survey->on_node_changed(index);
    });
}

void Core::on_wake(int index, std::string_view resource) {
    if (resource.empty()) return on_keys_moved(index, [](std::string_view) { return true; });
    acquirer_.on_change(index, resource);
}

void Core::on_keys_moved(int index, const nodes::KeyFilter& moved) {
    acquirer_.on_unsubscribed(index, moved);
}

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
    if (Availability* const its = context_.availability()) its->on_handshake(index);
    if (context_.life.keeps_locks()) gauges_.update();
    return admission;
}

nodes::Admission Core::on_loss(int index, std::string_view run_id, const nodes::ServerLoss& loss) {
    return context_.servers().quarantines().on_loss(index, run_id, loss);
}

/// A probation is short, and a new server must work without a `wait` (rule G11). `latest`: a caller
/// can wait no longer.
bool Core::awaits_probation(Instant latest) {
    bool awaits = false;
    for (const auto& node : context_.nodes()) {
        if (!node->status().on_probation) continue;
        awaits = true;
        if (env_.event_now() >= latest) node->skip_probation();
    }
    return awaits;
}

void Core::consider_running() {
    if (!context_.life.is_connecting()) return;
    const auto settled = std::count_if(context_.nodes().begin(), context_.nodes().end(),
                                       [](auto& n) { return n->settled(); });
    NodeSet ready;
    context_.all_nodes().each([&](int i) {
        if (context_.node(i).ready()) ready.add(i);
    });
    Instant wait_until = restarts_.start_not_before(connect_end_);
    if (awaits_late_servers(context_)) wait_until = std::max(wait_until, connect_end_);
    // A caller with a short wait keeps half of it to ask for the lock.
    Instant latest = Instant::max();
    operations_.each([&](OperationState& operation) {
        if (operation.stage != CallStage::awaiting_nodes || operation.wait <= Nanos{0}) return;
        latest = std::min(latest, operation.deadline - operation.wait / 2);
    });
    wait_until = std::min(wait_until, latest);
    const int needed = protocol::quorum(context_.node_count());
    const bool had_probation =
        std::exchange(has_probation_, ready.size() < needed && awaits_probation(latest));
    if (has_probation_) {
        quorum_seen_ = false;
        env_.disarm(connect_timer_);
        if (latest > env_.event_now() && latest != Instant::max()) env_.arm(connect_timer_, latest);
        return;
    }
    if (had_probation) {
        // The other nodes have had their time, so this only lets those that are as far finish.
        connect_end_ = std::max(connect_end_, env_.event_now() + kGrace);
        env_.arm(connect_timer_, connect_end_);
    }
    if (settled == context_.node_count() && wait_until > env_.event_now()) {
        env_.arm(connect_timer_, wait_until);
    } else if (settled == context_.node_count()) {
        run();
    } else if (ready.size() >= needed) {
        const Instant soon = env_.event_now() + kGrace;
        const Instant end = std::min(
            std::exchange(quorum_seen_, true) ? connect_timer_.when() : connect_end_, soon);
        env_.arm(connect_timer_, std::min(end, latest));
    }
}

void Core::on_connect_timer() {
    if (has_probation_) return consider_running();
    const Instant now = env_.event_now();
    const Instant end = password_requests_.first_logins_end();
    if (quorum_seen_ || now >= end) return run();
    connect_end_ = std::min(end, now + settings_.options.connect_timeout);  // Rule N22
    env_.arm(connect_timer_, connect_end_);
}

void Core::run() {
    context_.life.on_connected();
    env_.disarm(connect_timer_);
    context_.servers().on_opened();
    restarts_.update();
    gauges_.update();
    operations_.each([&](OperationState& operation) {
        if (operation.stage != CallStage::awaiting_nodes) return;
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
    if (!closer_.admits(operation)) return operations_.fail(operation, closer_.refusal());
    switch (operation.target()) {
        case Target::life:
        case Target::service:
            return dispatch(operation);
        case Target::nodes:
        case Target::records:
        case Target::name:
        case Target::handle:
            if (operation.pause == Nanos{0}) return admit(operation);
            operation.stage = CallStage::pausing;
            return env_.arm(operation.timer(), operation.started + operation.pause);
    }
}

void Core::admit(OperationState& operation) {
    if (context_.life.is_connecting()) {
        operation.stage = CallStage::awaiting_nodes;
        if (operation.wait <= Nanos{0}) return;
        env_.arm(operation.timer(), operation.deadline);
        // Only a short wait can change how long the service waits for the servers.
        if (has_probation_ || operation.deadline - operation.wait / 2 < connect_timer_.when())
            consider_running();
    } else if (awaits_recheck(operation)) {
        operation.stage = CallStage::rechecking;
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
    if (now >= settings_.call_limits.timeout_end(operation.started).value_or(Instant::max()))
        return false;
    return now < outage.recheck_end();
}

void Core::dispatch(OperationState& operation) {
    operation.stage = CallStage::asking;
    // If two nodes are one server, a majority proves nothing. Held locks can still end (rule G2).
    const bool needs_majority =
        operation.target() == Target::name || operation.target() == Target::records;
    if (context_.servers().duplicate() && needs_majority)
        return operations_.fail(operation, *context_.servers().duplicate());
    switch (operation.verb) {
        case Verb::acquire:
            return acquirer_.start(operation);
        case Verb::adopt:
            return adopter_.start(operation);
        case Verb::extend_lock:
        case Verb::downgrade:
            return held_.start_extend(operation, *operation.lease);
        case Verb::release_lock:
            return releaser_.start(operation, *operation.lease);
        case Verb::extend_token:
            return held_.start_extend_by_token(operation);
        case Verb::release_token:
            return releaser_.start_by_token(operation);
        case Verb::inspect:
        case Verb::marks:
            return start_survey(operation, /*is_patient=*/false);
        case Verb::census:
            return start_survey(operation, /*is_patient=*/true);
        case Verb::nodes:
            return list_nodes(operation);
        case Verb::set_password:
            return passwords_.start(operation);
        case Verb::await_releases:
            return poll_host_wait(operation, operations_, leases_, env_);
        case Verb::flush:
            return background_.poll(operation);
        case Verb::close:
            env_.disarm(connect_timer_);
            return closer_.start(operation);
        case Verb::custom:
            return;  // These never reach the loop.
    }
}

void Core::start_survey(OperationState& operation, bool is_patient) {
    operation.survey = Survey::of(context_, operations_, operation);
    const Nanos limit = rounds_.time_limit(settings_.options.max_ttl);
    // Rule T5: people inspect locks in incidents, when the servers are busy.
    const Nanos longest = rounds_.longest_time_limit(settings_.options.max_ttl);
    operation.survey->start(limit, is_patient ? longest - limit : Nanos{0});
}

void Core::list_nodes(OperationState& operation) {
    std::vector<NodeInfo> all;
    std::vector<NodeReport> unready;
    for (const auto& node : context_.nodes()) {
        nodes::NodeStatus s = node->status();
        const int index = static_cast<int>(all.size());
        if (s.quarantined > Nanos{0} &&
            context_.servers().quarantines().is_lengthened(index, env_.event_now())) {
            append_to(s.cause.text, s.cause.parts, long_quarantine_text(settings_.options));
        }
        if (!s.ready) {
            const CauseClass kind =
                s.quarantined > Nanos{0} ? CauseClass::quarantined : CauseClass::none;
            unready.push_back({s.label, NodeVote::failed, "", kind});
        }
        all.push_back({std::move(s.label), std::move(s.kind), s.ready, std::move(s.cause.text),
                       std::move(s.version), std::move(s.role), std::move(s.run_id), s.round_trip,
                       s.backlog, s.pending_undos, std::move(s.app_id), s.quarantined,
                       s.clock_ahead, s.commands, std::move(s.cause.parts)});
    }
    // The advice concerns all nodes, so only one of them gets it.
    const auto first =
        std::ranges::find_if(all, [](const NodeInfo& node) { return node.quarantined > Nanos{0}; });
    if (first != all.end())
        append_to(first->cause, first->parts,
                  context_.servers().restart_advice(unready, env_.event_now(), /*in_full=*/true));
    operations_.complete(operation, Result<std::vector<NodeInfo>>(std::move(all)));
}

void Core::on_operation_timer(OperationState& operation) {
    switch (operation.stage) {
        case CallStage::pausing:
        case CallStage::rechecking:
            return admit(operation);
        case CallStage::awaiting_nodes:
            return fail_unconnected(operation);
        case CallStage::waiting:
            return acquirer_.on_wait_ends(operation);
        case CallStage::settling:
            return acquirer_.on_settled(operation);
        case CallStage::awaiting_holders:
            return poll_host_wait(operation, operations_, leases_, env_);
        case CallStage::flushing:
            return background_.poll(operation);
        case CallStage::closing:
            return closer_.on_shutdown_limit(operation);
        case CallStage::outside:
        case CallStage::awaiting_room:
        case CallStage::awaiting_retry:
        case CallStage::asking:
        case CallStage::behind_extension:
            return;  // These stages don't arm the timer.
    }
}

void Core::fail_unconnected(OperationState& operation) {
    std::vector<NodeReport> lines;
    for (const auto& node : context_.nodes()) {
        lines.push_back(
            {node->label(), NodeVote::failed, node->ready() ? "ready" : node->status().cause.text});
    }
    operations_.fail(operation,
                     Error(Errc::timed_out, "the wait ended before enough nodes were connected",
                           std::move(lines)));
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

void Core::on_out_of_memory() {
    env_.disarm(connect_timer_);
    closer_.on_out_of_memory();
}

void Core::mute() noexcept {
    context_.voice = Voice::muted;
    if (Observations* const its = observations()) its->end_by(Instant::min());
}

}  // namespace quorumlock::detail
