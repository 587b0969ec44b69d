// A node that finds its server through Sentinels. Rules N12 to N14.
#include <array>

#include "tests/support/fake_sentinel.h"
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

using ::testing::HasSubstr;

class RedisNodeSentinel : public RedisNodeTest {
  protected:
    static constexpr const char* kOld = "10.0.0.1";
    static constexpr const char* kNew = "10.0.0.2";

    RedisNodeSentinel() {
        uri = parse_node_uri("redis+sentinel://10.0.1.0,10.0.1.1,10.0.1.2/main").value();
        redis.run_ids[kNew] = "run-2";
        set_replicas(1);
        for (std::size_t i = 0; i < 3; ++i) sentinels[i].id = "10.0.1." + std::to_string(i);
        env.on_sent = [this, server = env.on_sent](testing::FakeConnection& connection) {
            if (connection.to.port != testing::FakeSentinel::kPort) {
                if (before_server) before_server();
                return server(connection);
            }
            const auto which = static_cast<std::size_t>(connection.to.address.back() - '0');
            sentinels.at(which).serve(env, connection);
        };
    }
    void set_replicas(int count) {
        redis.replication =
            "role:master\r\nmaster_replid:a\r\nconnected_slaves:" + std::to_string(count) + "\r\n";
    }
    void forbid_subscribe() {
        for (auto& sentinel : sentinels) sentinel.allows_subscribe = false;
    }
    /// The address of the server that has the node's vote, or "none".
    std::string voter() const {
        if (!node->ready()) return "none";
        return node->status().run_id == "run-1" ? kOld : kNew;
    }

    std::array<testing::FakeSentinel, 3> sentinels;
    std::function<void()> before_server;
};

TEST_F(RedisNodeSentinel, the_primary_has_no_vote_from_the_start_of_a_failover) {
    open();
    env.advance(s(40));
    EXPECT_EQ(voter(), kOld);
    sentinels[1].begin_failover();
    env.run();
    EXPECT_EQ(voter(), "none");
    env.advance(s(1));
    EXPECT_EQ(voter(), "none");
    EXPECT_THAT(cause(), HasSubstr("the Sentinels are replacing the primary main"));
    sentinels[1].see_promotion(kNew);  // The other two still name the old primary.
    env.advance(ms(150));
    EXPECT_EQ(voter(), kNew);
    const std::size_t handshakes = identities.size();
    for (auto& sentinel : sentinels) sentinel.switch_to(kNew, 1);
    env.advance(s(40));
    EXPECT_EQ(identities.size(), handshakes);
}

TEST_F(RedisNodeSentinel, a_new_client_waits_for_the_end_of_a_failover) {
    sentinels[2].begin_failover();
    open();
    env.advance(ms(500));
    EXPECT_FALSE(node->settled());
    EXPECT_EQ(voter(), "none");
    env.advance(s(1));
    EXPECT_TRUE(node->settled());
    sentinels[2].abort_failover();
    env.advance(ms(200));
    EXPECT_EQ(voter(), kOld);
}

TEST_F(RedisNodeSentinel, a_switch_is_followed) {
    open();
    sentinels[0].switch_to(kNew, 1);
    env.advance(ms(100));
    EXPECT_EQ(voter(), kNew);
}

TEST_F(RedisNodeSentinel, a_vote_of_a_primary_that_has_just_lost_a_replica_does_not_count) {
    forbid_subscribe();
    open();
    env.advance(ms(10));
    sentinels[0].begin_failover();
    set_replicas(0);
    acquire('a', 1);
    env.run();
    EXPECT_THAT(take_outcomes(),
                ::testing::ElementsAre(Heard{1, NodeVote::unknown, 0, CauseClass::broken}));
    env.advance(ms(500));
    EXPECT_EQ(voter(), "none");
}

TEST_F(RedisNodeSentinel, a_replica_that_came_and_went_during_a_pause_is_noticed) {
    set_replicas(0);
    redis.stats = "sync_full:0\r\nsync_partial_ok:0\r\n";
    open();
    env.advance(s(1));
    redis.stats = "sync_full:0\r\nsync_partial_ok:1\r\n";
    acquire('a', 1);
    env.run();
    EXPECT_THAT(take_outcomes(),
                ::testing::ElementsAre(Heard{1, NodeVote::unknown, 0, CauseClass::broken}));
}

TEST_F(RedisNodeSentinel, a_replica_that_joins_costs_nothing) {
    redis.stats = "sync_full:1\r\nsync_partial_ok:0\r\n";
    open();
    set_replicas(2);
    redis.stats = "sync_full:2\r\nsync_partial_ok:0\r\n";
    env.advance(s(60));
    EXPECT_EQ(identities.size(), 1U);
}

TEST_F(RedisNodeSentinel, a_replica_that_stops_costs_only_a_reconnect) {
    open();
    set_replicas(0);
    env.advance(s(16));
    EXPECT_EQ(voter(), kOld);
    env.advance(s(60));
    EXPECT_EQ(identities.size(), 2U);
}

TEST_F(RedisNodeSentinel, without_subscribe_a_vote_makes_it_ask_the_sentinels) {
    forbid_subscribe();
    open();
    env.advance(ms(60));
    sentinels[0].begin_failover();
    acquire('a', 1);
    env.run();
    EXPECT_EQ(voter(), "none");
}

TEST_F(RedisNodeSentinel, without_subscribe_an_idle_client_follows_within_a_second) {
    forbid_subscribe();
    open();
    sentinels[0].switch_to(kNew, 1);
    env.advance(ms(1100));
    EXPECT_EQ(voter(), kNew);
}

TEST_F(RedisNodeSentinel, a_promotion_between_the_question_and_the_handshake_is_noticed) {
    forbid_subscribe();
    before_server = [this] {
        sentinels[0].begin_failover();
        set_replicas(0);
    };
    open();
    EXPECT_EQ(voter(), "none");
}

TEST_F(RedisNodeSentinel, with_only_the_address_allowed_a_lost_replica_means_a_pause) {
    forbid_subscribe();
    for (auto& sentinel : sentinels) sentinel.allows_state = false;
    open();
    EXPECT_THAT(cause(), HasSubstr("allow +sentinel|master"));
    env.advance(ms(10));
    set_replicas(0);
    acquire('a', 1);
    env.advance(s(2));
    EXPECT_EQ(voter(), "none");
    env.advance(s(2));
    EXPECT_EQ(voter(), kOld);
}

TEST_F(RedisNodeSentinel, sentinels_that_the_uri_leaves_out_are_asked_too) {
    uri.seeds.resize(1);
    sentinels[0].others = {"10.0.1.1", "10.0.1.2"};
    sentinels[2].begin_failover();
    open();
    EXPECT_EQ(voter(), "none");
    sentinels[2].see_promotion(kNew);
    env.advance(ms(100));
    EXPECT_EQ(voter(), kNew);
}

TEST_F(RedisNodeSentinel, a_silent_sentinel_costs_a_moment) {
    for (auto& sentinel : sentinels) {
        sentinel.silent = true;
        open();
        env.advance(ms(100));
        EXPECT_EQ(voter(), kOld);
        sentinel.silent = false;
    }
}

TEST_F(RedisNodeSentinel, locks_go_on_while_all_sentinels_are_silent) {
    open();
    for (auto& sentinel : sentinels) sentinel.silent = true;
    env.advance(s(60));
    EXPECT_EQ(voter(), kOld);
    // Their subscriptions are made again, so a failover is noticed.
    sentinels[0].switch_to(kNew, 1);
    sentinels[0].silent = false;
    env.advance(s(17));  // This Sentinel has swallowed its connections, so it takes a probe.
    EXPECT_EQ(voter(), kNew);
}

TEST_F(RedisNodeSentinel, silence_of_all_sentinels_is_reported) {
    for (auto& sentinel : sentinels) sentinel.silent = true;
    open();
    env.advance(s(1));
    EXPECT_TRUE(node->settled());
    EXPECT_THAT(cause(), HasSubstr("no Sentinel says where the primary main is: no answer from"));
}

/// The URI names only the first Sentinel.
class LearnedSentinels : public RedisNodeSentinel {
  protected:
    LearnedSentinels() {
        uri.seeds.resize(1);
        sentinels[0].others = {"10.0.1.1", "10.0.1.2"};
    }
    void give_the_last_address_to_a_stranger(const std::string& id) {
        sentinels[2] = {};
        sentinels[2].id = id;
        sentinels[2].switch_to(kNew, 7);
        for (const auto& connection : std::vector(env.connections)) {
            if (connection->to.address == "10.0.1.2" && connection->alive()) connection->close();
        }
    }
    auto connections_to_the_last() const {
        return std::ranges::count_if(env.connections,
                                     [](auto& each) { return each->to.address == "10.0.1.2"; });
    }
};

TEST_F(LearnedSentinels, a_dropped_address_gets_no_connection) {
    open();
    sentinels[0].others.pop_back();
    give_the_last_address_to_a_stranger("stranger");
    env.advance(s(60));
    EXPECT_EQ(connections_to_the_last(), 1);
    EXPECT_EQ(voter(), kOld);
    sentinels[0].silent = true;
    sentinels[1].begin_failover();
    env.advance(s(60));
    EXPECT_EQ(connections_to_the_last(), 1) << "while the seed is silent";
}

TEST_F(LearnedSentinels, the_address_of_a_dead_one_gets_no_connection) {
    open();
    sentinels[0].flags_of_others = "s_down,sentinel";
    give_the_last_address_to_a_stranger("stranger");
    env.advance(s(60));
    EXPECT_EQ(connections_to_the_last(), 1);
    sentinels[1].switch_to(kNew, 1);
    env.advance(ms(200));
    EXPECT_EQ(voter(), kNew) << "the one that replies still counts";
}

TEST_F(LearnedSentinels, a_stranger_at_a_named_address_overrules_nobody) {
    open();
    for (const char* id : {"stranger", ""}) {
        give_the_last_address_to_a_stranger(id);
        env.advance(s(60));
        EXPECT_EQ(voter(), kOld) << id;
    }
    EXPECT_EQ(identities.size(), 1U);
}

TEST_F(LearnedSentinels, one_that_may_not_say_its_id_is_known_by_its_peers) {
    sentinels[2].id.clear();
    sentinels[2].others = {"10.0.1.0", "10.0.1.1"};
    open();
    sentinels[2].switch_to(kNew, 1);
    env.advance(ms(100));
    EXPECT_EQ(voter(), kNew);
}

TEST_F(LearnedSentinels, they_stand_in_for_a_silent_seed) {
    open();
    sentinels[0].silent = true;
    sentinels[1].switch_to(kNew, 1);
    env.advance(ms(600));
    EXPECT_EQ(voter(), kNew);
    env.advance(s(120));
    sentinels[2].switch_to(kOld, 2);
    env.advance(ms(200));
    EXPECT_EQ(voter(), kOld);
}

TEST_F(LearnedSentinels, they_are_learned_again_after_a_reset) {
    open();
    const auto others = std::exchange(sentinels[0].others, {});
    env.advance(s(31));
    sentinels[0].others = others;
    env.advance(s(3));
    EXPECT_EQ(connections_to_the_last(), 2);
    sentinels[2].begin_failover();
    env.run();
    EXPECT_EQ(voter(), "none");
}

}  // namespace
}  // namespace quorumlock::nodes
