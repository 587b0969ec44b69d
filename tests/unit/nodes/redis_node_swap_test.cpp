// When a Redis node sends a swap. Rules P1 and P2.
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

class RedisNodeSwap : public RedisNodeTest {
  protected:
    Ticket ask_swap(bool reverts) {
        const Token own = token('b');
        const Ticket ticket = node->ask({.step = Step::swap,
                                         .resource = "r",
                                         .token = &own,
                                         .ttl = s(10),
                                         .restores = reverts,
                                         .former = token('a')},
                                        *this, 1);
        env.run();
        return ticket;
    }
};

TEST_F(RedisNodeSwap, a_quarantined_server_swaps_nothing) {
    admission.quarantined_until = env.now() + s(60);
    admission.renews = true;
    open();
    ask_swap(false);
    EXPECT_TRUE(redis.take().empty());
}

TEST_F(RedisNodeSwap, only_a_revert_follows_a_swap_to_a_frozen_server) {
    open();
    node->give_up(ask_swap(false), true);
    EXPECT_EQ(redis.take().size(), 1U);
    ask_swap(false);
    EXPECT_TRUE(redis.take().empty());
    ask_swap(true);
    EXPECT_EQ(redis.take().size(), 1U);
}

}  // namespace
}  // namespace quorumlock::nodes
