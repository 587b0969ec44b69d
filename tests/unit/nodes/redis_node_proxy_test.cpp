// An open connection does not show who replies on it. Rule G9.
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class RedisNodeProxy : public RedisNodeTest {
  protected:
    static std::string info(const std::string& text) {
        return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
    }
    static std::string primary(const std::string& id) {
        return "role:master\r\nmaster_replid:" + id + "\r\nmaster_replid2:0\r\n";
    }
    void refuse_client() { redis.instead["CLIENT"] = "-ERR unknown command 'CLIENT'\r\n"; }
    /// From then on, the test replies to INFO.
    void open_by_hand() {
        open();
        redis.answers = false;
        redis.handshakes.clear();
    }
    /// The node gets the reply OK to an acquire, after `before`.
    Ticket grant(const std::string& before = "") {
        const Ticket ticket = acquire('a', 1);
        env.run();
        redis.reply(before + "+OK\r\n");
        return ticket;
    }
    void expect_no_vote() {
        EXPECT_THAT(take_heard(), IsEmpty());
        redis.reply(info("run_id:run-2\r\n"));
        EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::unknown, 0, CauseClass::busy}));
        EXPECT_FALSE(node->ready());
    }
};

TEST_F(RedisNodeProxy, a_vote_counts_once_the_same_process_has_replied_after_it) {
    refuse_client();
    open_by_hand();
    ask(Step::acquire, 'a', 1, s(10), true);
    env.run();
    EXPECT_THAT(redis.handshakes, ElementsAre("1: INFO server")) << "in the same write";
    redis.reply("*4\r\n:0\r\n:7\r\n$0\r\n\r\n$6\r\nholder\r\n");
    EXPECT_THAT(take_heard(), IsEmpty());
    redis.reply(info("run_id:run-1\r\n"));
    EXPECT_THAT(take_heard(),
                ElementsAre(Heard{1, NodeVote::refused, 7, CauseClass::none, "holder"}));
}

TEST_F(RedisNodeProxy, a_process_that_takes_over_just_before_a_vote_gives_none) {
    refuse_client();
    open_by_hand();
    grant();
    expect_no_vote();
}

TEST_F(RedisNodeProxy, strict_suspects_a_proxy_everywhere) {
    options.refuses_unguarded = true;
    redis.server_lines = "uptime_in_seconds:9999\r\n";
    redis.replication = primary("one");
    open_by_hand();
    grant();
    expect_no_vote();
}

TEST_F(RedisNodeProxy, a_new_replication_id_is_not_taken_for_a_backup) {
    redis.replication = primary("one");
    open_by_hand();
    env.advance(ms(2));
    grant(info(primary("two")));
    expect_no_vote();
}

TEST_F(RedisNodeProxy, an_error_in_place_of_the_replication_id_proves_nothing) {
    redis.replication = primary("one");
    open_by_hand();
    env.advance(ms(2));
    grant("-upstream failure\r\n");
    expect_no_vote();
}

TEST_F(RedisNodeProxy, a_vote_without_its_proof_is_unknown) {
    refuse_client();
    for (const bool closes : {false, true}) {
        redis.answers = true;
        open_by_hand();
        env.advance(s(2));
        grant();
        if (closes) env.last().close();
        if (!closes) redis.reply("-upstream failure\r\n");
        env.run();
        EXPECT_THAT(take_heard(), ElementsAre(::testing::Field(&Heard::vote, NodeVote::unknown)));
    }
}

TEST_F(RedisNodeProxy, a_vote_that_waits_can_be_given_up) {
    refuse_client();
    open_by_hand();
    node->give_up(grant(), false);
    redis.reply(info("run_id:run-1\r\n"));
    EXPECT_THAT(take_heard(), IsEmpty());
    EXPECT_TRUE(node->ready());
}

TEST_F(RedisNodeProxy, the_proofs_take_no_room_in_the_backlog) {
    refuse_client();
    open_by_hand();
    for (std::size_t i = 0; i < options.max_backlog; ++i) acquire('a', 1);
    env.run();
    EXPECT_EQ(redis.take().size(), options.max_backlog);
}

TEST_F(RedisNodeProxy, an_idle_connection_notices_a_restart_and_knows_it_for_one) {
    refuse_client();
    open();
    redis.run_id = "run-2";
    redis.server_lines = "uptime_in_seconds:10\r\n";
    env.advance(s(16));
    ASSERT_EQ(identities.size(), 2U);
    EXPECT_TRUE(identities[1].restarted);
}

TEST_F(RedisNodeProxy, a_cluster_without_a_role_is_a_proxy_that_strict_refuses) {
    redis.server_lines = "redis_mode:cluster\r\nuptime_in_seconds:9999\r\n";
    open();
    EXPECT_THAT(cause(), HasSubstr("write redis+cluster://"));
    redis.replication = "";
    options.refuses_unguarded = true;
    open();
    EXPECT_THAT(cause(), HasSubstr("does not report master_replid2"));
    options.refuses_unguarded = false;
    open_by_hand();
    ASSERT_TRUE(node->ready());
    grant();
    expect_no_vote();
}

TEST_F(RedisNodeProxy, strict_refuses_a_database_that_no_script_can_select) {
    refuse_client();
    redis.server_lines = "uptime_in_seconds:9999\r\n";
    redis.replication = primary("one");
    uri.database = 3;
    open();
    EXPECT_TRUE(node->ready());
    EXPECT_TRUE(identities.back().unsure_of_database);
    options.refuses_unguarded = true;
    open();
    EXPECT_THAT(cause(), HasSubstr("may forget the database"));
    redis.instead["EVAL"] = "$-1\r\n";
    open();
    EXPECT_TRUE(node->ready());
    EXPECT_FALSE(identities.back().unsure_of_database);
}

TEST_F(RedisNodeProxy, a_lost_server_is_not_taken_for_one_that_cannot_select) {
    refuse_client();
    redis.instead["EVAL"] = "-upstream failure\r\n";
    open();
    EXPECT_FALSE(node->ready());
}

}  // namespace
}  // namespace quorumlock::nodes
