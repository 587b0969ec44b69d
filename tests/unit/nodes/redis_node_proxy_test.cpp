// An open connection does not show who replies on it. Rule G9.
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

using ::testing::ElementsAre;
using ::testing::EndsWith;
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
    /// Another process replies to INFO. If that is `scripted`, it is then asked twice more.
    void expect_no_vote(bool scripted = false) {
        for (int replies = scripted ? 3 : 1; replies > 0; --replies) {
            EXPECT_THAT(take_heard(), IsEmpty());
            redis.reply(info("run_id:run-2\r\n"));
        }
        EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::unknown, 0, CauseClass::busy}));
        EXPECT_FALSE(node->ready());
    }
};

TEST_F(RedisNodeProxy, a_vote_counts_once_the_same_process_has_replied_after_it) {
    refuse_client();
    open_by_hand();
    ask(Step::acquire, 'a', 1, s(10), true);
    env.run();
    EXPECT_THAT(redis.handshakes, ElementsAre("1: INFO_SCRIPT r")) << "in the same write";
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
    expect_no_vote(/*scripted=*/true);
}

TEST_F(RedisNodeProxy, a_proxy_that_switches_away_for_a_vote_and_back_gives_none) {
    refuse_client();
    open_by_hand();
    grant();
    redis.reply(info("run_id:run-2\r\n") + info("run_id:run-1\r\n") + info("run_id:run-1\r\n"));
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::unknown, 0, CauseClass::busy}));
}

TEST_F(RedisNodeProxy, a_script_that_keeps_reaching_another_server_than_info_costs_no_vote) {
    refuse_client();
    open_by_hand();
    grant();
    redis.reply(info("run_id:shard\r\n") + info("run_id:shard\r\n") + info("run_id:run-1\r\n"));
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::granted}));
}

TEST_F(RedisNodeProxy, only_a_second_route_causes_a_warning) {
    refuse_client();
    const std::string ours = info("run_id:run-1\r\n"), other = info("run_id:run-2\r\n");
    const auto warning_after = [&](const std::string& replies) {
        redis.answers = true;
        open_by_hand();
        grant();
        redis.reply(replies);
        // Whatever this connection has seen says nothing about the next one.
        if (!node->ready()) {
            redis.answers = true;
            env.advance(s(20));
            EXPECT_TRUE(node->ready());
        }
        return node->status().warning;
    };
    EXPECT_THAT(warning_after(other + other + ours), HasSubstr("different run_ids"));
    EXPECT_EQ(warning_after(other + other + other), "") << "a restart or a switch";
    EXPECT_EQ(warning_after(other + ours + ours), "") << "a switch, and back";
    EXPECT_EQ(warning_after(other + "-upstream failure\r\n" + ours), "");
    EXPECT_EQ(warning_after("-NOPERM no eval\r\n" + ours), "");
    EXPECT_EQ(warning_after(info("") + info("") + ours), "") << "a script without a run_id";
}

TEST_F(RedisNodeProxy, a_refused_script_costs_no_vote_and_is_not_sent_again) {
    refuse_client();
    open_by_hand();
    acquire('a', 1);
    acquire('b', 2);
    env.run();
    redis.reply("+OK\r\n-NOPERM no eval\r\n+OK\r\n" + info("run_id:run-1\r\n"));
    EXPECT_THAT(take_heard(), IsEmpty()) << "the second script does not vouch for the first vote";
    redis.reply(info("run_id:run-1\r\n"));
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{1, NodeVote::granted}, Heard{2, NodeVote::granted}));
    grant();
    EXPECT_THAT(redis.handshakes, ElementsAre("1: INFO_SCRIPT r", "1: INFO_SCRIPT r",
                                              "1: INFO server", "1: INFO server"));
    expect_no_vote();
}

TEST_F(RedisNodeProxy, a_busy_server_has_not_refused_the_script) {
    refuse_client();
    open_by_hand();
    acquire('a', 1);
    env.run();
    redis.reply("-BUSY script\r\n-BUSY script\r\n");
    grant();
    EXPECT_THAT(redis.handshakes, ElementsAre("1: INFO_SCRIPT r", "1: INFO_SCRIPT r"));
}

TEST_F(RedisNodeProxy, a_former_replica_gives_no_vote_whether_or_not_the_script_is_refused) {
    refuse_client();
    redis.replication = primary("one");
    const std::string promoted =
        info("run_id:run-1\r\nrole:master\r\nmaster_replid:two\r\nmaster_replid2:other\r\n");
    const std::string refused = "-NOPERM no eval\r\n+OK\r\n-NOPERM no eval\r\n";
    for (const std::string& replies :
         {promoted + "+OK\r\n", refused + promoted, refused + info("role:slave\r\n")}) {
        redis.answers = true;
        open_by_hand();
        env.advance(ms(2));
        acquire('a', 1);
        env.run();
        EXPECT_THAT(redis.handshakes,
                    ElementsAre(EndsWith("INFO_SCRIPT r replication"), EndsWith("INFO_SCRIPT r")));
        redis.reply(replies + info("run_id:run-1\r\n"));
        EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::unknown, 0, CauseClass::busy}));
    }
}

TEST_F(RedisNodeProxy, a_server_whose_acl_refuses_client_id_gets_plain_info) {
    redis.instead["CLIENT ID"] = "-NOPERM no\r\n";
    open_by_hand();
    grant();
    EXPECT_THAT(redis.handshakes, ElementsAre("1: INFO server"));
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

// Rule G1. The run_id does not show a promotion.
TEST_F(RedisNodeProxy, a_vote_after_a_failed_history_waits_for_another_one) {
    const std::string busy = "-BUSY script\r\n", same = info("run_id:run-1\r\n");
    const std::string promoted =
        info("role:master\r\nmaster_replid:two\r\nmaster_replid2:other\r\n");
    redis.replication = primary("one");
    for (const auto& [history, vote] : {std::pair{info(primary("one")), NodeVote::granted},
                                        {promoted, NodeVote::unknown},
                                        {busy, NodeVote::unknown}}) {
        redis.answers = true;
        open_by_hand();
        env.advance(ms(2));
        grant(busy);
        redis.reply(same);
        EXPECT_THAT(take_heard(), IsEmpty());
        EXPECT_THAT(redis.handshakes,
                    ElementsAre(EndsWith("INFO replication"), EndsWith("INFO server"),
                                EndsWith("INFO replication"), EndsWith("INFO server")));
        redis.reply(history + same);
        EXPECT_THAT(take_heard(), ElementsAre(::testing::Field(&Heard::vote, vote)));
    }
}

// Rule G1. No INFO precedes a request within a millisecond of the last one.
TEST_F(RedisNodeProxy, a_confirmed_run_id_does_not_make_up_for_a_failed_history) {
    const std::string busy = "-BUSY script\r\n", same = info("run_id:run-1\r\n");
    redis.replication = primary("one");
    open_by_hand();
    env.advance(ms(2));
    acquire('b', 2);
    env.run();
    redis.reply(busy + busy);
    acquire('c', 3);
    env.run();
    redis.reply(busy + same);
    (void)take_heard();
    grant();
    redis.reply(same);
    EXPECT_THAT(take_heard(), IsEmpty());
    redis.reply(info(primary("one")) + same);
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::granted}));
}

TEST_F(RedisNodeProxy, all_votes_after_a_failed_history_share_the_next_one) {
    const std::string same = info("run_id:run-1\r\n");
    redis.replication = primary("one");
    refuse_client();
    open_by_hand();
    env.advance(ms(2));
    for (const char token : {'a', 'b', 'c'}) acquire(token, 1);
    env.run();
    redis.handshakes.clear();
    redis.reply("-BUSY script\r\n+OK\r\n" + same + "+OK\r\n" + same + "+OK\r\n" + same);
    EXPECT_THAT(redis.handshakes,
                ElementsAre(EndsWith("INFO replication"), EndsWith("INFO server")));
    redis.reply(info(primary("one")) + same);
    const Heard granted{1, NodeVote::granted};
    EXPECT_THAT(take_outcomes(), ElementsAre(granted, granted, granted));
}

TEST_F(RedisNodeProxy, a_server_that_is_busy_again_keeps_its_connection_and_the_doubt) {
    const std::string busy = "-BUSY script\r\n", same = info("run_id:run-1\r\n");
    redis.replication = primary("one");
    for (const std::string& proofs : {busy, same + busy + busy}) {
        redis.answers = true;
        open_by_hand();
        env.advance(ms(2));
        grant(busy);
        redis.reply(proofs);
        EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::unknown, 0, CauseClass::busy}));
        ASSERT_TRUE(node->ready());
        grant();
        redis.reply(same);
        EXPECT_THAT(take_heard(), IsEmpty());
        redis.reply(info(primary("one")) + same);
        EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::granted}));
    }
}

TEST_F(RedisNodeProxy, a_vote_does_not_wait_for_a_history_that_is_forbidden) {
    const std::string busy = "-BUSY script\r\n";
    redis.replication = primary("one");
    open_by_hand();
    for (const char token : {'b', 'c'}) {
        env.advance(ms(2));
        acquire(token, 2);
        env.run();
    }
    redis.reply("-NOPERM no info\r\n" + busy + busy + busy);
    (void)take_heard();
    grant();
    redis.reply(info("run_id:run-1\r\n"));
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::granted}));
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
    expect_no_vote(/*scripted=*/true);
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
