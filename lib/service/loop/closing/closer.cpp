#include "lib/service/loop/closing/closer.h"

#include <algorithm>
#include <chrono>
#include <format>
#include <string>
#include <utility>

#include "lib/base/spelling.h"
#include "lib/service/loop/acquiring/adopter.h"
#include "lib/service/loop/closing/unconfirmed.h"
#include "lib/service/loop/holding/held_locks.h"
#include "lib/service/loop/servers/password_requests.h"
#include "lib/service/loop/survey.h"
#include "lib/service/marks.h"

namespace quorumlock::detail {

namespace {

/// Well before Docker kills a program that does not stop.
constexpr Nanos kWarnOfLingeringAfter = std::chrono::seconds(5);

}  // namespace

Closer::Closer(const Parts& parts, BackgroundWait& background)
    : parts_(parts),
      context_(parts.context),
      env_(context_.env()),
      operations_(parts.operations),
      held_(parts.held),
      releases_(parts.rounds.background()),
      background_(background),
      life_(context_.life) {}

template <class F>
void Closer::each_close(F f) {
    operations_.each([&](OperationState& each) {
        if (each.stage == CallStage::closing) f(each);
    });
}

// ---- the machine's events and steps ----

void Closer::start(OperationState& operation) {
    operation.stage = CallStage::closing;
    if (operation.closing.kind == Kind::shutdown) {
        causes_.shutdown = true;
        env_.arm(operation.timer(), operation.deadline);
    }
    if (operation.closing.exits()) context_.end_warnings_about_locks();
    held_.lose_expired(operation.called_at);
    if (close(operation.closing)) advance();
}

void Closer::on_out_of_memory() {
    causes_.out_of_memory = true;
    releases_.give_up();
    if (close({Kind::out_of_memory})) advance();
}

/// Returns true if the service has begun to drain.
bool Closer::close(const Closing& how) {
    const bool was_connected = !life_.is_connecting();
    switch (life_.on_close(how.may_linger())) {
        case Step::wait:
            return false;
        case Step::reply:
            reply();
            return false;
        case Step::end_calls:
            end_calls(how, was_connected);
            break;
        case Step::drain:
            break;
    }
    if (!drain_)
        drain_.emplace(context_.call_limits().of_drain(background_.exit_waited()),
                       env_.event_now());
    drain_->on_written(env_.now());
    return true;
}

/// Runs after each close, regularly while the service drains, and when its work has ended.
void Closer::advance() {
    if (life_.is_closed()) return;
    if (life_.lingers() && !has_work()) close({Kind::under_work});
    // A destructor may be a part of the exit. The events of its close are queued by now.
    if (causes_.destructor) {
        releases_.update();
        if (releases_.is_pending()) background_.fall_silent();
    }
    if (life_.drains() && keeps_draining()) return;
    drain_.reset();
    life_.on_drained();
    if (life_.is_closed()) return disconnect();
    reply();
    // HeldLocks reports the end of the last lock, but nobody reports that of a call or a grace.
    if (!held_.lingers()) env_.arm(timer_, env_.event_now() + Drain::kPollEvery);
}

// ---- ending calls ----

/// Ends all calls and locks, except those of the work that the service lingers for (rule R6).
void Closer::end_calls(const Closing& how, bool was_connected) {
    context_.front().on_closed();
    parts_.adopter.close();
    parts_.passwords.close();
    bool lingers = held_.linger(how, timer_);
    const bool finishes_releases = how.kind == Kind::shutdown && was_connected;
    operations_.each([&](OperationState& operation) {
        if (operation.target() == Target::life) return;
        if (finishes_releases && operation.verb == Verb::release_token) {
            lingers = true;
        } else if (!held_.lingers() || !is_for_work(operation)) {
            end_call(operation);
        }
    });
    held_.close(how);
    lingers = lingers || held_.is_in_exit_grace();
    parts_.acquirer.close();
    context_.front().on_lingering(lingers);
    life_.on_calls_ended(lingers);
    if (lingers) return env_.arm(lingering_timer_, env_.event_now() + kWarnOfLingeringAfter);
    env_.disarm(lingering_timer_);
    parts_.restarts.close();
    // A release that waits for a reconnect may need a new password (rule R13).
    releases_.update();
    if (!releases_.is_pending()) parts_.password_requests.close();
}

/// Its lease undoes what the operation has done on the nodes.
void Closer::end_call(OperationState& operation) {
    parts_.burst.remove(operation);
    parts_.retries.remove(operation);
    operation.survey.reset();
    operation.next_extension = nullptr;
    if (Lease* const lease = std::exchange(operation.lease, nullptr);
        lease != nullptr && lease->operation == &operation) {
        detach_lease(*lease, operation);
    }
    parts_.acquirer.leave(operation);
    operations_.fail(operation, refusal());
}

bool Closer::is_for_work(const OperationState& operation) const {
    switch (operation.target()) {
        case Target::handle:
            return operation.lease != nullptr && operation.lease->use() != Use::closed &&
                   operation.lease->hold() != Hold::closed;
        case Target::records:
            return operation.marks->request.of_running_job;
        case Target::name:
            if (operation.verb != Verb::release_token) break;
            // The program may give its last locks up by their tokens (rule R6).
            return held_.lingers();
        case Target::life:
        case Target::service:
        case Target::nodes:
            break;
    }
    return false;
}

bool Closer::has_work() {
    bool has_calls = false;
    operations_.each([&](OperationState& each) { has_calls |= each.stage != CallStage::closing; });
    return has_calls || held_.lingers() || held_.is_in_exit_grace();
}

Error Closer::refusal() const {
    if (!causes_.out_of_memory) return closed_error();
    return {Errc::closed, "the service closed itself, because memory ran out; open another one"};
}

// ---- draining ----

/// Returns false when there is nothing more to wait for, or no more time.
bool Closer::keeps_draining() {
    std::vector<NodeReport> lines;
    Nanos round_trip{0};
    for (std::size_t i = 0; i < context_.nodes().size(); ++i) {
        const auto& node = context_.nodes()[i];
        const std::size_t pending_undos = node->pending_undos() + parts_.rounds.swaps().pending(i);
        if (pending_undos == 0) continue;
        const nodes::NodeStatus status = node->status();
        // The undos of a server that is down become fewer too, as they expire.
        if (status.ready || status.backlog > 0) drain_->note(i, pending_undos, env_.event_now());
        round_trip = std::max(round_trip, status.round_trip.value_or(Nanos{0}));
        lines.push_back(unconfirmed_report(status, node->label(), pending_undos));
    }
    const Nanos moment =
        protocol::minority_silence(context_.settings().abilities.patience, round_trip);
    Instant end = drain_->end(is_minority(lines) ? moment : Nanos::max());
    if (env_.event_now() >= end && !is_minority(lines)) end = await_outage_until(lines);
    if ((!lines.empty() || has_last_steps()) && env_.event_now() < end) {
        env_.arm(timer_, std::min(end, env_.event_now() + Drain::kPollEvery));
        return true;
    }
    unconfirmed_ = std::move(lines);
    if (!is_minority(unconfirmed_)) {
        const std::string limit = context_.call_limits().has_drain_timeout()
                                      ? std::format("within {}", spelled("drain_timeout"))
                                      : "in time";
        failure_ = unconfirmed_error(
            context_, "closed, but too few nodes confirmed the releases " + limit, unconfirmed_);
    }
    warn_of_minority();
    return false;
}

/// These get the same moment as a minority. Most leaders that were told to stop have done so by
/// then.
bool Closer::has_last_steps() const {
    const bool has_only_calls = life_.lingers() && !held_.lingers() && !held_.is_in_exit_grace();
    return parts_.restarts.is_sharing() || parts_.acquirer.is_leaving() ||
           held_.lingers_for_term() || has_only_calls;
}

/// The last releases of a shutdown outlast a short outage, but a close keeps its limit (rule R10).
Instant Closer::await_outage_until(const std::vector<NodeReport>& lines) {
    if (context_.call_limits().has_drain_timeout()) return Instant::min();
    releases_.update();
    if (releases_.is_pending()) {
        fail_overdue_shutdowns(lines);
        return Instant::max();
    }
    std::optional<Instant> limit;
    each_close([&](const OperationState& each) {
        const bool waits = each.closing.kind == Kind::shutdown;
        limit = std::min(limit.value_or(Instant::max()), waits ? each.deadline : Instant::min());
    });
    if (!limit || *limit <= env_.event_now() || causes_.destructor ||
        !context_.call_limits().has_grace())
        return Instant::min();
    parts_.rounds.outage().on_failure();
    return std::min(*limit, parts_.rounds.outage().grace_end());
}

bool Closer::is_minority(const std::vector<NodeReport>& nodes) const {
    return std::ssize(nodes) <= context_.node_count() - protocol::quorum(context_.node_count());
}

void Closer::disconnect() {
    env_.disarm(timer_);
    releases_.give_up();
    parts_.gauges.stop();
    parts_.passwords.close();
    parts_.password_requests.close();
    parts_.rounds.swaps().close();
    parts_.rounds.outage().close();
    for (const auto& node : context_.nodes()) node->close();
    context_.front().on_nodes_closed();
}

// ---- results and warnings ----

void Closer::reply() {
    operations_.each([&](OperationState& each) {
        if (each.stage == CallStage::flushing) return background_.poll(each);
        if (each.stage != CallStage::closing) return;
        // A shutdown also waits for the work (rule R10).
        if (life_.lingers() && each.closing.kind == Kind::shutdown) return;
        // Some frameworks kill the process next, so a later warning would never appear.
        if (life_.lingers() && each.closing.kind == Kind::by_user) warn_of_lingering();
        if (is_minority(unconfirmed_)) return operations_.complete(each, Result<void>());
        operations_.fail(each, *failure_);
    });
}

/// If only releases are left, they have limits of their own (rule R10).
void Closer::on_shutdown_limit(OperationState& shutdown) {
    const std::string names = held_.lingering_names(/*only_work=*/false);
    if (names.empty()) return;
    operations_.fail(
        shutdown,
        Error(Errc::timed_out, "the shutdown timed out, and these locks are still held: " + names));
}

/// The caller's timeout holds. The releases continue, and the exit still waits for them.
void Closer::fail_overdue_shutdowns(const std::vector<NodeReport>& lines) {
    each_close([&](OperationState& each) {
        if (each.closing.kind != Kind::shutdown || env_.event_now() < each.deadline) return;
        operations_.fail(
            each, unconfirmed_error(
                      context_,
                      "the shutdown timed out, and some releases are still waiting for the servers",
                      lines));
    });
}

/// The locks are free, so a program that merely exits gets no warning.
void Closer::warn_of_minority() {
    bool user_waits = false;
    each_close([&](const OperationState& each) {
        user_waits |= each.closing.kind == Kind::by_user || each.closing.kind == Kind::shutdown;
    });
    if (!is_minority(unconfirmed_) || causes_.destructor || !user_waits) return;
    for (const NodeReport& line : unconfirmed_) {
        context_.notice(line.node +
                        " had not confirmed all releases when the service closed. The "
                        "other servers have, so these locks are free");
    }
}

void Closer::warn_of_lingering() {
    const std::string names = held_.lingering_names(/*only_work=*/true);
    if (names.empty() || std::exchange(has_named_lingering_, true)) return;
    const std::string text =
        "the service is closed, but keeps these locks until the program releases them: " + names;
    // A destructor may be a part of the exit, which has destroyed the program's logger (rule R13).
    causes_.destructor ? env_.warn(text) : context_.notice(text);
}

}  // namespace quorumlock::detail
