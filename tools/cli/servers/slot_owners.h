// Shows which primary of a cluster gets a request, for measurements. Use it on the node's loop.
#pragma once

#include <string_view>

#include <quorumlock/node.h>

namespace quorumlock::nodes {
class ClusterNode;
}

namespace quorumlock::cli {

/// Null unless it is a cluster. A redis+auto:// node may become one later.
const nodes::ClusterNode* cluster_in(const nodes::Node& node);
int slot_of_key(std::string_view key);
/// Null: none is known.
const nodes::Node* primary_of(const nodes::ClusterNode& cluster, int slot);

}  // namespace quorumlock::cli
