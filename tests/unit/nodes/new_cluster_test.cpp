// A cluster that is created while the program runs. Rule A12.
#include "lib/nodes/redis/cluster/cluster_node.h"
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

class NewCluster : public RedisNodeTest {
  protected:
    NewCluster() {
        env.on_sent = [this, server = env.on_sent](testing::FakeConnection& connection) {
            const bool asks_for_map = connection.take().ends_with("SLOTS\r\n");
            server(connection);
            if (asks_for_map && connection.alive()) connection.feed(map);
        };
    }
    void on_node_changed(int) override {}

    void open_cluster() {
        cluster = std::make_unique<ClusterNode>(parse_node_uri("redis+cluster://10.0.0.1").value(),
                                                options, env);
        cluster->open(3, *this);
        env.run();
    }
    void assign_slots_up_to(int last) {
        map = "*1\r\n*3\r\n:0\r\n:" + std::to_string(last) + "\r\n*3\r\n" +
              testing::bulk("10.0.0.1") + ":6379\r\n" + testing::bulk("id");
    }

    std::string map = "*0\r\n";
    std::unique_ptr<ClusterNode> cluster;
};

TEST_F(NewCluster, may_lack_its_slots_only_during_a_raised_grace) {
    open_cluster();
    EXPECT_EQ(cluster->status().cause.kind, CauseClass::rejected);
    options.start_grace = s(15);
    open_cluster();
    env.advance(s(14));
    EXPECT_EQ(cluster->status().cause.kind, CauseClass::busy);
    env.advance(s(2));
    EXPECT_EQ(cluster->status().cause.kind, CauseClass::rejected);
}

TEST_F(NewCluster, is_asked_again_if_its_map_lacks_the_slot_of_a_lock) {
    assign_slots_up_to(0);
    open_cluster();
    assign_slots_up_to(16383);
    const Token mine = token('a');
    cluster->ask({.resource = "r", .token = &mine, .ttl = s(10)}, *this, 1);
    env.advance(ms(300));
    EXPECT_THAT(redis.take(), ::testing::Contains(::testing::HasSubstr("SET r")));
}

}  // namespace
}  // namespace quorumlock::nodes
