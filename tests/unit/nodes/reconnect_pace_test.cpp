// How many connections a server in trouble gets, and how soon its client is back. Rule N23.
#include <algorithm>
#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "lib/nodes/redis/cluster/cluster_node.h"
#include "tests/support/fake_sentinel.h"
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

using ::testing::HasSubstr;

class ReconnectPace : public RedisNodeTest {
  protected:
    static constexpr const char* kFirst = "10.0.0.1";
    static constexpr const char* kSecond = "10.0.0.2";
    static constexpr const char* kSentinel = "10.0.1.0";
    static constexpr const char* kLoading = "-LOADING Redis is loading the dataset in memory\r\n";

    ReconnectPace() {
        redis.run_ids[kSecond] = "run-2";
        env.on_sent = [this, server = env.on_sent](testing::FakeConnection& connection) {
            if (stalled.contains(connection.to.address)) return;
            if (connection.to.address == kSentinel) return sentinel.serve(env, connection);
            if (connection.received().find("SLOTS") != std::string::npos) {
                return connection.feed("*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n" +
                                       testing::bulk(kFirst) + ":6379\r\n");
            }
            redis.replication = connection.to.address == replica
                                    ? "role:slave\r\n"
                                    : "role:master\r\nconnected_slaves:1\r\n";
            server(connection);
        };
    }
    void on_node_changed(int /*index*/) override {}

    void open_at(const std::string& text) {
        uri = parse_node_uri(text).value();
        open();
        env.advance(s(2));
        ASSERT_TRUE(node->ready());
        counted = env.connections.size();
    }
    /// Lets time pass for a holder without a quorum.
    void insist(Nanos time) {
        for (; time > Nanos{0}; time -= ms(25)) {
            node->reconnect();
            env.advance(ms(25));
        }
    }
    void disconnect() {
        for (const auto& each : std::vector(env.connections)) {
            if (each->alive() && each->to.address == kFirst) each->close();
        }
    }
    void disconnect_and_stall() {
        stalled = {kFirst};
        disconnect();
    }
    /// The servers read what has arrived meanwhile, oldest connection first.
    void resume() {
        const std::set<std::string> resuming = std::exchange(stalled, {});
        for (const auto& each : std::vector(env.connections)) {
            if (each->alive() && resuming.contains(each->to.address)) env.on_sent(*each);
        }
        env.run();
    }
    /// Counts the connections to `address` since the node was ready.
    std::ptrdiff_t connections(const std::string& address = kFirst) const {
        return std::count_if(env.connections.begin() + static_cast<std::ptrdiff_t>(counted),
                             env.connections.end(),
                             [&](const auto& each) { return each->to.address == address; });
    }

    testing::FakeSentinel sentinel;
    std::set<std::string> stalled;
    std::string replica;
    std::size_t counted = 0;
};

TEST_F(ReconnectPace, a_service_with_a_quorum_resets_its_old_probes) {
    open_at("redis://10.0.0.1");
    disconnect_and_stall();
    env.advance(s(28));
    ASSERT_GE(connections(), 4);
    EXPECT_TRUE(env.connections[counted]->alive()) << "the silent connection";
    EXPECT_TRUE(env.last().alive());
    for (std::size_t i = counted + 1; i + 2 < env.connections.size(); ++i)
        EXPECT_TRUE(env.connections[i]->reset_by_client()) << i;
}

TEST_F(ReconnectPace, a_long_outage_leaves_one_probe_beside_the_silent_connection) {
    open_at("redis://10.0.0.1");
    disconnect_and_stall();
    env.advance(s(85));
    EXPECT_EQ(std::ranges::count_if(env.connections, &testing::FakeConnection::alive), 2);
    EXPECT_TRUE(env.connections[counted]->reset_by_client()) << "the first silent connection";
}

TEST_F(ReconnectPace, a_slow_handshake_is_kept_but_a_call_fails_in_time) {
    open_at("redis://10.0.0.1");
    disconnect_and_stall();
    acquire('a', 1);
    insist(s(1));
    ASSERT_EQ(heard.size(), 1U);
    EXPECT_THAT(heard[0].text, HasSubstr("not answered in time"));
    insist(ms(1'900));
    resume();
    EXPECT_TRUE(node->ready());
    EXPECT_EQ(connections(), 1);
}

TEST_F(ReconnectPace, a_late_handshake_is_repeated_on_its_connection) {
    open_at("redis://10.0.0.1");
    disconnect_and_stall();
    env.advance(s(2));
    resume();
    EXPECT_EQ(std::ranges::count(redis.handshakes, "2: INFO server"), 2);
    EXPECT_LT(node->status().round_trip.value_or(Nanos{0}), ms(1));
}

TEST_F(ReconnectPace, probes_get_rarer_and_no_connection_is_closed_for_30_s) {
    open_at("redis://10.0.0.1");
    disconnect_and_stall();
    insist(ms(4'300));
    EXPECT_EQ(connections(), 2);
    insist(ms(4'600));
    EXPECT_EQ(connections(), 3);
    insist(s(21));
    EXPECT_THAT(connections(), ::testing::AnyOf(4, 5));
    EXPECT_EQ(std::ranges::count_if(env.connections, &testing::FakeConnection::alive),
              connections());
    insist(s(1));
    EXPECT_EQ(std::ranges::count_if(env.connections, &testing::FakeConnection::alive), 1);
}

TEST_F(ReconnectPace, a_server_whose_handshake_was_slow_gets_no_probe_for_a_while) {
    open_at("redis://10.0.0.1");
    disconnect_and_stall();
    insist(s(2));
    resume();
    acquire('a', 1);
    insist(ms(5'900));
    EXPECT_EQ(connections(), 1);
    insist(ms(200));
    EXPECT_EQ(connections(), 2);
}

TEST_F(ReconnectPace, a_lock_that_expires_gets_a_probe_and_its_reply_needs_no_new_connection) {
    open_at("redis://10.0.0.1");
    disconnect_and_stall();
    insist(s(1));
    node->reconnect_before_expiry();
    env.run();
    EXPECT_THAT(env.last().take(), HasSubstr("PING"));
    redis.auto_pings = false;
    stalled.clear();
    env.last().feed("-NOAUTH Authentication required.\r\n");
    env.run();
    EXPECT_TRUE(node->ready());
    EXPECT_EQ(connections(), 2);
}

TEST_F(ReconnectPace, a_holder_spares_a_server_only_while_its_late_handshake_shows_overload) {
    open_at("redis://10.0.0.1");
    disconnect_and_stall();
    insist(s(2));
    env.last().feed("+OK\r\n");
    insist(ms(5'900));
    node->reconnect_before_expiry();
    env.run();
    EXPECT_EQ(connections(), 1);
    insist(ms(400));
    EXPECT_EQ(connections(), 2);
    node->reconnect_before_expiry();
    env.run();
    EXPECT_EQ(connections(), 3);
}

TEST_F(ReconnectPace, a_late_reply_on_a_former_connection_does_not_stop_a_holder) {
    open_at("redis://10.0.0.1");
    disconnect_and_stall();
    insist(s(2));
    env.last().feed("+OK\r\n");
    disconnect();
    insist(s(1));
    ASSERT_EQ(connections(), 2);
    node->reconnect_before_expiry();
    env.run();
    EXPECT_EQ(connections(), 3);
}

TEST_F(ReconnectPace, an_earlier_stall_delays_the_probes_of_the_next_by_4_s_at_most) {
    open_at("redis://10.0.0.1");
    const auto ready = env.connections.back();
    acquire('a', 1);
    insist(s(20));
    env.connections[counted]->feed("+PONG\r\n");
    ready->feed("+OK\r\n");
    counted = env.connections.size();
    acquire('b', 2);
    insist(ms(4'050));
    EXPECT_EQ(connections(), 1);
    insist(ms(4'300));
    EXPECT_EQ(connections(), 2);
}

TEST_F(ReconnectPace, a_probe_with_a_useless_reply_replaces_nothing) {
    open_at("redis://10.0.0.1");
    disconnect_and_stall();
    env.run();
    const testing::FakeConnection& first = env.last();
    for (const std::string& reply :
         std::vector<std::string>{"-ERR max number of clients reached\r\n", "+PONG\r\n+OK\r\n",
                                  "HTTP/1.1 400\r\n", std::string(5'000, '+')}) {
        node->reconnect_before_expiry();
        env.run();
        env.last().feed(reply);
        EXPECT_FALSE(env.last().alive());
        EXPECT_TRUE(first.alive());
    }
}

TEST_F(ReconnectPace, an_unanswered_connect_costs_the_server_nothing_and_is_repeated_soon) {
    options.connect_timeout = s(60);
    open_at("redis://10.0.0.1");
    const auto accept = std::exchange(env.on_connect, {});
    disconnect();
    insist(s(20));
    EXPECT_LE(std::ranges::count_if(env.connections, &testing::FakeConnection::alive), 3);
    env.on_connect = accept;
    insist(ms(300));
    EXPECT_TRUE(node->ready());
}

TEST_F(ReconnectPace, a_slow_handshake_does_not_hide_that_the_name_has_moved) {
    env.names["redis.example"] = {kFirst};
    open_at("redis://redis.example");
    disconnect_and_stall();
    insist(s(2));
    env.names["redis.example"] = {kSecond};
    insist(ms(300));
    EXPECT_EQ(connections(), 1);
    EXPECT_EQ(connections(kSecond), 1);
}

TEST_F(ReconnectPace, a_loading_server_is_asked_on_the_same_connection) {
    open_at("redis://10.0.0.1");
    redis.instead["SCRIPT"] = kLoading;
    redis.auto_pings = false;
    disconnect();
    env.run();
    for (int i = 0; i < 100; ++i) {
        insist(ms(25));
        ASSERT_THAT(redis.take(), ::testing::ElementsAre("2: PING"));
        redis.reply(kLoading);
    }
    EXPECT_THAT(cause(), HasSubstr("LOADING"));
    redis.instead.clear();
    redis.auto_pings = true;
    insist(ms(25));
    EXPECT_TRUE(node->ready());
    EXPECT_EQ(connections(), 1);
}

TEST_F(ReconnectPace, a_full_server_gets_a_connection_a_second) {
    open_at("redis://10.0.0.1");
    redis.instead["CLIENT"] = "-ERR max number of clients reached\r\n";
    disconnect();
    insist(s(10));
    counted = env.connections.size();
    insist(s(10));
    EXPECT_EQ(connections(), 10);
    redis.instead.clear();
    insist(s(1));
    EXPECT_TRUE(node->ready());
}

TEST_F(ReconnectPace, so_does_a_full_endpoint) {
    replica = kSecond;
    open_at("redis+auto://10.0.0.1,10.0.0.2");
    redis.instead["INFO"] = "-ERR max number of clients reached\r\n";
    disconnect();
    insist(s(10));
    counted = env.connections.size();
    insist(s(10));
    EXPECT_LE(connections(), 10);
    EXPECT_THAT(cause(), HasSubstr("max number of clients"));
}

TEST_F(ReconnectPace, a_holder_is_back_at_once_behind_a_proxy_that_hung_up) {
    open_at("redis://10.0.0.1");
    const auto serve = std::exchange(env.on_sent, [](auto& connection) { connection.close(); });
    disconnect();
    insist(ms(20'100));
    env.on_sent = serve;
    insist(ms(25));
    EXPECT_TRUE(node->ready());
}

TEST_F(ReconnectPace, a_server_that_is_slow_again_and_again_gets_few_probes) {
    open_at("redis://10.0.0.1");
    for (std::uint32_t i = 0; i < 30; ++i) {
        acquire('a', i);
        insist(s(1));
        redis.reply("+OK\r\n");
    }
    EXPECT_LE(connections(), 5);
    EXPECT_EQ(identities.size(), 1U);
}

TEST_F(ReconnectPace, the_connection_for_notifications_is_kept_too) {
    open_at("redis://10.0.0.1");
    stalled = {kFirst};
    node->prepare_wake();
    env.advance(ms(2'900));
    EXPECT_EQ(connections(), 1);
    EXPECT_TRUE(env.last().alive());
}

TEST_F(ReconnectPace, a_silent_primary_keeps_its_connection_until_the_sentinels_replace_it) {
    open_at("redis+sentinel://10.0.1.0/main");
    stalled = {kFirst};
    acquire('a', 1);
    insist(s(3));
    EXPECT_EQ(connections(), 1);  // The probe.
    EXPECT_EQ(connections(kSentinel), 0);
    sentinel.switch_to(kSecond, 1);
    insist(ms(50));
    EXPECT_EQ(node->status().run_id, "run-2");
}

TEST_F(ReconnectPace, a_slow_handshake_does_not_hide_a_failover_whose_message_is_lost) {
    open_at("redis+sentinel://10.0.1.0/main");
    disconnect_and_stall();
    insist(ms(500));
    sentinel.silent = true;
    sentinel.switch_to(kSecond, 1);
    insist(s(1));
    sentinel.silent = false;
    insist(ms(600));
    EXPECT_EQ(node->status().run_id, "run-2");
}

TEST_F(ReconnectPace, a_slow_sentinel_keeps_its_connection) {
    open_at("redis+sentinel://10.0.1.0/main");
    stalled = {kSentinel};
    disconnect();
    insist(ms(2'900));
    EXPECT_THAT(cause(), HasSubstr("no answer from"));
    resume();
    EXPECT_TRUE(node->ready());
    EXPECT_EQ(connections(kSentinel), 1);
}

TEST_F(ReconnectPace, a_cluster_is_asked_for_its_slots_on_one_connection) {
    ClusterNode cluster(parse_node_uri("redis+cluster://10.0.0.2").value(), options, env);
    cluster.open(3, *this);
    env.advance(s(2));
    ASSERT_TRUE(cluster.ready());
    counted = env.connections.size();
    disconnect_and_stall();
    env.advance(s(20));
    EXPECT_EQ(connections(kSecond), 1);
}

TEST_F(ReconnectPace, a_question_that_moves_to_a_new_connection_gets_no_early_probe) {
    const std::string other = "10.0.0.3";
    env.names["cluster.example"] = {kSecond, other};
    ClusterNode cluster(parse_node_uri("redis+cluster://cluster.example").value(), options, env);
    cluster.open(3, *this);
    env.advance(s(2));
    disconnect_and_stall();
    env.advance(s(5));
    const auto idle = *std::ranges::find_if(env.connections, [](const auto& each) {
        return each->alive() && each->to.address == kSecond;
    });
    stalled = {kFirst, kSecond, other};
    for (idle->take(); idle->alive() && idle->take().empty();) env.advance(ms(10));
    counted = env.connections.size();
    idle->close();
    env.advance(ms(2'900));
    EXPECT_EQ(connections(other), 1);
    EXPECT_EQ(connections(kSecond), 0);
}

TEST_F(ReconnectPace, a_probe_that_a_proxy_has_closed_is_repeated_soon) {
    open_at("redis://10.0.0.1");
    disconnect_and_stall();
    insist(ms(4'300));
    ASSERT_EQ(connections(), 2);
    env.last().close();
    insist(ms(300));
    EXPECT_EQ(connections(), 3);
}

TEST_F(ReconnectPace, a_new_password_starts_the_back_off_again) {
    redis.password = "former";
    open_at("redis://:former@10.0.0.1");
    redis.password = "unknown";
    disconnect();
    env.advance(s(60));
    node->set_password("next");
    env.advance(ms(100));
    ASSERT_EQ(cause_kind(), CauseClass::rejected);
    redis.password = "next";
    env.advance(ms(1'250));
    EXPECT_TRUE(node->ready());
}

}  // namespace
}  // namespace quorumlock::nodes
