// A run begins when its servers can vote, so that it measures the set-up that was named.
#pragma once

#include <vector>

#include <quorumlock/lock_service.h>

#include "tools/cli/bench/servers.h"
#include "tools/cli/bench/window.h"
#include "tools/cli/common/context.h"

namespace quorumlock::cli {

/// Waits for first connections, probations and quarantines, but not for a server that is down, and
/// not beyond the end of `window`. Returns the nodes' state, or an error if they have no quorum.
/// Unless `quiet`, it prints what it waits for, and which servers the run begins without.
Result<std::vector<NodeInfo>> await_servers(const Context& context, LockService& service,
                                            const ServerWatch& servers, const BenchWindow& window,
                                            bool quiet);

}  // namespace quorumlock::cli
