// A cluster node with scripted members: silent ones, and a slot that moves. Rules N13 and C5.
#include <set>

#include "lib/nodes/redis/cluster/cluster_node.h"
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

class ClusterMembers : public RedisNodeTest {
  protected:
    ClusterMembers() {
        env.on_sent = [this, server = env.on_sent](testing::FakeConnection& connection) {
            if (silent.contains(connection.to.address)) return;
            if (connection.received().find("SLOTS") != std::string::npos) {
                return connection.feed("*1\r\n*4\r\n:0\r\n:16383\r\n" + member(primary) +
                                       member(replica));
            }
            if (!scripted) server(connection);
        };
    }
    static std::string member(const std::string& host) {
        return "*2\r\n" + testing::bulk(host) + ":6379\r\n";
    }
    void open_cluster(const std::string& seeds) {
        cluster = std::make_unique<ClusterNode>(parse_node_uri("redis+cluster://" + seeds).value(),
                                                options, env);
        cluster->open(3, *this);
        env.run();
    }
    void on_node_changed(int) override {}

    /// Extends a reader's lock on a slot that is moving. Returns the second command.
    std::string extend_as_reader() {
        open_cluster("10.0.0.1");
        scripted = true;
        const Token reader = token('a').for_reader();
        cluster->ask({.step = Step::extend, .resource = "r", .token = &reader, .ttl = s(2)}, *this,
                     1);
        env.run();
        EXPECT_THAT(env.last().take(), ::testing::HasSubstr(readers_key("r")));
        redis.reply("-TRYAGAIN Multiple keys request during rehashing of slot\r\n");
        return env.last().take();
    }

    std::string primary = "10.0.0.1", replica = "10.0.0.2";
    std::set<std::string> silent;
    bool scripted = false;
    std::unique_ptr<ClusterNode> cluster;
};

/// A waiter has subscribed to the lock "r". Rule W1.
class ClusterWaiter : public ClusterMembers {
  protected:
    ClusterWaiter() {
        redis.run_ids[replica] = "run-2";
        open_cluster("10.0.0.1");
        connection = env.connections.back();
        cluster->prepare_wake();
        env.run();
        env.last().feed("*3\r\n$9\r\nsubscribe\r\n" + testing::bulk("__redis__:invalidate") +
                        ":1\r\n");
        reply("+OK\r\n");
        cluster->ask({.step = Step::acquire,
                      .resource = "r",
                      .token = &mine,
                      .ttl = s(9),
                      .want_remaining = true,
                      .wake = true},
                     *this, 1);
        reply("+OK\r\n*3\r\n:0\r\n:77\r\n$0\r\n\r\n");
        woken.clear();
    }
    void on_wake(int, std::string_view resource) override { woken.emplace_back(resource); }
    void on_keys_moved(int, const KeyFilter& moved) override {
        woken.push_back(std::string("moved:") + (moved("r") ? " r" : "") +
                        (moved("other") ? " other" : ""));
    }
    void reply(const std::string& bytes) {
        env.run();
        connection->feed(bytes);
        env.run();
    }
    /// Moves the slot of `name` to the other server. A request for it is redirected.
    void move_slot(const std::string& name) {
        const int slot = cluster_slot(name);
        const auto range = [](int first, int last, const std::string& host) {
            return "*3\r\n:" + std::to_string(first) + "\r\n:" + std::to_string(last) + "\r\n" +
                   member(host);
        };
        const std::string map = "*3\r\n" + range(0, slot - 1, primary) +
                                range(slot, slot, replica) + range(slot + 1, 16383, primary);
        env.on_sent = [this, map, server = env.on_sent](testing::FakeConnection& asking) {
            if (asking.received().find("SLOTS") == std::string::npos) return server(asking);
            asking.take();
            asking.feed(map);
            ++maps;
        };
        cluster->ask({.step = Step::extend, .resource = name, .token = &mine, .ttl = s(9)}, *this,
                     2);
        reply("-MOVED " + std::to_string(slot) + " " + replica + ":6379\r\n");
        env.advance(ms(10));
        EXPECT_EQ(maps, 1);
    }

    const Token mine = token('a');
    std::shared_ptr<testing::FakeConnection> connection;
    std::vector<std::string> woken;
    int maps = 0;
};

/// Asks for the lock "r" in the turn in which a member's first handshake ends. Rule N5.
class ClusterNewcomer : public ClusterMembers {
  protected:
    Admission on_handshake(int, const ServerIdentity&) override {
        env.post(call);
        return {};
    }
    void acquire() {
        scripted = true;
        cluster->ask({.step = Step::acquire, .resource = "r", .token = &next, .ttl = s(9)}, *this,
                     1);
    }

    const Token former = token('a'), next = token('b');
    env::TaskOf<&ClusterNewcomer::acquire> call{*this};
};

TEST_F(ClusterNewcomer, follows_the_undo_that_has_waited_for_the_member) {
    cluster = std::make_unique<ClusterNode>(parse_node_uri("redis+cluster://10.0.0.1").value(),
                                            options, env);
    cluster->open(3, *this);
    cluster->undo("r", former, s(9));
    env.run();
    EXPECT_THAT(env.last().take(), ::testing::ContainsRegex("a{32}.*b{32}"));
}

TEST_F(ClusterMembers, a_waiting_question_that_an_earlier_answer_gives_up_stays_given_up) {
    redis.accepts = false;
    open_cluster("10.0.0.1");
    const auto inspect = [this](std::uint32_t tag) {
        return cluster->ask({.step = Step::inspect, .resource = "r"}, *this, tag);
    };
    inspect(1);
    const Ticket second = inspect(2);
    then = [&] { cluster->give_up(second, /*unresponsive=*/false); };
    env.advance(s(1));
    // Each of these needs a place of its own.
    for (std::uint32_t tag = 3; tag <= 5; ++tag) inspect(tag);
    env.advance(s(1));
    std::vector<std::uint32_t> tags;
    tags.reserve(heard.size());
    for (const Heard& each : heard) tags.push_back(each.tag);
    EXPECT_THAT(tags, ::testing::ElementsAre(1, 3, 4, 5));
}

TEST_F(ClusterMembers, a_question_after_the_close_does_not_wait_for_a_member) {
    primary = "10.0.0.3";
    silent = {primary};
    open_cluster("10.0.0.1");
    ASSERT_FALSE(cluster->settled());
    cluster->close();
    const Token mine = token('a');
    cluster->ask({.step = Step::acquire, .resource = "r", .token = &mine, .ttl = s(9)}, *this, 1);
    env.run();
    ASSERT_EQ(heard.size(), 1U);
    EXPECT_EQ(heard[0].cause, CauseClass::closed);
}

// Rule U1: with an identity, it would lose its clock whenever one shard is down.
TEST_F(ClusterMembers, a_cluster_has_no_identity) {
    open_cluster("10.0.0.1");
    ASSERT_TRUE(cluster->ready());
    EXPECT_EQ(cluster->identity(), 0U);
}

TEST_F(ClusterWaiter, subscribes_again_when_its_slot_has_moved) {
    move_slot("r");
    EXPECT_THAT(woken, ::testing::ElementsAre("moved: r"));
}

TEST_F(ClusterWaiter, sends_nothing_when_another_slot_has_moved) {
    move_slot("other");
    EXPECT_THAT(woken, ::testing::IsEmpty());
}

TEST_F(ClusterMembers, a_silent_seed_costs_a_moment) {
    for (const char* seeds : {"10.0.0.9,10.0.0.1", "10.0.0.1,10.0.0.9"}) {
        silent = {"10.0.0.9"};
        open_cluster(seeds);
        env.advance(ms(100));
        EXPECT_TRUE(cluster->ready()) << seeds;
    }
}

TEST_F(ClusterMembers, members_that_the_uri_leaves_out_are_asked_too) {
    open_cluster("10.0.0.1");
    silent = {"10.0.0.1"};
    std::swap(primary, replica);
    env.last().close();
    env.advance(s(1));
    EXPECT_TRUE(cluster->ready());
}

/// Rule N25
TEST_F(ClusterMembers, a_stall_of_one_tls_primary_makes_the_others_reply_before_their_handshakes) {
    const std::string map = "*2\r\n*3\r\n:0\r\n:0\r\n" + member("10.0.0.2") +
                            "*3\r\n:1\r\n:16383\r\n" + member("10.0.0.1");
    env.on_sent = [&, server = env.on_sent](testing::FakeConnection& connection) {
        if (silent.contains(connection.to.address)) return;
        if (connection.received().find("SLOTS") == std::string::npos) return server(connection);
        connection.feed(map);
    };
    redis.run_ids["10.0.0.2"] = "run-2";
    cluster = std::make_unique<ClusterNode>(parse_node_uri("rediss+cluster://10.0.0.1").value(),
                                            options, env);
    cluster->open(3, *this);
    env.advance(s(2));
    ASSERT_TRUE(cluster->ready());
    const auto handshakes = [this] {
        return std::ranges::count_if(env.connections,
                                     [](const auto& each) { return each->to.tls != nullptr; });
    };
    const auto before = handshakes();
    silent = {"10.0.0.1", "10.0.0.2"};
    const Token mine = token('a');
    cluster->ask({.step = Step::acquire, .resource = "r", .token = &mine, .ttl = s(9)}, *this, 1);
    env.advance(s(10));
    EXPECT_FALSE(cluster->ready());
    EXPECT_EQ(handshakes(), before);
}

TEST_F(ClusterMembers, a_sole_reader_is_extended_by_its_one_key_while_the_slot_moves) {
    const std::string again = extend_as_reader();
    EXPECT_THAT(again, ::testing::HasSubstr(std::string(kExtendSha)));
    EXPECT_THAT(again, ::testing::Not(::testing::HasSubstr(readers_key("r"))));
    redis.reply(":1\r\n");
    EXPECT_THAT(take_outcomes(), ::testing::ElementsAre(Heard{1, NodeVote::granted, -1}));
}

TEST_F(ClusterMembers, one_of_several_readers_does_not_lose_its_lock_by_that) {
    extend_as_reader();
    redis.reply(":-1\r\n");
    EXPECT_THAT(take_outcomes(),
                ::testing::ElementsAre(Heard{1, NodeVote::failed, 0, CauseClass::busy}));
}

}  // namespace
}  // namespace quorumlock::nodes
