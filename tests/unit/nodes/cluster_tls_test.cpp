// A cluster node spares its TLS servers handshakes, and still finds each new map. Rule N23.
#include <map>
#include <set>

#include "lib/nodes/redis/cluster/cluster_node.h"
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

class ClusterOverTls : public RedisNodeTest {
  protected:
    static constexpr const char *kSeed = "10.0.0.1", *kOther = "10.0.0.2", *kHeir = "10.0.0.3";

    ClusterOverTls() {
        redis.run_ids = {{kOther, "run-2"}, {kHeir, "run-3"}};
        env.on_connect = [this](testing::FakeConnection& connection) {
            if (dead.contains(connection.to.address)) return connection.close("refused");
            connection.open();
        };
        env.on_sent = [this, server = env.on_sent](testing::FakeConnection& connection) {
            const std::string& host = connection.to.address;
            if (frozen.contains(host)) return;
            const bool asks_for_map = connection.take().ends_with("SLOTS\r\n");
            redis.replication = replicas.contains(host) ? "role:slave\r\n" : "role:master\r\n";
            server(connection);
            if (!asks_for_map || !connection.alive()) return;
            ++maps;
            connection.feed(map);
        };
    }
    void on_node_changed(int) override {
        if (changed) changed();
    }

    /// The first of `hosts` is the primary.
    static std::string range(int first, int last, const std::vector<std::string>& hosts,
                             const std::string& whose = "our") {
        std::string text = "*" + std::to_string(2 + hosts.size()) +
                           "\r\n:" + std::to_string(first) + "\r\n:" + std::to_string(last) +
                           "\r\n";
        for (const std::string& host : hosts)
            text += "*3\r\n" + testing::bulk(host) + ":6379\r\n" + testing::bulk(whose + host);
        return text;
    }
    static std::string two_shards(const std::vector<std::string>& second) {
        return "*2\r\n" + range(0, 0, {kOther}) + range(1, 16383, second);
    }
    void open_cluster(const std::string& scheme = "rediss") {
        cluster = std::make_unique<ClusterNode>(
            parse_node_uri(scheme + "+cluster://" + kSeed).value(), options, env);
        cluster->open(3, *this);
        env.advance(s(5));
    }
    void disconnect(const std::string& host) {
        for (const auto& connection : std::vector(env.connections)) {
            if (connection->alive() && connection->to.address == host) connection->close();
        }
    }
    /// Lets time pass, as a service without a quorum does.
    void urge(Nanos time) {
        for (const Instant end = env.now() + time; env.now() < end; env.advance(ms(25)))
            cluster->reconnect();
    }
    Nanos time_until_ready() {
        const Instant begin = env.now();
        while (!cluster->ready() && env.now() < begin + s(10)) urge(ms(25));
        return env.now() - begin;
    }
    std::vector<std::shared_ptr<env::TlsServer>> handshakes_of(const std::string& host) const {
        std::vector<std::shared_ptr<env::TlsServer>> all;
        for (const auto& each : env.connections) {
            if (each->opened() && each->to.tls && each->to.address == host)
                all.push_back(each->to.tls);
        }
        return all;
    }
    /// Both primaries are back, and have no vote for this long.
    void restart_with_quarantine(Nanos quarantine) {
        dead = {kSeed, kOther};
        for (const std::string& host : dead) disconnect(host);
        urge(s(3));
        dead.clear();
        admission.quarantined_until = env.now() + quarantine;
    }

    std::string map = two_shards({kSeed});
    std::set<std::string> dead, frozen, replicas;
    int maps = 0;
    std::function<void()> changed;
    std::unique_ptr<ClusterNode> cluster;
};

TEST_F(ClusterOverTls, only_connections_to_the_same_server_share_their_sessions) {
    open_cluster();
    cluster->prepare_wake();
    env.run();
    const auto seed = handshakes_of(kSeed), other = handshakes_of(kOther);
    ASSERT_EQ(seed.size(), 3U) << "the map, the locks and the notifications";
    ASSERT_EQ(other.size(), 2U);
    EXPECT_THAT(seed, ::testing::Each(seed[0]));
    EXPECT_THAT(other, ::testing::Each(other[0]));
    EXPECT_EQ(seed[0]->options().name, kSeed);
    EXPECT_EQ(other[0]->options().name, kOther);
}

TEST_F(ClusterOverTls, a_restarted_primary_gets_one_handshake_and_is_asked_for_the_map) {
    open_cluster();
    restart_with_quarantine(s(3));
    maps = 0;
    urge(s(4));
    EXPECT_TRUE(cluster->ready());
    EXPECT_EQ(cluster->status().cause.text, "");
    EXPECT_EQ(handshakes_of(kSeed).size(), 2U + 1);
    EXPECT_EQ(handshakes_of(kOther).size(), 1U + 1);
    EXPECT_GT(maps, 5);
}

TEST_F(ClusterOverTls, a_slow_primary_gets_no_second_handshake_for_the_map) {
    open_cluster();
    restart_with_quarantine({});
    frozen = {kSeed, kOther};
    urge(s(3));
    EXPECT_EQ(handshakes_of(kSeed).size(), 2U + 1);
    EXPECT_EQ(handshakes_of(kOther).size(), 1U + 1);
    EXPECT_THAT(cluster->status().cause.text, ::testing::HasSubstr("10.0.0."));
}

TEST_F(ClusterOverTls, a_failover_is_noticed_as_soon_as_without_tls) {
    for (auto* const mishap : {&dead, &frozen, &replicas}) {
        std::map<std::string, Nanos> took;
        for (const char* scheme : {"redis", "rediss"}) {
            for (const int outage : {1000, 1275, 1550}) {  // Each server has its turn.
                map = two_shards({kSeed, kHeir});
                open_cluster(scheme);
                mishap->insert(kSeed);
                disconnect(kSeed);
                urge(ms(outage));
                ASSERT_FALSE(cluster->ready());
                map = two_shards({kHeir, kSeed});
                took[scheme] = std::max(took[scheme], time_until_ready());
                mishap->clear();
                cluster->close();
            }
        }
        EXPECT_LE(took["rediss"], took["redis"]);
        EXPECT_LT(took["rediss"], s(1));
    }
}

TEST_F(ClusterOverTls, a_former_primary_may_have_the_only_map) {
    map = "*1\r\n" + range(0, 16383, {kSeed});
    open_cluster();
    map = "*1\r\n" + range(0, 16383, {kHeir, kSeed});
    replicas = {kSeed};
    disconnect(kSeed);
    env.run();
    ASSERT_FALSE(cluster->ready());
    EXPECT_LT(time_until_ready(), s(1));
}

TEST_F(ClusterOverTls, the_seed_may_lead_to_a_new_cluster) {
    map = "*1\r\n" + range(0, 16383, {kSeed});
    open_cluster();
    map = "*1\r\n" + range(0, 16383, {kHeir, kSeed}, "their");
    disconnect(kSeed);
    env.run();
    ASSERT_FALSE(cluster->ready());
    EXPECT_LT(time_until_ready(), s(1));
}

TEST_F(ClusterOverTls, a_question_ends_with_the_connection_that_it_is_on) {
    options.connect_timeout = s(30);
    map = two_shards({kSeed, kHeir});
    open_cluster();
    dead = {kSeed, kHeir};
    frozen = {kOther};
    disconnect(kSeed);
    urge(ms(400));
    dead = {kSeed, kOther};
    disconnect(kOther);
    map = "*1\r\n" + range(0, 16383, {kHeir});
    EXPECT_LT(time_until_ready(), s(1));
}

TEST_F(ClusterOverTls, it_may_be_closed_when_a_member_delivers_the_map) {
    open_cluster();
    restart_with_quarantine(s(3));
    urge(s(1));
    bool is_closed = false;
    changed = [&] {
        if (!std::exchange(is_closed, true)) cluster->close();
    };
    env.advance(s(60));
    EXPECT_TRUE(is_closed);
    EXPECT_TRUE(std::ranges::none_of(env.connections, [](auto& each) { return each->alive(); }));
}

}  // namespace
}  // namespace quorumlock::nodes
