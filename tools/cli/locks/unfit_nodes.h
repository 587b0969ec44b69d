// For `nodes --wait-ready`: finds the nodes that are connected, but would not vote for a new lock.
#pragma once

#include <vector>

#include <quorumlock/lock_service.h>

#include "tools/cli/servers/write_checks.h"

namespace quorumlock::cli {

inline bool is_connected(const NodeInfo& node) { return node.ready || node.quarantined > Nanos{0}; }

/// `checks` has an entry for each node. `fence`: locks have fencing tokens, so clocks matter.
std::vector<NodeReport> unfit_nodes(const std::vector<NodeInfo>& nodes,
                                    const std::vector<WriteCheck>& checks, bool fence);

}  // namespace quorumlock::cli
