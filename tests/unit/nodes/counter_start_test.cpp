// The number that a service proposes for a new fencing counter. Rule F7.
#include "lib/nodes/redis/counter_start.h"

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "tests/unit/nodes/redis_node_fixture.h"

namespace quorumlock::nodes {
namespace {

using namespace std::chrono_literals;

class CounterStartTest : public ::testing::Test {
  protected:
    CounterStartTest() {
        env.wall_offset += 24h;
        for (const ServerClock* clock : {&one, &other}) start.add(*clock);
    }
    void connect(ServerClock& clock, Nanos ahead, Nanos round_trip = 1ms) {
        ServerInfo server;
        server.wall_us = in_us(env.wall_now() + ahead);
        clock.set(server, round_trip);
    }
    /// How far the proposal is ahead of this machine's clock.
    Nanos propose(std::uint64_t question = 0) {
        return std::chrono::microseconds(start.propose(question, env.now()) -
                                         in_us(env.wall_now()));
    }

    testing::FakeEnv env;
    ServerClock one{env}, other{env};
    CounterStart start;
};

TEST_F(CounterStartTest, is_ahead_of_the_fastest_clock_by_two_round_trips_and_a_margin) {
    connect(one, -3s);
    connect(other, 5s, 10ms);
    EXPECT_EQ(propose(), 5s + 22ms);
}

TEST_F(CounterStartTest, is_the_same_for_all_nodes_of_a_question) {
    connect(one, 0s);
    const std::int64_t first = start.propose(7, env.now());
    EXPECT_EQ(start.propose(7, env.now() + 1ms), first);
    EXPECT_EQ(start.propose(8, env.now() + 1ms), first + 1000);
}

TEST_F(CounterStartTest, ignores_a_clock_that_is_off_or_out_of_reach) {
    connect(one, 0s);
    connect(other, 11s);
    EXPECT_EQ(propose(), 4ms);
    other.trust(true);
    EXPECT_EQ(propose(), 11s + 4ms);
    other.forget();
    EXPECT_EQ(propose(), 4ms);
    one.forget();
    EXPECT_EQ(start.propose(0, env.now()), 0);
}

TEST_F(CounterStartTest, grows_while_the_round_trip_shrinks) {
    connect(one, 0s, 100ms);
    const Nanos first = propose();
    one.note_trip(1ms);
    EXPECT_EQ(propose(), first + 1us);
}

class RedisNodeProposal : public RedisNodeTest {
  protected:
    RedisNodeProposal() {
        env.wall_offset += 24h;
        options.commands = std::make_shared<RedisCommands>(60s, "", 3);
    }
    void open_with_clock(Nanos ahead) {
        redis.server_lines =
            "server_time_usec:" + clock(ahead) + "\r\nuptime_in_seconds:100000\r\n";
        redis.replication += "master_replid:a\r\nmaster_replid2:0\r\n";
        open();
    }
    std::string clock(Nanos ahead) const { return std::to_string(in_us(env.wall_now() + ahead)); }
    /// Returns the command.
    std::string acquire_fenced() {
        const Token mine = token('a');
        node->ask({.resource = "r", .token = &mine, .ttl = 10s, .fence = true}, *this, 1);
        env.run();
        return redis.take().at(0);
    }
};

TEST_F(RedisNodeProposal, follows_a_server_that_has_started_at_its_own_clock) {
    open_with_clock(0s);
    EXPECT_THAT(acquire_fenced(), ::testing::EndsWith(" 0 0 120004 " + clock(2ms) + " 4000"));
    redis.reply("*1\r\n:" + clock(3s) + "\r\n");
    ASSERT_EQ(heard.size(), 1U);
    EXPECT_EQ(std::to_string(heard[0].counter), clock(3s));
    EXPECT_THAT(acquire_fenced(), ::testing::EndsWith(" " + clock(3s + 2ms) + " 4000"));
}

TEST_F(RedisNodeProposal, is_not_sent_to_a_server_whose_clock_is_off) {
    open_with_clock(-1h);
    EXPECT_THAT(acquire_fenced(), ::testing::MatchesRegex(".* 10000 [0-9]+ 0 0 120000"))
        << "the server judges its clock";
}

}  // namespace
}  // namespace quorumlock::nodes
