#include <utility>

#include "lib/nodes/memory_node.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/cluster/cluster_node.h"
#include "lib/nodes/redis/endpoints/auto_node.h"
#include "lib/nodes/redis/redis_node.h"

#if QUORUMLOCK_DAPR
#include "lib/nodes/dapr/dapr_node.h"
#endif

namespace quorumlock::nodes {

AnswerEvents& nobody() noexcept {
    static struct Nobody final : AnswerEvents {
        void on_answer(std::uint32_t, const Answer&) override {}
    } nobody;
    return nobody;
}

std::unique_ptr<Node> make_node(NodeUri uri, const NodeOptions& options, env::Env& env) {
    if (uri.secrets) remember_passwords(uri, env);
    if (uri.kind == NodeUri::Kind::memory) {
        return std::make_unique<MemoryNode>(std::move(uri), options, env);
    }
#if QUORUMLOCK_DAPR
    if (uri.is_dapr()) return std::make_unique<DaprNode>(std::move(uri), options, env);
#endif
    if (uri.automatic) return std::make_unique<AutoNode>(std::move(uri), options, env);
    if (uri.is_cluster()) return std::make_unique<ClusterNode>(std::move(uri), options, env);
    return std::make_unique<RedisNode>(std::move(uri), options, env);
}

}  // namespace quorumlock::nodes
