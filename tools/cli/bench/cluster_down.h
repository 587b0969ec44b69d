// Decides when CLUSTERDOWN is a fault of the shard that replies with it.
#pragma once

#include <vector>

#include "tools/cli/bench/record.h"

namespace quorumlock::cli {

/// The `servers` of this record are the shards of one cluster. Returns them without the refusals
/// that are not their own fault: by default, all shards reply CLUSTERDOWN while any one is down.
std::vector<ServerRecord> with_own_faults_only(const BenchRecord& cluster);

}  // namespace quorumlock::cli
