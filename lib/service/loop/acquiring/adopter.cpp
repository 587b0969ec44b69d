#include "lib/service/loop/acquiring/adopter.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "lib/base/token_family.h"
#include "lib/service/errors.h"

namespace quorumlock::detail {

void Adopter::start(OperationState& operation) {
    // An earlier adoption of this text may not have been swapped back yet.
    rounds_.swaps().retry();
    HandedLock& handed = *operation.handed;
    handed.operation = &operation;
    // These nodes cannot swap, so the receiver extends the sender's token instead (rule P4).
    if (!context_.settings().abilities.swap) {
        leases_.take(operation, handed.token, operation.ttl);
        return replace(handed);
    }
    const std::optional<Token> own = fresh_token(context_.env());
    if (!own) {
        handed.error =
            Error(Errc::no_quorum, "no token could be made: the system's random generator failed");
        return on_decided(handed);
    }
    // The new token keeps the first half of the sender's, so a break still finds the lock
    // (rule P5).
    Lease& lease = leases_.take(operation, successor_of(handed.token, *own), operation.ttl);
    // Read the sender's expiry first. A failed adoption restores it (rule P2), and the replies to
    // the swap itself may get lost.
    rounds_.take(swaps_, lease, *this).check(handed.token);
}

void Adopter::replace(HandedLock& handed) {
    handed.stage = HandedLock::Stage::swapping;
    rounds_.take(swaps_, *handed.operation->lease, *this).replace(handed.token);
    leases_.publish_stats();
}

void Adopter::on_swap_decided(Swap& round) {
    HandedLock& handed = *round.lease().operation->handed;
    if (round.decision() != protocol::ExtendDecision::extended) {
        // Replies that came too late don't show that the sender's lock is gone.
        const bool lost = round.decision() == protocol::ExtendDecision::lost;
        handed.error = extend_error(round.decision(), round.report());
        if (!lost && handed.error->code() == Errc::lost)
            handed.error = Error(Errc::no_quorum, "the nodes answered too late for this TTL");
    } else if (handed.stage == HandedLock::Stage::checking) {
        handed.expiry = round.former_expiry();
        // A damaged text could name any fencing token. So we keep that number alive on the servers
        // only if a counter has reached it (rule F8).
        if (handed.fence <= round.counter()) round.lease().counter_end = round.started();
        return replace(handed);
    }
    on_decided(handed);
}

void Adopter::on_decided(HandedLock& handed) {
    handed.stage = HandedLock::Stage::decided;
    const std::span<HandedLock> all = handed.all;  // They are freed after the last operation.
    std::optional<Error> error;
    for (const HandedLock& each : all) {
        if (each.stage != HandedLock::Stage::decided) return;
        if (each.error && (!error || each.error->code() == Errc::lost)) error = each.error;
    }
    for (HandedLock& each : all) {
        if (error) {
            fail(each, *error);
        } else {
            hold(each);
        }
    }
}

void Adopter::hold(HandedLock& handed) {
    Lease& lease = *handed.operation->lease;
    if (lease.token() == handed.token) {
        lease.keys.assume(context_.all_nodes());
    } else {
        // Rule P1: the sender's token would keep these nodes from voting, for the sender's TTL.
        const Nanos ttl = std::max(lease.ttl, handed.expiry - context_.env().event_now());
        context_.all_nodes().minus(lease.holders()).each([&](int node) {
            context_.node(node).undo(lease.resource(), handed.token, ttl);
        });
    }
    lease.claim = new Lock(std::move(handed.claim));
    lease.grant(lease.validity_end(), handed.fence);
    acquirer_.on_adopted(lease);
}

void Adopter::fail(HandedLock& handed, const Error& error) {
    OperationState& operation = *handed.operation;
    if (Lease* const lease = operation.lease) {
        if (error.code() == Errc::lost && !handed.error) {
            rounds_.undo(*lease);  // Nobody can adopt the text any more.
        } else {
            give_back(handed, *lease);
        }
        detach_lease(*lease, operation);
        leases_.recycle_if_unused(*lease);
    }
    operations_.fail(operation, error);
}

/// Restores the sender's token instead of deleting the key, so that the text can be adopted again
/// (rule P2).
void Adopter::give_back(const HandedLock& handed, Lease& lease) {
    if (lease.token() != handed.token) rounds_.swaps().revert(lease, handed.token, handed.expiry);
    rounds_.forget(lease);
}

void Adopter::close() {
    operations_.each([&](OperationState& operation) {
        if (operation.verb == Verb::adopt && operation.lease != nullptr)
            give_back(*operation.handed, *operation.lease);
    });
}

}  // namespace quorumlock::detail
