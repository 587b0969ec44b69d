// What a silent TLS server gets, and when. Rule N25.
#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

class Knocking : public RedisNodeTest {
  protected:
    Knocking() {
        uri = parse_node_uri("rediss://10.0.0.1").value();
        open();
        old = env.connections.front();
        env.on_sent = nullptr;
        env.on_connect = [this](testing::FakeConnection& connection) {
            (connection.to.tls ? handshakes : knocks).push_back(&connection);
            if (!connection.to.tls) knocked_at.push_back(env.now());
            connection.open();
        };
        acquire('a', 1);
        while (knocks.empty()) insist(ms(25));
    }
    void on_node_changed(int /*index*/) override {}
    /// Lets time pass for a holder without a quorum.
    void insist(Nanos time) {
        for (; time > Nanos{0}; time -= ms(25)) {
            node->reconnect();
            env.advance(ms(25));
        }
    }

    std::shared_ptr<testing::FakeConnection> old;
    std::vector<testing::FakeConnection*> knocks, handshakes;
    std::vector<Instant> knocked_at;
};

TEST_F(Knocking, unanswered_knocks_are_a_second_apart_and_get_rarer) {
    insist(s(28));
    EXPECT_TRUE(handshakes.empty());
    ASSERT_GT(knocked_at.size(), 8U);
    for (std::size_t i = 1; i < knocked_at.size(); ++i) {
        EXPECT_GE(knocked_at[i] - knocked_at[i - 1],
                  knocked_at[i] - knocked_at[0] > s(20) ? s(3) : s(1));
        EXPECT_LE(knocked_at[i] - knocked_at[i - 1], ms(4'300));
    }
}

TEST_F(Knocking, a_service_with_a_quorum_resets_all_knocks_but_the_newest_two) {
    env.advance(s(25));
    ASSERT_GT(knocks.size(), 4U);
    EXPECT_TRUE(knocks.back()->alive());
    EXPECT_TRUE(knocks[knocks.size() - 2]->alive());
    // The first knock is the silent connection, beside which the others probe.
    for (std::size_t i = 1; i + 2 < knocks.size(); ++i)
        EXPECT_TRUE(knocks[i]->reset_by_client()) << i;
}

TEST_F(Knocking, the_next_knock_does_not_discard_an_answer) {
    env.advance(s(21));
    for (const std::size_t count = knocks.size(); knocks.size() == count;) env.advance(ms(25));
    env.advance(ms(3'700));
    const std::size_t count = knocks.size();
    knocks[count - 2]->close();
    env.advance(s(1));
    ASSERT_GT(knocks.size(), count);
    EXPECT_EQ(handshakes.size(), 1U);
}

TEST_F(Knocking, a_service_without_a_quorum_waits_for_late_answers) {
    insist(s(25));
    ASSERT_GT(knocks.size(), 4U);
    EXPECT_TRUE(std::ranges::all_of(knocks, &testing::FakeConnection::alive));
}

TEST_F(Knocking, a_lock_that_expires_gets_a_knock_at_once) {
    node->reconnect_before_expiry();
    env.run();
    EXPECT_EQ(knocks.size(), 2U);
    EXPECT_TRUE(handshakes.empty());
}

TEST_F(Knocking, an_answer_allows_a_handshake_and_nothing_else) {
    knocks[0]->feed("+PONG\r\n");
    insist(ms(100));
    ASSERT_EQ(handshakes.size(), 1U);
    EXPECT_FALSE(knocks[0]->alive());
    EXPECT_TRUE(old->alive());
    EXPECT_FALSE(node->ready());
    handshakes[0]->feed("+PONG\r\n");
    insist(ms(100));
    EXPECT_FALSE(old->alive());
}

TEST_F(Knocking, a_late_answer_leaves_the_old_connection_time_to_follow) {
    insist(s(3));
    knocks[0]->close();
    insist(ms(500));
    old->feed("+OK\r\n");
    insist(s(2));
    EXPECT_TRUE(handshakes.empty());
    EXPECT_TRUE(std::ranges::none_of(knocks, &testing::FakeConnection::alive));
    EXPECT_TRUE(node->ready());
}

TEST_F(Knocking, behind_a_proxy_that_answers_the_handshakes_keep_their_pace) {
    knocks[0]->close();
    insist(ms(2'900));
    EXPECT_EQ(handshakes.size(), 1U);
    insist(ms(1'500));
    EXPECT_EQ(handshakes.size(), 2U);
    insist(s(20));
    EXPECT_LE(handshakes.size(), 5U);
    EXPECT_EQ(knocks.size(), 1U);
}

}  // namespace
}  // namespace quorumlock::nodes
