// A reader's release must not meet NOSCRIPT, or the next acquire would overtake it. Rule N9.
#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

using ::testing::ElementsAre;

class ReadersRelease : public RedisNodeTest {
  protected:
    void SetUp() override { open(); }

    static std::string line(const std::string& start, char reader) {
        return start + " r quorumlock:readers:{r} " + word(reader);
    }
    std::vector<std::string> sent() {
        env.run();
        return redis.take();
    }
};

TEST_F(ReadersRelease, has_its_text_once_on_each_connection) {
    undo('g');
    undo('h');
    EXPECT_THAT(sent(), ElementsAre(line("1: SHARED_TEXT", 'g'), line("1: SHARED", 'h')));
    redis.reply(":1\r\n:1\r\n");
    env.last().close("connection reset by peer");
    undo('i');
    env.advance(ms(500));
    acquire('a', 1);
    EXPECT_THAT(sent(), ElementsAre("2: CLIENT KILL ID 7", line("2: SHARED_TEXT", 'i'),
                                    set(2, 'a', 10'000)));
}

TEST_F(ReadersRelease, has_its_text_again_after_a_busy_server_refused_it) {
    undo('g');
    sent();
    redis.reply("-BUSY Redis is busy running a script\r\n");
    acquire('a', 1);
    EXPECT_THAT(sent(), ElementsAre(line("1: SHARED_TEXT", 'g'), set(1, 'a', 10'000)));
}

TEST_F(ReadersRelease, is_repeated_by_its_hash_if_eval_is_forbidden) {
    undo('g');
    sent();
    redis.reply("-NOPERM this user has no permissions to run the 'eval' command\r\n");
    env.advance(ms(300));
    EXPECT_THAT(sent(), ElementsAre(line("1: SHARED", 'g')));
}

TEST_F(ReadersRelease, one_without_the_readers_key_uses_another_script) {
    const Token reader = token('g');
    node->ask_by({.alone = true}, {.step = Step::release, .resource = "r", .token = &reader}, *this,
                 1);
    undo('h');
    EXPECT_THAT(sent(), ElementsAre(release(1, 'g'), line("1: SHARED_TEXT", 'h')));
}

}  // namespace
}  // namespace quorumlock::nodes
