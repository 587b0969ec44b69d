#include "tools/cli/servers/slot_owners.h"

#include "lib/nodes/redis/endpoints/auto_node.h"

namespace quorumlock::cli {

const nodes::ClusterNode* cluster_in(const nodes::Node& node) {
    const auto* const endpoints = dynamic_cast<const nodes::AutoNode*>(&node);
    return endpoints != nullptr ? endpoints->cluster()
                                : dynamic_cast<const nodes::ClusterNode*>(&node);
}

int slot_of_key(std::string_view key) { return nodes::cluster_slot(key); }

const nodes::Node* primary_of(const nodes::ClusterNode& cluster, int slot) {
    return cluster.primary_of(slot);
}

}  // namespace quorumlock::cli
