// Acquiring a new name without a script. Rule F9.
#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::StartsWith;

class PlainAcquireTest : public RedisNodeTest {
  protected:
    /// Opens a node that has just seen enough new names.
    void SetUp() override {
        env.wall_offset += 24h;
        redis.server_lines = "uptime_in_seconds:100000\r\n";
        redis.replication += "master_replid:a\r\nmaster_replid2:0\r\n";
        options.commands = std::make_shared<RedisCommands>(retention(), "", 3);
        open();
        for (int i = 0; i < protocol::NameGuess::kNeeded; ++i) {
            ASSERT_THAT(acquire_fenced(), ElementsAre(StartsWith("1: ACQUIRE r")));
            redis.reply(":" + std::to_string(proposal) + "\r\n");
        }
        heard.clear();
    }
    virtual Nanos retention() const { return 60s; }

    std::vector<std::string> acquire_fenced(std::string_view name = "r") {
        proposal = proposal == 0 ? in_us(env.wall_now() + 2ms) : proposal + 1;
        const Token mine = token('a');
        node->ask({.resource = name, .token = &mine, .ttl = 10s, .fence = true}, *this, 1);
        env.run();
        return redis.take();
    }
    /// The replies to both SETs, and to TIME.
    void reply(const std::string& sets, Nanos clock_ahead = 0s) {
        const std::int64_t us = in_us(env.wall_now() + clock_ahead);
        redis.reply(sets + "*2\r\n" + testing::bulk(std::to_string(us / 1'000'000)) +
                    testing::bulk(std::to_string(us % 1'000'000)));
    }

    std::int64_t proposal = 0;
    const std::string both_set = "+OK\r\n+OK\r\n", only_locked = "+OK\r\n$-1\r\n";
};

TEST_F(PlainAcquireTest, sets_the_lock_and_then_a_counter_with_an_absolute_expiry) {
    const std::vector<std::string> sent = acquire_fenced();
    EXPECT_THAT(sent, ElementsAre(set(1, 'a', 10000),
                                  "1: SET quorumlock:fence:{r} " + std::to_string(proposal) +
                                      " NX PXAT " + std::to_string(proposal / 1000 + 120'000),
                                  "1: TIME"));
    reply(both_set);
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{1, NodeVote::granted, 0, CauseClass::none, "", proposal}));
}

TEST_F(PlainAcquireTest, a_known_name_is_counted_by_the_script_and_lowers_the_guess) {
    acquire_fenced();
    reply(only_locked);
    EXPECT_TRUE(heard.empty());
    EXPECT_THAT(redis.take(), ElementsAre(StartsWith("1: ACQUIRE r")));
    redis.reply(":41\r\n");
    EXPECT_THAT(take_outcomes(),
                ElementsAre(Heard{1, NodeVote::granted, 0, CauseClass::none, "", 41}));
    EXPECT_THAT(acquire_fenced("s"), ElementsAre(StartsWith("1: ACQUIRE s")));
}

TEST_F(PlainAcquireTest, a_known_name_among_new_ones_is_guessed_wrongly_only_once) {
    for (int i = 0; i < 10; ++i) {
        acquire_fenced();
        reply(both_set);
    }
    acquire_fenced("known");
    reply(only_locked);
    redis.take();
    redis.reply(":41\r\n");
    EXPECT_THAT(acquire_fenced("known"), ElementsAre(StartsWith("1: ACQUIRE known")));
    redis.reply(":42\r\n");
    EXPECT_THAT(acquire_fenced("new"), ::testing::Contains("1: TIME"));
}

TEST(NameGuess, holds_with_one_known_name_in_ten_and_ends_with_reused_names) {
    protocol::NameGuess guess;
    for (int i = 0; i < 1000; ++i) {
        guess.note(i % 10 != 0);
        ASSERT_TRUE(i < 70 || guess.expects_new(200us));
    }
    for (int i = 0; i < 11; ++i) guess.note(false);
    EXPECT_FALSE(guess.expects_new(200us));
}

TEST(NameGuess, is_wrong_less_than_once_in_200_across_a_network_whatever_the_pattern) {
    for (const int period : {2, 5, 33, 100, 201, 1000}) {
        protocol::NameGuess guess;
        int wrong = 0, right = 0;
        for (int i = 1; i <= 10'000; ++i) {
            const bool is_new = i % period != 0;
            if (guess.expects_new(1ms)) ++(is_new ? right : wrong);
            guess.note(is_new);
        }
        EXPECT_LT(wrong, 50) << period;
        EXPECT_EQ(right, period == 1000 ? 7990 : 0) << period;
    }
}

TEST_F(PlainAcquireTest, the_script_that_follows_has_the_same_note) {
    const Token mine = token('a');
    node->ask({.resource = "r", .token = &mine, .ttl = 10s, .fence = true, .note = "1 me"}, *this,
              1);
    env.run();
    EXPECT_THAT(redis.take(),
                ElementsAre(::testing::HasSubstr("1 me"), StartsWith("1: SET"), "1: TIME"));
    reply(only_locked);
    EXPECT_THAT(redis.take(), ElementsAre(::testing::HasSubstr("1 me")));
}

TEST_F(PlainAcquireTest, a_refusal_is_no_vote_even_if_the_counter_has_started) {
    acquire_fenced();
    reply("$-1\r\n+OK\r\n");
    EXPECT_TRUE(heard.empty());
    EXPECT_THAT(redis.take(), ElementsAre(StartsWith("1: ACQUIRE r")));
}

TEST_F(PlainAcquireTest, a_proposal_behind_the_clock_starts_again) {
    acquire_fenced();
    reply(both_set, 1s);
    EXPECT_TRUE(heard.empty());
    EXPECT_THAT(redis.take(), ElementsAre(::testing::HasSubstr(" 9007199254740991 ")));
}

TEST_F(PlainAcquireTest, a_script_that_fails_after_the_set_needs_an_undo) {
    acquire_fenced();
    reply(only_locked);
    redis.reply("-LOADING x\r\n");
    EXPECT_THAT(take_outcomes(), ElementsAre(Heard{1, NodeVote::unknown, 0, CauseClass::busy}));
}

TEST_F(PlainAcquireTest, the_text_follows_if_the_server_lacks_the_script) {
    acquire_fenced();
    reply(only_locked);
    redis.take();
    redis.reply("-NOSCRIPT No matching script\r\n");
    EXPECT_THAT(redis.take(), ElementsAre(StartsWith("1: ACQUIRE_TEXT r")));
}

TEST_F(PlainAcquireTest, no_script_follows_the_undo) {
    acquire_fenced();
    undo('a');
    reply(only_locked);
    EXPECT_THAT(redis.take(), ElementsAre(release(1, 'a')));
}

class PlainAcquireWithLongRetention : public PlainAcquireTest {
    Nanos retention() const override { return 1h; }
};

TEST_F(PlainAcquireWithLongRetention, is_not_tried) {
    EXPECT_THAT(acquire_fenced(), ElementsAre(StartsWith("1: ACQUIRE r")));
}

}  // namespace
}  // namespace quorumlock::nodes
