// Releasing a lock without a script. Rule R5.
#include <string>
#include <vector>

#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

using ::testing::ElementsAre;

class RedisNodeDeletion : public RedisNodeTest {
  protected:
    RedisNodeDeletion() { redis.version = "8.4.0"; }

    std::vector<std::string> release_a() {
        ask(Step::release, 'a', 1);
        env.run();
        return redis.take();
    }
    /// The first release asks what the server allows.
    void open_and_learn(const std::string& reply) {
        open();
        EXPECT_THAT(release_a(), ElementsAre("1: FIND_DELETE_TEXT r", release(1, 'a')));
        redis.reply(reply + ":1\r\n");
        take_heard();
    }
    const std::string delex = "1: DELEX r IFEQ " + word('a');
    const std::string by_text = "1: RELEASE_TEXT r " + word('a');
};

TEST_F(RedisNodeDeletion, uses_delex_where_it_is_allowed) {
    open_and_learn(":1\r\n");
    EXPECT_THAT(release_a(), ElementsAre(delex));
    redis.reply(":1\r\n");
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::granted, -1}));
}

TEST_F(RedisNodeDeletion, uses_delifeq_on_valkey) {
    redis.version = "7.2.4";
    redis.server_lines = "valkey_version:9.0.0\r\n";
    open_and_learn(":2\r\n");
    EXPECT_THAT(release_a(), ElementsAre("1: DELIFEQ r " + word('a')));
}

TEST_F(RedisNodeDeletion, keeps_the_script_where_the_server_says_no) {
    open_and_learn(":0\r\n");
    EXPECT_THAT(release_a(), ElementsAre(release(1, 'a')));
}

TEST_F(RedisNodeDeletion, keeps_the_script_where_the_question_is_refused) {
    open_and_learn("-NOPERM no\r\n");
    EXPECT_THAT(release_a(), ElementsAre(release(1, 'a')));
}

TEST_F(RedisNodeDeletion, the_script_decides_if_nothing_was_deleted) {
    open_and_learn(":1\r\n");
    release_a();
    redis.reply(":0\r\n");
    EXPECT_TRUE(heard.empty());
    EXPECT_THAT(redis.take(), ElementsAre(by_text));
    redis.reply(":0\r\n");
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::absent, -1}));
    EXPECT_THAT(release_a(), ElementsAre(delex));
}

TEST_F(RedisNodeDeletion, a_refusal_goes_unnoticed_and_is_not_repeated) {
    open_and_learn(":1\r\n");
    release_a();
    redis.reply("-NOPERM User locks has no permissions to run the 'delex' command\r\n");
    EXPECT_THAT(redis.take(), ElementsAre(by_text));
    redis.reply(":1\r\n");
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::granted, -1}));
    EXPECT_THAT(release_a(), ElementsAre(release(1, 'a')));
}

TEST_F(RedisNodeDeletion, a_service_with_a_label_keeps_the_script) {
    open_and_learn(":1\r\n");
    const Token mine = token('a');
    node->ask({.resource = "r", .token = &mine, .ttl = s(10), .note = "1 me"}, *this, 2);
    EXPECT_EQ(release_a().back(), release(1, 'a'));
}

}  // namespace
}  // namespace quorumlock::nodes
