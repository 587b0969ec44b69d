// The commands that name other servers, as far as clients use them. SENTINEL ignores the primary's
// name.
#pragma once

#include <string_view>
#include <vector>

#include "tests/sim/redis/reply.h"
#include "tests/sim/redis/sim_redis.h"
#include "tests/sim/redis/text.h"

namespace quorumlock::sim {

void answer_as_sentinel(const SentinelView& view, std::string_view id, const Words& words,
                        ReplyWriter& reply);
void answer_cluster_slots(const std::vector<KnownPeer>& shard, ReplyWriter& reply);

}  // namespace quorumlock::sim
