// What the scripts do with a fencing counter, on a real server. Rules F3, F4, F5, F7 and G7.
#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/nodes/redis/redis_scripts.h"
#include "tests/support/redis_server.h"

namespace quorumlock::nodes {
namespace {

class CounterScript : public ::testing::Test {
  protected:
    static constexpr std::int64_t kSecond = 1'000'000, kHour = 3600 * kSecond;

    void store(std::int64_t counter) {
        server.command({"SET", "c", std::to_string(counter), "PX", "500000"});
    }
    /// Returns the counter afterwards. `proposal`: the number and its largest lead, or nothing.
    std::int64_t acquire(const std::vector<std::int64_t>& proposal = {}) {
        server.command({"DEL", "r"});
        const std::string script = "local reply = (function() " + std::string(kAcquireScript) +
                                   " end)() return type(reply) == 'table' and -reply[1] or reply";
        std::vector<std::string> words{"EVAL", script, "2", "r", "c", "token"};
        words.insert(words.end(), {"1000000", std::to_string(now / kSecond), "0", "1", "2000000"});
        for (const std::int64_t number : proposal) words.push_back(std::to_string(number));
        reply = server.command(words);
        return std::stol(server.command({"GET", "c"}));
    }
    /// With the default options. Returns the error, or the lifetime that the counter was
    /// given.
    std::string acquire_by_default(std::int64_t wall) {
        const std::string script = R"(
            local life_ms
            local redis = {error_reply = redis.error_reply, pcall = function(...)
                if select(2, ...) == 'c' then life_ms = select(5, ...) end
                return redis.pcall(...)
            end}
            local reply = (function() )" +
                                   std::string(kAcquireScript) + R"( end)()
            return type(reply) == 'table' and reply.err or life_ms)";
        return server.command({"EVAL", script, "2", "r", "c", "token", "1000000",
                               std::to_string(wall / kSecond), "0", "0", "120000"});
    }
    std::int64_t life_ms() { return std::stol(server.command({"PTTL", "c"})); }

    testing::RedisServer server;
    const std::int64_t now = std::chrono::duration_cast<std::chrono::microseconds>(
                                 std::chrono::system_clock::now().time_since_epoch())
                                 .count();
    std::string reply;  ///< Negative if the number came in an array.
};

// The second half of a counter's life is only for counters that are no longer used.
TEST_F(CounterScript, a_counter_is_prolonged_where_its_number_is_old) {
    store(now - 50 * kSecond);
    EXPECT_EQ(acquire(), now - 50 * kSecond + 1);
    EXPECT_LE(life_ms(), 500'000) << "young";
    store(now - 70 * kSecond);
    EXPECT_GE(acquire(), now) << "old";
    EXPECT_GT(life_ms(), 1'900'000);
}

TEST_F(CounterScript, a_counter_lives_for_twice_the_default_retention_unless_told_otherwise) {
    EXPECT_EQ(acquire_by_default(now), "120000");
}

TEST_F(CounterScript, a_clock_that_is_off_starts_no_counter_unless_it_is_trusted) {
    EXPECT_THAT(acquire_by_default(now - kHour), ::testing::StartsWith("QLCLOCK"));
    EXPECT_EQ(server.command({"EXISTS", "r", "c"}), "0");
    server.command({"EVAL", std::string(kAcquireScript), "2", "r", "c", "token", "1000000",
                    std::to_string((now - kHour) / kSecond), "0", "1", "120000"});
    EXPECT_EQ(server.command({"EXISTS", "r", "c"}), "2");
}

TEST_F(CounterScript, a_client_in_1970_gets_a_number_from_the_servers_clock) {
    for (const bool has_tiny_counter : {false, true}) {
        server.command({"DEL", "r", "c"});
        if (has_tiny_counter) store(2);
        EXPECT_GE(std::stol(server.command({"EVAL", std::string(kAcquireScript), "2", "r", "c",
                                            "token", "1000000", "20", "0", "1", "120000"})),
                  now);
    }
}

TEST_F(CounterScript, a_counter_ahead_of_the_clock_lasts_until_the_clock_has_passed_it) {
    store(now + kHour);
    EXPECT_EQ(acquire(), now + kHour + 1);
    EXPECT_GT(life_ms(), 5'000'000);
}

TEST_F(CounterScript, a_raised_counter_lasts_until_the_clock_has_passed_it) {
    acquire();
    EXPECT_EQ(server.command({"EVAL", std::string(kRaiseScript), "2", "r", "c", "token",
                              std::to_string(now + kHour), "2000000"}),
              "1");
    EXPECT_GT(life_ms(), 5'000'000);
}

TEST_F(CounterScript, a_new_or_old_counter_starts_at_the_proposal) {
    EXPECT_EQ(acquire({now + kHour, kHour}), now + kHour);
    EXPECT_EQ(reply, std::to_string(now + kHour));
    EXPECT_GT(life_ms(), 1'900'000);
    store(now - 70 * kSecond);
    EXPECT_EQ(acquire({now + kHour, kHour}), now + kHour);
}

TEST_F(CounterScript, a_young_counter_ignores_the_proposal) {
    store(now);
    EXPECT_EQ(acquire({now + kHour, kHour}), now + 1);
}

TEST_F(CounterScript, a_proposal_behind_the_clock_is_ignored) {
    const std::int64_t counter = acquire({now - kSecond, kHour});
    EXPECT_GE(counter, now);
    EXPECT_EQ(reply, std::to_string(-counter)) << "an array shows the client the clock";
}

TEST_F(CounterScript, a_proposal_too_far_ahead_is_ignored) {
    EXPECT_LT(acquire({now + 2 * kHour, kHour}), now + kHour);
}

class RestoreCounterScript : public CounterScript {
  protected:
    RestoreCounterScript() { server.command({"SET", "r", token + " a note"}); }
    bool restores(std::int64_t fence) {
        return server.command({"EVAL", std::string(kRestoreCounterScript), "2", "r", "c", token,
                               std::to_string(fence), "2000000"}) == "1";
    }
    std::int64_t counter() { return std::stol(server.command({"GET", "c"})); }

    const std::string token = std::string(32, 'a');
};

TEST_F(RestoreCounterScript, replaces_a_counter_that_is_missing_equal_or_smaller) {
    EXPECT_TRUE(restores(now));
    EXPECT_TRUE(restores(now));
    store(now - 5);
    EXPECT_TRUE(restores(now));
    EXPECT_EQ(counter(), now);
    EXPECT_GT(life_ms(), 1'900'000);
}

TEST_F(RestoreCounterScript, a_larger_counter_shows_another_holder) {
    store(now + 1);
    EXPECT_FALSE(restores(now));
    EXPECT_EQ(counter(), now + 1);
}

TEST_F(RestoreCounterScript, needs_the_holders_key) {
    server.command({"SET", "r", std::string(32, 'b')});
    EXPECT_FALSE(restores(now));
    server.command({"DEL", "r"});
    EXPECT_FALSE(restores(now));
    EXPECT_EQ(server.command({"EXISTS", "c"}), "0");
}

TEST_F(RestoreCounterScript, the_counter_lasts_until_the_clock_has_passed_it) {
    EXPECT_TRUE(restores(now + kHour));
    EXPECT_GT(life_ms(), 5'000'000);
}

}  // namespace
}  // namespace quorumlock::nodes
