#include "lib/service/loop/holding/releaser.h"

#include <optional>
#include <utility>

#include "lib/base/error_parts.h"
#include "lib/service/errors.h"

namespace quorumlock::detail {

using protocol::ReleaseKind;

namespace {

/// Returns true if a handle's lock was valid until this release was called.
bool was_valid(const OperationState& release, const Lease& lease) {
    return lease.hold() == Hold::let_go &&
           (lease.was_given_up_in_time() || release.started < lease.validity_end());
}

ReleaseKind release_kind(const OperationState& release, const Lease& lease) {
    if (lease.hold() == Hold::none) return ReleaseKind::bare_token;
    if (release.ttl > Nanos{0} || lease.kept_until != Instant{}) return ReleaseKind::delayed;
    return was_valid(release, lease) ? ReleaseKind::valid_handle : ReleaseKind::invalid_handle;
}

}  // namespace

Releaser::Releaser(Context& context, Operations& operations, Leases& leases, Rounds& rounds,
                   RetryQueue& retries, Acquirer& acquirer, RestartWatch& restarts, HeldLocks& held)
    : context_(context),
      env_(context.env()),
      operations_(operations),
      leases_(leases),
      rounds_(rounds),
      retries_(retries),
      acquirer_(acquirer),
      restarts_(restarts),
      held_(held) {}

void Releaser::start(OperationState& operation, Lease& lease) {
    if (operation.failed) {
        lease.keys.assume(operation.failed->had_key);
        operation.ttl =
            lease.kept_until == Instant{} ? Nanos{0} : lease.kept_until - env_.event_now();
    }
    if (Release::is_under_way(lease) || lease.keys.may_hold().empty()) {
        operation.lease = nullptr;
        operations_.fail(operation, not_held_error(Hold::let_go));
        return;
    }
    held_.on_release(lease);
    if (operation.ttl > Nanos{0}) return start_delayed(operation, lease);
    attach_lease(lease, operation);
    const NodeSet refused = context_.all_nodes().minus(lease.keys.may_hold());
    round_for(operation, lease).start(rounds_.time_limit(lease.ttl));
    leases_.publish_stats();
    acquirer_.on_free(lease, refused, /*released=*/true);
}

void Releaser::keep_for(Lease& lease, Nanos delay) {
    if (lease.keys.may_hold().empty() || lease.release_queued) return;
    lease.kept_until = env_.event_now() + delay;
    on_keeping(delay);
}

/// Swaps in a fresh token whose TTL is the delay. That can also shorten the lock, and no late
/// extension or undo of the old token affects it (rule R8).
void Releaser::start_delayed(OperationState& operation, Lease& lease) {
    if (const std::optional<Token> kept = operation.failed ? operation.token : fresh_token(env_)) {
        operation.token = *kept;
        attach_lease(lease, operation);
        round_for(operation, lease)
            .start_delayed(lease.token().shared() ? kept->for_reader() : *kept, operation.ttl,
                           rounds_.time_limit(lease.ttl));
    } else {
        rounds_.undo(lease);  // This waits for the end of the delay.
        operation.lease = nullptr;
        operations_.fail(
            operation,
            Error(Errc::no_quorum, "no token could be made: the system's random generator failed"));
    }
    leases_.publish_stats();
    acquirer_.on_free(lease, /*refused=*/{}, /*released=*/false);
}

/// Without a handle, any node may have the token.
void Releaser::start_by_token(OperationState& operation) {
    const Nanos ttl = context_.settings().options.max_ttl;
    Lease& lease = leases_.take(operation, operation.token, ttl);
    lease.keys.assume(operation.failed ? operation.failed->had_key : context_.all_nodes());
    // A break must find the lock even after a hand-over. A plain release must leave the receiver
    // alone (rule P5).
    lease.with_successors = operation.broken_by != nullptr && operation.token != kReaders;
    held_.on_release_by_token(lease, operation.called_at);
    round_for(operation, lease).start(rounds_.time_limit(ttl));
    leases_.publish_stats();
}

Release& Releaser::round_for(const OperationState& operation, Lease& lease) {
    Release& round = rounds_.release(lease, *this);
    const Release::Call call{operation.ends_block, limit_of(operation, lease)};
    if (operation.failed) {
        round.repeat(call, operation.failed->release);
    } else {
        round.begin(call, release_kind(operation, lease));
    }
    return round;
}

Instant Releaser::limit_of(const OperationState& operation, const Lease& lease) const {
    protocol::Call call{protocol::CallKind::release, operation.started, lease.ttl};
    if (lease.hold() != Hold::none)
        call.validity_end = was_valid(operation, lease) ? lease.validity_end() : operation.started;
    return context_.call_limits().of(call);
}

void Releaser::cancel_block_end(const OperationState& operation) {
    const Lease* const lease = operation.lease;
    if (lease != nullptr && lease->operation == &operation && Release::is_under_way(*lease))
        static_cast<Release*>(lease->round)->cancel();
}

void Releaser::on_released(Release& release) {
    Lease& lease = release.lease();
    if (OperationState* const operation = lease.operation) {
        if (release.decision() == protocol::ReleaseDecision::released) {
            succeed(*operation, release);
        } else {
            retry_or_fail(*operation, release);
        }
    }
    leases_.recycle_if_unused(lease);
}

void Releaser::succeed(OperationState& operation, const Release& release) {
    Lease& lease = release.lease();
    if (release.kind() == ReleaseKind::bare_token)
        held_.on_released_by_token(lease, operation.called_at);
    detach_lease(lease, operation);
    operations_.complete(operation, Result<void>());
}

void Releaser::retry_or_fail(OperationState& operation, Release& release) {
    Lease& lease = release.lease();
    const bool has_handle = release.kind() != ReleaseKind::bare_token;
    Error error =
        release_error(release.decision(), release.report(), has_handle ? lease.ttl : Nanos{0});
    if (!has_handle) held_.on_token_not_held(lease);
    if (has_handle && error.code() == Errc::not_held) {
        error = noting_evictions(
            std::move(error), lease.met_evictions() ||
                                  (was_valid(operation, lease) && context_.has_evicting_server()));
    }
    FailedAttempts& failed = operation.failed_attempts();
    failed.had_key = context_.all_nodes().minus(release.report().votes.no);
    failed.release = release.share_history();
    // The program may exit as soon as it sees the result (rule R13).
    if (operation.ends_block && release.decision() == protocol::ReleaseDecision::unknown)
        rounds_.background().prepare_for_exit();
    detach_lease(lease, operation);
    // The work of a block is done, so its end does not wait for a reconnect (rule R13).
    const Instant limit = operation.ends_block ? operation.started : limit_of(operation, lease);
    retries_.retry_or_fail(operation, std::move(error), limit, has_handle ? &lease : nullptr);
}

}  // namespace quorumlock::detail
