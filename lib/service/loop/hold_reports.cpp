#include "lib/service/loop/hold_reports.h"

#include <string_view>
#include <utility>

#include "lib/service/handles/lease.h"
#include "lib/service/handles/operation_state.h"
#include "lib/service/loop/context.h"

namespace quorumlock::detail {

namespace {

constexpr std::string_view kExpiredBeforeRelease =
    "expired before its release, and another client may have held it at the same time";
constexpr std::string_view kRemovedBeforeRelease =
    "was lost before its release: somebody broke it or the servers lost their data, and another "
    "client may have held it at the same time";

/// A missing key does not show that it was missing during the work, if there was an outage since,
/// or if the key may have expired. A release with a delay fails even then.
bool has_found_a_loss(const OperationState& release, const Error* error, Instant now) {
    const bool was_retried = release.failed && release.failed->met_outage;
    const bool is_late = release.ttl > Nanos{0} && now >= release.observed->validity_end();
    return error != nullptr && error->code() == Errc::not_held && !was_retried && !is_late;
}

/// Returns true if it has reported a loss.
bool report_span(Context& context, const Lease& lease, HoldEnd end, LossKind kind, Instant since,
                 Instant until, bool by_downgrade = false) {
    if (lease.released_by_token) end = HoldEnd::released;
    // After a pause of the process, the holder may give the lock up before its timer has fired.
    // And a busy loop may learn only after the validity that the holder gave it up in time.
    if (until >= lease.validity_end() && end != HoldEnd::lost && end != HoldEnd::closed) {
        if (lease.was_given_up_in_time() || lease.released_by_token) {
            until = lease.validity_end();
        } else {
            end = HoldEnd::lost;
        }
    }
    HoldReport event{{{}, end}, kind, by_downgrade};
    event.duration = until - since;
    if (end == HoldEnd::lost) {
        event.error = Errc::lost;
        event.removed = until < lease.validity_end() && !by_downgrade;
        // HeldLocks warns of the losses that it finds while the lock is held.
        if (lease.hold() != Hold::lost) {
            context.warn_about_lock(lease.resource(),
                                    event.removed ? kRemovedBeforeRelease : kExpiredBeforeRelease,
                                    kind);
        }
    }
    if (Observations* const its = context.observations()) its->add_hold(lease.resource(), event);
    return end == HoldEnd::lost;
}

}  // namespace

void leave_hold_to(OperationState& release) noexcept {
    release.held_since = std::exchange(release.lease->held_since, Instant::max());
}

void report_hold(Context& context, OperationState& release, const Error* error) {
    const Lease* const lease = release.observed;
    if (error != nullptr && lease != nullptr && lease->hold() == Hold::lost) context.on_loss_told();
    const Instant since = std::exchange(release.held_since, Instant::max());
    if (since == Instant::max()) return;
    const bool is_lost = has_found_a_loss(release, error, context.env().event_now());
    const HoldEnd end = is_lost ? HoldEnd::lost : HoldEnd::released;
    report_span(context, *release.observed, end, LossKind::known, since, release.started);
}

bool report_hold(Context& context, Lease& lease, HoldEnd end, LossKind kind, bool by_downgrade) {
    const Instant since = std::exchange(lease.held_since, Instant::max());
    return since != Instant::max() &&
           report_span(context, lease, end, kind, since, context.env().event_now(), by_downgrade);
}

}  // namespace quorumlock::detail
