// A request that a quarantine turns down is answered in a later event.
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

using QuarantineEnd = RedisNodeTest;

TEST_F(QuarantineEnd, is_never_shown_as_a_negative_time) {
    admission.quarantined_until = env.now() + s(60);
    open();
    env.advance(s(60) - ms(1));
    acquire('a', 1);
    env.skip(ms(2));
    env.run();
    EXPECT_THAT(heard.at(0).text, ::testing::HasSubstr("for 0.0 s more"));
}

}  // namespace
}  // namespace quorumlock::nodes
