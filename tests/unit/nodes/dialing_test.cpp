// Lost look-ups, silent addresses and mapped ones. Rules N17 to N19.
#include <algorithm>
#include <set>

#include "tests/support/fake_sentinel.h"
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

class Dialing : public RedisNodeTest {
  protected:
    Dialing() {
        uri.host = "name";
        env.names["name"] = {"10.0.0.1"};
        redis.run_ids["10.0.0.2"] = "run-2";
        env.on_connect = [this, accept = env.on_connect](testing::FakeConnection& connection) {
            if (!silent.contains(connection.to.address)) accept(connection);
        };
    }
    void cut_all() {
        for (const auto& connection : std::vector(env.connections)) {
            if (connection->alive()) connection->close();
        }
    }
    void open_and_lose_look_ups() {
        open();
        env.advance(s(2));
        env.hold_lookups = true;
    }

    std::set<std::string> silent;
};

TEST_F(Dialing, a_lost_look_up_costs_a_moment) {
    open_and_lose_look_ups();
    cut_all();
    env.advance(ms(100));
    EXPECT_EQ(identities.size(), 2U);
}

TEST_F(Dialing, a_failed_look_up_costs_nothing) {
    open();
    env.advance(s(2));
    env.names["name"] = {};
    cut_all();
    env.advance(ms(1));
    EXPECT_EQ(identities.size(), 2U);
}

TEST_F(Dialing, a_stranger_at_the_last_address_gets_one_connection_and_no_vote) {
    open_and_lose_look_ups();
    redis.run_id = "stranger";
    cut_all();
    env.advance(s(60));
    EXPECT_EQ(identities.size(), 1U);
    EXPECT_EQ(env.connections.size(), 2U);
    EXPECT_THAT(cause(), ::testing::HasSubstr("name service"));
}

TEST_F(Dialing, a_server_without_an_id_has_no_last_address) {
    redis.instead["INFO"] = "-NOPERM this user has no permissions to run the 'info' command\r\n";
    open_and_lose_look_ups();
    cut_all();
    env.advance(s(60));
    EXPECT_EQ(env.connections.size(), 1U);
}

TEST_F(Dialing, a_late_answer_replaces_the_last_address_at_once) {
    for (const bool is_silent : {false, true}) {
        env.names["name"] = {"10.0.0.1"};
        open_and_lose_look_ups();
        if (is_silent) silent = {"10.0.0.1"};
        cut_all();
        env.advance(ms(300));
        env.names["name"] = {"10.0.0.2"};
        env.hold_lookups = false;
        env.advance(ms(100));
        EXPECT_EQ(node->status().run_id, "run-2") << is_silent;
    }
}

TEST_F(Dialing, a_name_that_has_moved_has_no_last_address) {
    open();
    env.names["name"] = {"10.0.0.2"};
    env.on_connect = [this](testing::FakeConnection& connection) {
        env.hold_lookups = true;
        connection.open();
    };
    env.advance(s(60));
    EXPECT_FALSE(node->ready());
}

TEST_F(Dialing, silent_addresses_cost_a_moment_once) {
    silent = {"2001:db8::1", "2001:db8::2", "2001:db8::3"};
    env.names["name"].insert(env.names["name"].begin(), silent.begin(), silent.end());
    open();
    env.advance(ms(250));
    EXPECT_TRUE(node->ready());
    env.advance(s(2));
    cut_all();
    env.advance(ms(110));  // The other addresses are asked who they are.
    EXPECT_EQ(identities.size(), 2U);
}

TEST_F(Dialing, a_slow_address_may_still_win) {
    silent = {"10.0.0.1", "10.0.0.3"};
    env.names["name"].push_back("10.0.0.3");
    open();
    env.advance(ms(800));
    env.connections[0]->open();
    env.advance(ms(110));
    EXPECT_TRUE(node->ready());
    EXPECT_FALSE(env.connections[1]->alive());
}

TEST_F(Dialing, a_silent_address_hides_neither_a_late_server_nor_its_error) {
    options.connect_timeout = s(30);
    silent = {"2001:db8::1"};
    env.names["name"] = {"2001:db8::1", "10.0.0.1"};
    redis.accepts = false;
    redis.password = "wanted";
    open();
    env.advance(s(3));
    redis.accepts = true;
    env.advance(ms(250));
    EXPECT_THAT(cause(), ::testing::HasSubstr("NOAUTH"));
}

class SentinelByName : public Dialing {
  protected:
    SentinelByName() {
        uri = parse_node_uri("redis+sentinel://:sesame@name/main").value();
        redis.password = "sesame";
        sentinel.others = {"10.0.1.1"};
        env.on_sent = [this, server = env.on_sent](testing::FakeConnection& connection) {
            if (connection.to.port != testing::FakeSentinel::kPort) return server(connection);
            if (connection.to.address == "10.0.0.1") return sentinel.serve(env, connection);
            overheard += connection.take();
            connection.feed("-NOAUTH Authentication required.\r\n");
        };
    }

    testing::FakeSentinel sentinel;
    std::string overheard;  ///< By the other Sentinel.
};

TEST_F(SentinelByName, is_found_at_its_last_address) {
    open_and_lose_look_ups();
    env.hold_lookups = false;
    env.names["name"] = {};
    cut_all();
    env.advance(ms(500));
    EXPECT_EQ(identities.size(), 2U);
}

TEST_F(SentinelByName, a_stranger_at_its_last_address_is_not_believed) {
    open();
    env.names["name"] = {};
    sentinel.others = {"10.0.9.9"};
    sentinel.primary = "10.0.0.2";
    cut_all();
    env.advance(s(60));
    EXPECT_EQ(identities.size(), 1U);
}

TEST_F(SentinelByName, only_a_sentinel_of_the_uri_can_ask_for_the_password) {
    open();
    env.advance(s(60));
    EXPECT_THAT(overheard, ::testing::HasSubstr("SENTINEL"));
    EXPECT_THAT(overheard, ::testing::Not(::testing::HasSubstr("sesame")));
}

TEST_F(SentinelByName, a_mapped_primary_has_no_vote_during_a_failover) {
    uri.map = {{{"172.18.0.1"}, {"10.0.0.1"}}, {{"172.18.0.2"}, {"10.0.0.2"}}};
    sentinel.primary = "172.18.0.1";
    open();
    EXPECT_TRUE(node->ready());
    sentinel.begin_failover();
    env.advance(s(1));
    EXPECT_FALSE(node->ready());
    sentinel.switch_to("172.18.0.2", 1);
    env.advance(s(1));
    EXPECT_EQ(node->status().run_id, "run-2");
}

TEST(AddressMap, a_port_takes_precedence_over_its_host) {
    const NodeUri uri = parse_node_uri("redis+cluster://s?map=A=b,[::2]:1=c:2&map=a:7=d:8").value();
    EXPECT_EQ(uri.reachable({"a", 7}).text(), "d:8");
    EXPECT_EQ(uri.reachable({"A", 9}).text(), "b:9");
    EXPECT_EQ(uri.reachable({"::2", 1}).text(), "c:2");
    EXPECT_EQ(uri.reachable({"::2", 3}).text(), "[::2]:3");
}

TEST(AddressMap, mistakes_are_named) {
    for (const std::string map :
         {"a", "a=", "=b", "a:1=b", "a=b,", "a:0=b:1", "a=b,a=c", "*=b", "a:1=c:1,b:1=c:1"}) {
        const auto uri = parse_node_uri("redis+cluster://s?map=" + map);
        ASSERT_FALSE(uri) << map;
        EXPECT_THAT(uri.error().message(), ::testing::HasSubstr("map")) << map;
    }
}

}  // namespace
}  // namespace quorumlock::nodes
