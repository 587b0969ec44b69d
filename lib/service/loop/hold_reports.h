// Reports once how each hold has ended. A short hold is never renewed, so only its release can show
// that the lock was lost. Its report therefore waits for the result of that call. On the loop.
#pragma once

#include <quorumlock/observer.h>

#include "lib/service/loss_kind.h"

namespace quorumlock::detail {

class Context;
class Lease;
class OperationState;

/// A handle's release has started. If it is what ends the hold, nobody else reports that.
void leave_hold_to(OperationState& release) noexcept;
/// That release has its result. `error` is null for a success.
void report_hold(Context& context, OperationState& release, const Error* error);
/// The hold has ended now. Does nothing if it is reported already, or was left to a release.
/// Returns true if it has reported a loss. See HoldReport for the last two arguments.
bool report_hold(Context& context, Lease& lease, HoldEnd end, LossKind kind,
                 bool by_downgrade = false);

}  // namespace quorumlock::detail
