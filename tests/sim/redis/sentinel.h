// The command SENTINEL, as far as clients use it. It ignores the primary's name.
#pragma once

#include "tests/sim/redis/reply.h"
#include "tests/sim/redis/sim_redis.h"
#include "tests/sim/redis/text.h"

namespace quorumlock::sim {

void answer_as_sentinel(const SentinelView& view, const Words& words, ReplyWriter& reply);

}  // namespace quorumlock::sim
