// The wait of a stopping host for the locks that its program holds. Rule R11.
#pragma once

#include <algorithm>
#include <chrono>

#include "lib/service/loop/operations.h"
#include "lib/service/loop/rounds/leases.h"

namespace quorumlock::detail {

/// Completes the operation, or arms its timer for the next call.
inline void poll_host_wait(OperationState& operation, Operations& operations, Leases& leases,
                           env::Env& env) {
    // The second round covers work that has moved on to another lock. Without a limit, workers
    // that loop until the host destroys them would always use up the timeout.
    constexpr int kRounds = 2;
    constexpr Nanos kPause = std::chrono::milliseconds(10);
    const auto is_any_held = [&](bool begins_round) {
        bool found = false;
        for (Lease* lease = leases.first(); lease != nullptr; lease = List<Lease>::next(*lease)) {
            if (!lease->is_tracked || lease->is_term) continue;
            if (begins_round) lease->delays_host = true;
            found = found || lease->delays_host;
        }
        return found;
    };
    const bool round_is_over = operation.attempts == 0 || !is_any_held(/*begins_round=*/false);
    if (round_is_over && (++operation.attempts > kRounds || !is_any_held(/*begins_round=*/true)))
        return operations.complete(operation, Result<void>());
    if (env.event_now() >= operation.deadline)
        return operations.fail(operation, Error(Errc::timed_out, "some locks are still held"));
    operation.stage = CallStage::awaiting_holders;
    env.arm(operation.timer(), std::min(operation.deadline, env.event_now() + kPause));
}

}  // namespace quorumlock::detail
