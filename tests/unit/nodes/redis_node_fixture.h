// Helpers for the tests of the Redis node: a node with a scripted server, and a record of the
// node's events.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <functional>
#include <memory>
#include <ostream>
#include <string>
#include <vector>

#include "lib/nodes/redis/redis_node.h"
#include "tests/unit/nodes/fake_redis.h"

namespace quorumlock::nodes {

struct Heard {
    std::uint32_t tag = 0;
    NodeVote vote = NodeVote::unknown;
    std::int64_t value = 0;
    CauseClass cause = CauseClass::none;
    std::string text{};
    std::int64_t counter = 0;
    bool operator==(const Heard&) const = default;
};

inline void PrintTo(const Heard& heard, std::ostream* out) {
    *out << "#" << heard.tag << " vote " << static_cast<int>(heard.vote) << " value " << heard.value
         << " cause " << static_cast<int>(heard.cause) << " text '" << heard.text << "' counter "
         << heard.counter;
}

class RedisNodeTest : public ::testing::Test, public AnswerEvents, public NodeEvents {
  protected:
    using ms = std::chrono::milliseconds;
    using s = std::chrono::seconds;

    RedisNodeTest() {
        uri.host = "10.0.0.1";
        uri.label = "10.0.0.1:6379";
        options.connect_timeout = s(1);
        options.max_backlog = 4;
        options.client_name = "ql";
    }

    /// Creates and opens the node. What happens then depends on the server.
    void open() {
        node = std::make_unique<RedisNode>(uri, options, env);
        node->open(3, *this);
        env.run();
    }

    static Token token(char c) {
        Token made;
        made.hex.fill(c);
        return made;
    }
    /// A token as it appears in FakeRedis::seen.
    static std::string word(char c) { return std::string(Token::kLength, c); }
    static std::string set(int connection, char c, int ttl_ms) {
        return std::to_string(connection) + ": SET r " + word(c) + " NX PX " +
               std::to_string(ttl_ms);
    }
    static std::string release(int connection, char c) {
        return std::to_string(connection) + ": RELEASE r " + word(c);
    }

    Ticket ask(Step step, char who, std::uint32_t tag, Nanos ttl = s(10), bool remaining = false) {
        const Token mine = token(who);
        Ask ask;
        ask.step = step;
        ask.resource = "r";
        ask.token = &mine;
        ask.ttl = ttl;
        ask.want_remaining = remaining;
        return node->ask(ask, *this, tag);
    }
    Ticket acquire(char who, std::uint32_t tag, Nanos ttl = s(10)) {
        return ask(Step::acquire, who, tag, ttl);
    }
    void undo(char who, Nanos ttl = s(10)) { node->undo("r", token(who), ttl); }

    void on_answer(std::uint32_t tag, const Answer& answer) override {
        heard.push_back({tag, answer.vote, answer.value,
                         answer.cause != nullptr ? answer.cause->kind : CauseClass::none,
                         answer.cause != nullptr ? answer.cause->text : std::string(answer.text),
                         answer.counter});
        if (then) then();
    }
    void on_node_changed(int index) override {
        EXPECT_EQ(index, 3);
        ready_changes.push_back(node->ready());
    }
    Admission on_handshake(int index, const ServerIdentity& identity) override {
        EXPECT_EQ(index, 3);
        identities.push_back({std::string(identity.run_id), identity.started, identity.restarted,
                              identity.replaced, identity.clock_ahead, identity.replaced_at,
                              identity.again, identity.unsure_of_database, identity.loss});
        return admission;
    }
    std::vector<Heard> take_heard() { return std::exchange(heard, {}); }
    /// Likewise, without the texts of the causes.
    std::vector<Heard> take_outcomes() {
        auto all = take_heard();
        for (auto& one : all) one.text.clear();
        return all;
    }
    std::string cause() const { return node->status().cause.text; }
    CauseClass cause_kind() const { return node->status().cause.kind; }

    testing::FakeEnv env;
    testing::FakeRedis redis{env};
    NodeUri uri;
    NodeOptions options;
    std::unique_ptr<RedisNode> node;
    std::vector<Heard> heard;
    std::vector<bool> ready_changes;
    struct Handshake {
        std::string run_id;
        Instant started;
        bool restarted, replaced;
        std::optional<Nanos> clock_ahead;
        Instant replaced_at;
        bool again;
        bool unsure_of_database;
        std::optional<ServerLoss> loss;
    };
    std::vector<Handshake> identities;
    Admission admission;         ///< The reply to a handshake.
    std::function<void()> then;  ///< Called inside on_answer.
};

}  // namespace quorumlock::nodes
