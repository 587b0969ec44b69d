#include "lib/service/loop/holding/held_locks.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "lib/base/error_parts.h"
#include "lib/protocol/fate_at_close.h"
#include "lib/service/errors.h"
#include "lib/service/loop/hold_reports.h"

namespace quorumlock::detail {

namespace {

constexpr Nanos kCompleteVotesAfter = std::chrono::milliseconds(50);
/// A cap, because a round trip that was measured while a process was paused is far too long.
constexpr Nanos kCompleteVotesBy = std::chrono::milliseconds(500);
/// The least time between two rounds that confirm restored keys. A node that drops every key must
/// not keep its holders busy.
constexpr Nanos kBetweenProofs = std::chrono::milliseconds(50);
/// Confirmations are timed like default renewals.
constexpr protocol::RenewalPlan kConfirmations{};
constexpr int kRetriesPerTtl = 100;
constexpr int kMaxSearchedLeases = 1000;

/// A confirmation is an extension that leaves the expiry alone. A lock needs one if it outlasts
/// max_ttl, which is all that a quarantine covers (rule E8), or to make a restored key a vote
/// (rule H4).
bool needs_confirmation(const Lease& lease) { return lease.is_long() || lease.keys.awaits_round(); }
bool is_downgrading(const Lease& lease) { return Round::is_open(lease, nodes::Step::swap); }
/// A downgrade sets the expiry too.
bool is_extending(const Lease& lease) {
    return Round::is_open(lease, nodes::Step::extend) || is_downgrading(lease);
}
bool is_due(const Lease& lease, Instant now) {
    return now >= std::min(lease.renew_at, lease.confirm_at);
}
bool is_in_use(const Lease& lease) { return lease.is_tracked && lease.use() != Use::closed; }
/// A release that is still open may fail, so this is true only once the hold's end is reported.
bool is_released_by_token(const Lease& lease) {
    return lease.released_by_token && lease.held_since == Instant::max();
}
bool was_held_at(const Lease& lease, Instant time) {
    return lease.is_tracked && time < lease.validity_end();
}

std::string_view loss_text(const Lease& lease, Instant now, bool by_downgrade) {
    if (by_downgrade) {
        return "was lost, and another client may hold it now; no majority has confirmed its "
               "downgrade";
    }
    if (now < lease.validity_end())
        return "was lost, and another client may hold it now; it was removed before its expiry";
    if (!lease.renewal.on() && !lease.is_long()) {
        return "has expired or was removed, and another client may hold it now; to keep a lock for "
               "longer than its TTL, set the option renew";
    }
    return "was lost, and another client may hold it now; it expired before it could be renewed";
}

protocol::WorkAtClose work_at(const Closing& how) {
    using protocol::WorkAtClose;
    if (how.kind == Closing::Kind::out_of_memory) return WorkAtClose::unaware;
    if (how.kind == Closing::Kind::now) return WorkAtClose::has_ended;
    return how.exits() ? WorkAtClose::ends_with_exit : WorkAtClose::continues;
}

}  // namespace

Error not_held_error(Hold hold, bool has_expired) {
    if (hold == Hold::lost)
        return {Errc::lost, has_expired ? "the lock is lost: it has expired" : "the lock is lost"};
    return {Errc::not_held, "the lock was already released"};
}

HeldLocks::HeldLocks(Context& context, GaugeWatch& gauges, Operations& operations, Leases& leases,
                     Rounds& rounds, RetryQueue& retries, Acquirer& acquirer,
                     RestartWatch& restarts)
    : context_(context),
      env_(context.env()),
      settings_(context.settings()),
      observations_(context.observations()),
      gauges_(gauges),
      operations_(operations),
      leases_(leases),
      rounds_(rounds),
      retries_(retries),
      acquirer_(acquirer),
      restarts_(restarts) {
    restarts_.restorer().report_to(*this);
    leases_.report_to(*this);
}

void HeldLocks::begin(Lease& lease, const Renewal& renewal) {
    lease.is_tracked = true;
    ++rounds_.outage().held_locks;
    restarts_.on_lock_used(lease);
    lease.held_since = env_.event_now();
    if (observations_ != nullptr) observations_->on_hold();
    if (renewal.on) lease.renewal.begin(renewal.every, renewal.max_hold, env_.event_now());
    plan_renewal(lease);
    rounds_.notes().on_granted(lease);
    lease.keys.on_granted(lease.holders(), context_.all_nodes());
    watch(lease);
}

void HeldLocks::plan_renewal(Lease& lease) {
    const auto next = [&](const protocol::RenewalPlan& plan) {
        return plan.after_success(env_.event_now(), lease.validity_end(), context_.random());
    };
    lease.confirm_at =
        needs_confirmation(lease) ? next(kConfirmations) : protocol::RenewalPlan::kNever;
    if (lease.renewal.on()) lease.renew_at = next(lease.renewal);
}

/// A failed renewal is retried until the lock expires (rule E6). The pauses are short, because they
/// decide how long an outage the lock survives.
void HeldLocks::retry_renewal(Lease& lease) {
    rounds_.outage().on_lock_at_risk(lease.validity_end(), settings_.trusted(lease.renew_ttl));
    if (!lease.renewal.on() && !needs_confirmation(lease)) return;
    const Instant now = env_.event_now();
    const std::uint64_t random = context_.random();
    const auto retry_at = [&](const protocol::RenewalPlan& plan) {
        return plan.after_failure(now, lease.validity_end(), random,
                                  settings_.trusted(lease.renew_ttl) / kRetriesPerTtl);
    };
    if (lease.renewal.on()) lease.renew_at = retry_at(lease.renewal);
    if (needs_confirmation(lease)) lease.confirm_at = retry_at(kConfirmations);
    rounds_.outage().expedite_reconnects();
}

/// Confirms the lock soon, because a restored key is not a vote until then (rule H4).
void HeldLocks::plan_proof(Lease& lease) {
    if (!lease.keys.awaits_round()) return;
    lease.confirm_at = std::min(lease.confirm_at, std::max(env_.event_now(), lease.prove_from));
}

void HeldLocks::on_key_returned(Lease& lease) {
    if (lease.hold() != Hold::held) return;
    rounds_.notes().on_key_returned(lease);
    plan_proof(lease);
    watch(lease);
}

/// The Restorer may have put the key back since the node answered `absent` (rule H1).
void HeldLocks::on_repair_refused(Lease& lease, int node) {
    if (lease.hold() == Hold::held) restarts_.restorer().check_owner(lease, node);
}

void HeldLocks::watch(Lease& lease) {
    Instant at = std::min(lease.note_at, lease.validity_end());
    if (!lease.renewal_queued) at = std::min({at, lease.renew_at, lease.confirm_at});
    if (lease.keys.lacks_votes()) {
        // By then the slower nodes have answered, and other clients have undone their attempts.
        const Nanos moment = std::min(kCompleteVotesAfter, lease.renew_ttl / 4);
        at = std::min(
            at, env_.event_now() + std::clamp(2 * rounds_.round_trip(), moment, kCompleteVotesBy));
    }
    env_.arm(WatchedLease::of(lease), at);
}

void HeldLocks::on_lease_timer(Lease& lease) {
    if (lease.hold() != Hold::held) return;
    const Instant now = env_.event_now();
    // The local clock decides, so the holder is notified even if all nodes hang (rule L1).
    if (now >= lease.validity_end()) return lose(lease);
    if (is_downgrading(lease)) return env_.arm(WatchedLease::of(lease), lease.validity_end());
    // Put the key on the remaining nodes too. Otherwise one restart could end a lock that won a
    // bare majority (rule H3).
    if (lease.keys.take_missing()) {
        restarts_.restorer().restore(lease, context_.all_nodes().minus(lease.holders()));
    }
    if (now >= lease.note_at) rounds_.notes().write(lease);
    if (is_due(lease, now) && (is_extending(lease) || renewals_.admits(lease))) renew(lease);
    watch(lease);
}

void HeldLocks::on_renewal_room(Lease& lease) {
    if (lease.hold() != Hold::held) return;
    const Instant now = env_.event_now();
    // max_hold may have passed during the wait for room (rule E5).
    if (!lease.renewal.lasts_at(now)) lease.renew_at = protocol::RenewalPlan::kNever;
    if (is_due(lease, now) && now < lease.validity_end() && !is_downgrading(lease)) renew(lease);
    watch(lease);
}

/// A renewal replaces a confirmation, and an extension by the user replaces both.
void HeldLocks::renew(Lease& lease) {
    const Nanos ttl = lease.renew_at == protocol::RenewalPlan::kNever ? Nanos{0} : lease.renew_ttl;
    lease.renew_at = lease.confirm_at = protocol::RenewalPlan::kNever;
    if (!is_extending(lease)) extend(lease, ttl, /*renewal=*/true);
}

void HeldLocks::start_extend(OperationState& operation, Lease& lease) {
    const bool has_expired = env_.event_now() >= lease.validity_end();
    if (lease.hold() == Hold::held && has_expired) lose(lease);
    // A lost lock is never revived: another client may have held it since (rule E4).
    if (lease.hold() != Hold::held) {
        if (lease.hold() == Hold::lost) context_.on_loss_told();
        operation.lease = nullptr;
        operations_.fail(operation, noting_evictions(not_held_error(lease.hold(), has_expired),
                                                     lease.met_evictions()));
        return;
    }
    if (is_extending(lease)) {
        // One round at a time, so that a RELEASE or a later extension never overlaps an older one.
        OperationState** end = &lease.next_extension;
        while (*end != nullptr) end = &(*end)->next_extension;
        *end = &operation;
        operation.stage = CallStage::behind_extension;
        return;
    }
    operation.stage = CallStage::asking;
    attach_lease(lease, operation);
    operation.lacked_votes = lease.keys.is_new() && lease.holders() != context_.all_nodes();
    if (operation.verb == Verb::downgrade) return downgrade(lease);
    extend(lease, operation.ttl, /*renewal=*/false);
}

void HeldLocks::extend(Lease& lease, Nanos ttl, bool renewal) {
    const Nanos left = lease.validity_end() - env_.event_now();
    const Nanos limit = rounds_.extension_limit(ttl > Nanos{0} ? ttl : lease.ttl, left);
    const bool proves = renewal && lease.keys.awaits_round();
    lease.prove_from = proves ? env_.event_now() + kBetweenProofs : Instant{};
    rounds_.extension(lease, *this).start(ttl, limit, renewal);
    leases_.publish_stats();
}

void HeldLocks::on_extended(Extension& extension) {
    Lease& lease = extension.lease();
    const protocol::ExtendDecision decision = extension.decision();
    if (decision == protocol::ExtendDecision::extended) {
        restarts_.on_lock_used(lease);
        rounds_.notes().on_extended(lease);
        lease.released_by_token = false;  // If such a release has failed, the hold goes on.
        plan_renewal(lease);
        plan_proof(lease);
    } else if (decision == protocol::ExtendDecision::no_quorum) {
        // Rules E3, E6: the lock stays valid, and the renewal is tried again until the expiry.
        retry_renewal(lease);
    } else {
        lose(lease);
    }
    if (lease.hold() == Hold::held) watch(lease);
    const OperationState* const operation = lease.operation;
    Result<void> result;
    if (decision != protocol::ExtendDecision::extended && (observations_ || operation != nullptr)) {
        result = extend_error(decision, extension.report());
    }
    if (observations_ && operation == nullptr && !extension.only_confirms()) {
        observations_->on_renewal(lease, result);
    }
    end_turn(lease, std::move(result));
    leases_.recycle_if_unused(lease);
}

void HeldLocks::downgrade(Lease& lease) {
    if (lease.token().shared()) return end_turn(lease, {});
    rounds_.take(downgrades_, lease, *this)
        .start(rounds_.time_limit(lease.ttl), limit_of(*lease.operation, lease));
}

/// After a partial swap, neither token is sure to have a majority. The lock is then lost, and both
/// are undone (rule C6).
void HeldLocks::on_downgrade_decided(Downgrade& round, Downgrade::Outcome outcome) {
    Lease& lease = round.lease();
    const bool is_gone = outcome == Downgrade::Outcome::gone;
    const bool broken = outcome == Downgrade::Outcome::broken || is_gone;
    const bool has_expired = env_.event_now() >= lease.validity_end();
    if (broken || has_expired) lose(lease, Hold::lost, /*by_downgrade=*/!is_gone && !has_expired);
    Result<void> result;
    if (outcome == Downgrade::Outcome::swapped) {
        round.commit();
        // A server may have restarted since it swapped, so this asks all of them.
        restarts_.restorer().restore(lease, context_.all_nodes());
        acquirer_.on_free(lease, /*refused=*/{}, /*released=*/false);
    } else {
        result = downgrade_error(broken, round.report());
    }
    if (lease.hold() == Hold::held) {
        watch(lease);
    } else if (!broken) {
        result = not_held_error(lease.hold(), has_expired);
    }
    if (broken) rounds_.undo(lease);
    end_turn(lease, std::move(result));
}

/// Completes the lease's operation, if it has one, and starts those that have waited for its round.
void HeldLocks::end_turn(Lease& lease, Result<void> result) {
    OperationState* next = std::exchange(lease.next_extension, nullptr);
    if (lease.operation != nullptr) end_call(lease, std::move(result));
    while (next != nullptr) {
        OperationState& waiting = *next;
        next = std::exchange(waiting.next_extension, nullptr);
        start_extend(waiting, lease);
    }
}

void HeldLocks::end_call(Lease& lease, Result<void> result) {
    OperationState& operation = *lease.operation;
    detach_lease(lease, operation);
    if (result) return operations_.complete(operation, std::move(result));
    retries_.retry_or_fail(operation, std::move(result).error(), limit_of(operation, lease),
                           lease.hold() == Hold::none ? nullptr : &lease);
}

Instant HeldLocks::limit_of(const OperationState& operation, const Lease& lease) const {
    protocol::Call call{protocol::CallKind::extension, operation.started, lease.ttl};
    if (operation.verb == Verb::downgrade) call.kind = protocol::CallKind::downgrade;
    if (lease.hold() != Hold::none) call.validity_end = lease.validity_end();
    return settings_.call_limits.of(call);
}

/// The lock was given up, so the current extension and those that wait for it fail.
void HeldLocks::fail_extensions(Lease& lease) {
    // The nodes will have swapped when the next command arrives.
    if (is_downgrading(lease)) static_cast<Downgrade*>(lease.round)->commit();
    OperationState* next = std::exchange(lease.next_extension, nullptr);
    if (OperationState* current = lease.operation; current != nullptr && is_extending(lease)) {
        detach_lease(lease, *current);
        operations_.fail(*current, not_held_error(Hold::let_go));
    }
    while (next != nullptr) {
        OperationState& waiting = *next;
        next = std::exchange(waiting.next_extension, nullptr);
        waiting.lease = nullptr;
        operations_.fail(waiting, not_held_error(Hold::let_go));
    }
}

void HeldLocks::on_release(Lease& lease) {
    observe_hold_end(lease, HoldEnd::released);
    fail_extensions(lease);
    env_.disarm(WatchedLease::of(lease));
}

/// Returns the lease of the handle whose lock `bare` releases, or null. Only a shutdown is worth a
/// long search.
Lease* HeldLocks::find_own(const Lease& bare) const {
    int left = bare.with_successors ? 0 : kMaxSearchedLeases;  // A break is a loss.
    for (Lease* lease = leases_.first(); lease != nullptr; lease = List<Lease>::next(*lease)) {
        if (--left < 0 && !lingers()) break;
        if (lease->token() == bare.token() && lease->hold() != Hold::none &&
            lease->resource() == bare.resource())
            return lease;
    }
    return nullptr;
}

/// The program gives the lock up with this call. A renewal may miss the key before the result.
void HeldLocks::on_release_by_token(const Lease& bare, Instant called_at) {
    Lease* const lease = bare.with_successors ? nullptr : find_own(bare);
    if (lease != nullptr && was_held_at(*lease, called_at)) lease->released_by_token = true;
}

/// A shutdown must not wait for a handle whose lock the program has released by its token.
void HeldLocks::on_released_by_token(const Lease& bare, Instant called_at) {
    Lease* const lease = find_own(bare);
    if (lease == nullptr) return;
    if (was_held_at(*lease, called_at)) {
        lease->released_by_token = true;  // A renewal may have succeeded since the call.
        report_hold(context_, *lease, HoldEnd::released, LossKind::known);
    }
    if (lingers()) lose(*lease, Hold::closed);
}

/// An attempt has failed, so the hold goes on until a retry begins. After the validity it stays a
/// release, because the call was in time.
void HeldLocks::on_token_not_held(const Lease& bare) {
    Lease* const lease = find_own(bare);
    if (lease == nullptr || env_.event_now() >= lease->validity_end()) return;
    lease->released_by_token = false;
    // The call tells the program of the loss. After an outage, an earlier attempt may have removed
    // the key. And a holder that watches learns of it from lose().
    const bool is_missing =
        static_cast<const Release*>(bare.round)->decision() == protocol::ReleaseDecision::not_held;
    if (is_missing && !bare.operation->failed && !context_.front().is_watched(*lease))
        report_hold(context_, *lease, HoldEnd::lost, LossKind::known);
}

/// The lock is not ours, so may_hold() stays empty, and nothing undoes it (rule R1).
void HeldLocks::start_extend_by_token(OperationState& operation) {
    const Nanos ttl = operation.ttl;
    Lease& lease = leases_.take(operation, operation.token, ttl);
    // An extension must find the lock even after a hand-over (rule P5).
    lease.with_successors = operation.token != kReaders;
    rounds_.extension(lease, *this).start(ttl, rounds_.time_limit(ttl), /*renewal=*/false);
    leases_.publish_stats();
}

void HeldLocks::on_handle_dropped(Lease& lease) {
    let_go(lease);
    --lease.users;
    leases_.recycle_if_unused(lease);
}

void HeldLocks::let_go(Lease& lease) {
    const bool detached = lease.hold() == Hold::detached;
    const bool was_held = lease.is_tracked && env_.event_now() < lease.validity_end();
    observe_hold_end(lease, detached ? HoldEnd::detached : HoldEnd::dropped);
    exit_grace_.end(lease);
    if (context_.life.is_closed()) {
        rounds_.forget(lease);
    } else if (!Release::is_under_way(lease) && !lease.release_queued) {
        fail_extensions(lease);
        if (detached) {
            // Update the restart record now, because nothing renews it for a detached lock
            // (rule G4).
            restarts_.on_lock_used(lease);
            rounds_.forget(lease);
            acquirer_.on_free(lease, /*refused=*/{}, /*released=*/false);
        } else {
            const NodeSet refused = context_.all_nodes().minus(lease.keys.may_hold());
            if (was_held) rounds_.background().on_dropped(lease);
            rounds_.undo(lease);  // Even a lost lock may have left keys (rule R3).
            acquirer_.on_free(lease, refused, /*released=*/true);
        }
    }
}

/// Rule G7. The key that was put back must not keep others from a lock that was broken.
void HeldLocks::on_taken_over(Lease& lease) {
    if (lease.keys.unproven(0)) {
        context_.node(0).undo(lease.resource(), lease.token(), lease.ttl);
    }
    lose(lease);
}

/// From now on held() is false, and the token of lost() is stopped (rules E4, L1, L2).
void HeldLocks::lose(Lease& lease, Hold end, bool by_downgrade) {
    if (end == Hold::lost && lease.hold() == Hold::held && !by_downgrade &&
        env_.event_now() < lease.validity_end() && context_.has_evicting_server())
        lease.note_evictions();
    if (!lease.end_hold(end)) return;
    env_.disarm(WatchedLease::of(lease));
    const bool watched = context_.front().is_watched(lease);
    // The end of a block returns the loss.
    const bool is_told = lease.operation != nullptr || lease.use() == Use::work;
    const LossKind kind = watched || is_told ? LossKind::known : LossKind::unnoticed;
    const bool is_loss = observe_hold_end(
        lease, end == Hold::closed ? HoldEnd::closed : HoldEnd::lost, kind, by_downgrade);
    acquirer_.on_free(lease, context_.all_nodes().minus(lease.keys.may_hold()), /*released=*/false);
    context_.front().on_lost(lease);
    // An alert from the metrics sends its reader to the log, even if the program has stopped its
    // work.
    if (!is_loss || (watched && observations_ == nullptr)) return;
    std::string text(loss_text(lease, env_.event_now(), by_downgrade));
    if (lease.met_evictions()) text += kEvictionRemark;
    context_.warn_about_lock(lease.resource(), text, kind);
}

void HeldLocks::lose_expired(Instant called_at) {
    for (Lease* lease = leases_.first(); lease != nullptr; lease = List<Lease>::next(*lease)) {
        if (lease->is_tracked && called_at >= lease->validity_end()) lose(*lease);
    }
}

bool HeldLocks::observe_hold_end(Lease& lease, HoldEnd end, LossKind kind, bool by_downgrade) {
    if (!lease.is_tracked) return false;
    const bool lingered = lingers() && is_in_use(lease);
    --rounds_.outage().held_locks;
    lease.is_tracked = false;
    if (lingered && lease.is_term) --lingering_terms_;
    if (lingered && --lingering_ == 0) env_.arm(*lingered_, env_.event_now());
    if (observations_ != nullptr) observations_->on_hold_end();
    if (context_.life.is_ending() && end == HoldEnd::lost) end = HoldEnd::closed;
    const bool is_loss = report_hold(context_, lease, end, kind, by_downgrade);
    if (observations_ != nullptr && lease.is_term) observations_->on_term_end(lease, end);
    gauges_.update();
    return is_loss;
}

bool HeldLocks::linger(const Closing& how, env::Timer& ended) {
    lingering_ = lingering_terms_ = 0;
    lingered_ = &ended;
    for (Lease* lease = leases_.first(); lease != nullptr; lease = List<Lease>::next(*lease)) {
        const bool is_spared = how.may_linger() && lease->is_tracked;
        lease->settle_use(is_spared && !is_released_by_token(*lease) ? Use::work : Use::closed);
        if (!is_spared || !is_in_use(*lease)) continue;
        ++lingering_;
        if (!lease->is_term) continue;
        ++lingering_terms_;
        // Tell the leader to stop, or it would work forever. Its lock stays until it has.
        context_.front().on_lost(*lease);
    }
    return lingers();
}

void HeldLocks::close(const Closing& how) {
    std::vector<Lease*> leases;
    for (Lease* lease = leases_.first(); lease != nullptr; lease = List<Lease>::next(*lease)) {
        // A shutdown lets a release by token finish.
        if (lease->operation != nullptr && lease->operation->verb == Verb::release_token) continue;
        if (!lingers() || lease->use() == Use::closed) leases.push_back(lease);
    }
    for (Lease* const lease : leases) close_lock(*lease, how);
    if (!lingers()) renewals_.clear();
    if (how.kind != Closing::Kind::before_exit) exit_grace_.end_all();
}

/// Other threads may still change the lease, so the order of the reads matters. Work may become
/// `until_expiry`, and the holder may detach the lock until it is settled.
void HeldLocks::close_lock(Lease& lease, const Closing& how) {
    lease.next_extension = nullptr;
    protocol::LockAtClose lock;
    const Hold was = lease.hold();
    lock.is_held = was == Hold::held;
    lock.has_work = was != Hold::let_go && lease.use() == Use::work;
    const Instant delay_end = lease.exit_keeps_until;
    lock.has_delay = lock.is_held && delay_end > env_.event_now();
    if (lock.has_delay && how.kind != Closing::Kind::out_of_memory)  // An Error allocates.
        lock.delay_is_refused = check_delay(delay_end - env_.event_now(), settings_).has_value();
    lock.outlasts_process = was != Hold::let_go && lease.use() == Use::until_expiry;
    lock.worker_exits = how.exiting != 0 && lease.worker == how.exiting;
    lose(lease, Hold::closed);
    // A lock that was lost before now reports `closed`, unless work must still learn of the loss.
    if (!lock.has_work) lease.settle(Hold::closed);
    lock.is_detached = lease.hold() == Hold::detached;

    switch (protocol::fate_at_close(lock, work_at(how), settings_.abilities.swap)) {
        case protocol::Fate::release_after_delay:
            lease.kept_until = delay_end;
            [[fallthrough]];
        case protocol::Fate::release:
            rounds_.undo(lease);
            break;
        case protocol::Fate::exit_grace:
            if (lock.has_delay) lease.kept_until = delay_end;
            exit_grace_.begin(lease);
            break;
        case protocol::Fate::leave_until_expiry:
            rounds_.forget(lease);
            break;
    }
    leases_.recycle_if_unused(lease);
}

std::string HeldLocks::lingering_names(bool only_work) const {
    constexpr std::size_t kMaxNames = 20;
    std::set<std::string_view> names;
    for (Lease* lease = leases_.first(); lease != nullptr; lease = List<Lease>::next(*lease)) {
        const bool is_held = lease->hold() == Hold::held;
        if (only_work ? is_held && lease->use() == Use::work : is_held || exit_grace_.keeps(*lease))
            names.insert(lease->resource().substr(settings_.options.prefix.size()));
    }
    std::string text;
    std::size_t shown = 0;
    for (const std::string_view name : names) {
        if (shown == kMaxNames)
            return text + " and " + std::to_string(names.size() - shown) + " more";
        text += (shown++ == 0 ? "\"" : ", \"") + printable(std::string(name)) + '"';
    }
    return text;
}

}  // namespace quorumlock::detail
