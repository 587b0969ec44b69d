// What a node among several reports about a promoted server, with the default guard. Rules G1 and
// G10.
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

class PromotedServer : public RedisNodeTest {
  protected:
    static constexpr const char* kFormerReplica =
        "role:master\r\nmaster_replid:promoted\r\nmaster_replid2:former\r\n";

    PromotedServer() {
        options.record_key = "quorumlock:restarts";
        env.on_sent = [this, server = env.on_sent](testing::FakeConnection& connection) {
            server(connection);
            for (const std::string& command : redis.take()) connection.feed(reply_to(command));
        };
    }
    std::string reply_to(const std::string& command) {
        if (command.find(": GET ") != std::string::npos) return "$-1\r\n";
        if (command.find(": PROMOTION") == std::string::npos) return vote;
        dated.push_back(command.substr(command.find("quorumlock")));
        return date;
    }
    void on_answer(std::uint32_t, const Answer& answer) override { reported = answer.promoted_at; }
    std::optional<Instant> date_of_a_grant() {
        acquire('a', 1);
        env.run();
        return reported;
    }

    std::string date = ":5000\r\n", vote = "+OK\r\n";
    std::vector<std::string> dated;
    std::optional<Instant> reported = Instant::min();
};

TEST_F(PromotedServer, is_dated_once_in_a_key_of_the_basic_acl) {
    redis.replication = kFormerReplica;
    open();
    const Instant promoted = env.now() - s(5);
    EXPECT_FALSE(identities.at(0).replaced);
    EXPECT_EQ(date_of_a_grant(), promoted);
    env.last().close("reset");
    env.advance(s(1));
    EXPECT_EQ(date_of_a_grant(), promoted);
    EXPECT_THAT(dated, ::testing::ElementsAre("quorumlock:restarts:promoted promoted"));
}

TEST_F(PromotedServer, counts_as_just_promoted_while_it_refuses_writes) {
    redis.replication = kFormerReplica;
    date = "-NOREPLICAS Not enough good replicas to write.\r\n";
    open();
    EXPECT_EQ(date_of_a_grant(), env.now());
}

TEST_F(PromotedServer, is_trusted_without_a_remark_if_the_acl_forbids_the_key) {
    redis.replication = kFormerReplica;
    date = "-NOPERM this user has no permissions to access one of the keys\r\n";
    open();
    EXPECT_EQ(date_of_a_grant(), std::nullopt);
    EXPECT_EQ(cause(), "");
}

TEST_F(PromotedServer, the_only_node_and_a_server_without_a_past_get_no_command) {
    open();
    EXPECT_EQ(date_of_a_grant(), std::nullopt);
    options.record_key.clear();
    redis.replication = kFormerReplica;
    open();
    EXPECT_EQ(date_of_a_grant(), std::nullopt);
    EXPECT_THAT(dated, ::testing::IsEmpty());
}

}  // namespace
}  // namespace quorumlock::nodes
