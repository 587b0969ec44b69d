// A connection to a server that replies BUSY. Rule N24.
#include <string>

#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

class BusyServer : public RedisNodeTest {
  protected:
    static constexpr const char* kBusy = "-BUSY Redis is busy running a script\r\n";

    BusyServer() {
        uri = parse_node_uri("redis://:secret@10.0.0.1").value();
        redis.password = "secret";
        redis.auto_pings = redis.auto_kill = false;
        env.on_sent = [this, handshakes = env.on_sent](testing::FakeConnection& connection) {
            handshakes(connection);
            const bool is_old = &connection == env.connections[0].get();
            for (auto due = redis.take().size(); due > 0; --due)
                connection.feed(is_old ? old_reply : new_reply);
        };
        open();
    }
    void keep_trying(Nanos time) {
        for (; time > Nanos{0}; time -= ms(100)) {
            acquire('a', 1);
            node->reconnect();
            env.advance(ms(100));
        }
    }
    bool has_left() const { return !env.connections[0]->alive(); }

    std::string old_reply = kBusy, new_reply = kBusy;
};

TEST_F(BusyServer, it_is_left_after_4_s_if_a_new_connection_gets_a_pong) {
    new_reply = "+OK\r\n";
    keep_trying(s(4));
    EXPECT_EQ(env.connections.size(), 1U);
    keep_trying(ms(200));
    EXPECT_TRUE(has_left());
    EXPECT_EQ(heard.back().vote, NodeVote::granted);
}

TEST_F(BusyServer, it_keeps_its_connection_and_gets_few_probes_while_they_meet_busy_too) {
    keep_trying(s(60));
    EXPECT_FALSE(has_left());
    EXPECT_THAT(env.connections.size() - 1, ::testing::AnyOf(5U, 6U, 7U));
    new_reply = "+OK\r\n";
    keep_trying(ms(16'200));
    EXPECT_TRUE(has_left());
}

TEST_F(BusyServer, a_script_that_ends_costs_no_connection) {
    keep_trying(s(4));
    old_reply = new_reply = "+PONG\r\n";
    node->reconnect();
    env.advance(s(1));
    EXPECT_EQ(env.connections.size(), 2U);
    old_reply = kBusy;
    keep_trying(s(3));
    EXPECT_FALSE(has_left());
    EXPECT_EQ(env.connections.size(), 2U);
}

TEST_F(BusyServer, a_lock_that_expires_does_not_wait_for_the_next_probe) {
    new_reply = "+PONG\r\n";
    keep_trying(s(1));
    node->reconnect_before_expiry();
    env.advance(ms(50));
    EXPECT_TRUE(has_left());
}

}  // namespace
}  // namespace quorumlock::nodes
