// What SimpleNode does for users' own kinds of nodes: when a step is performed, and who gets the
// answer.
#include <quorumlock/simple_node.h>

#include <gtest/gtest.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lib/service/handles/node_loop.h"
#include "lib/testing/serial_runner.h"

namespace quorumlock::nodes {
namespace {

using namespace std::chrono_literals;

/// Performs nothing. Stores the requests until the test replies.
class Store final : public SimpleNode {
  public:
    explicit Store(std::shared_ptr<Loop> loop) : SimpleNode(std::move(loop), "store", "s") {}
    void perform(const Ask& ask, Reply reply) override {
        static constexpr const char* kNames[] = {"acquire", "raise",   "extend",
                                                 "heal",    "release", "inspect"};
        asked.push_back(kNames[static_cast<int>(ask.step)] + std::string(" ") +
                        std::string(ask.resource) + " " + ask.token->hex[0] +
                        std::string(ask.note));
        replies.emplace_back(std::move(reply));
    }
    Abilities abilities() const noexcept override { return can; }
    using SimpleNode::set_ready;

    void reply(std::size_t i, NodeVote vote) { replies.at(i)(Answer{.vote = vote}); }

    std::vector<std::string> asked;
    std::vector<Reply> replies;
    Abilities can{};
};

class SimpleNodeTest : public ::testing::Test, public AnswerEvents, public NodeEvents {
  protected:
    SimpleNodeTest() : node(loop) { node.open(0, *this); }
    ~SimpleNodeTest() override {
        node.replies.clear();
        loop->end();
    }

    void on_answer(std::uint32_t its_tag, const Answer& answer) override {
        heard.push_back(
            std::to_string(its_tag) + " " + std::to_string(static_cast<int>(answer.vote)) +
            (answer.cause != nullptr ? " " + answer.cause->text : "") + std::string(answer.note));
    }
    void on_node_changed(int) override { ++changes; }
    void on_late_reply(int, Nanos round_trip) override { late.push_back(round_trip); }

    static Token token(char c) {
        Token token;
        token.hex.fill(c);
        return token;
    }
    Ticket ask(Step step, char who, const std::string& resource = "r") {
        const Token its = token(who);
        const Ticket ticket =
            node.ask({.step = step, .resource = resource, .token = &its, .ttl = 10s}, *this, ++tag);
        return ticket;
    }
    static std::string is(int tag, NodeVote vote, const std::string& why = "") {
        return std::to_string(tag) + " " + std::to_string(static_cast<int>(vote)) +
               (why.empty() ? "" : " " + why);
    }
    using Words = std::vector<std::string>;

    testing::VirtualEnv env;
    testing::SerialRunner runner{env};
    std::shared_ptr<detail::NodeLoop> loop = std::make_shared<detail::NodeLoop>(env, runner);
    Store node;
    Words heard;
    std::vector<Nanos> late;
    int changes = 0;
    std::uint32_t tag = 0;
};

TEST_F(SimpleNodeTest, a_reply_is_heard_in_a_later_event_and_once) {
    ask(Step::acquire, 'a');
    node.reply(0, NodeVote::granted);
    node.reply(0, NodeVote::refused);
    EXPECT_EQ(heard, Words{});
    env.run();
    EXPECT_EQ(heard, Words{is(1, NodeVote::granted)});
    EXPECT_EQ(node.pending_undos(), 0U);
    EXPECT_EQ(node.status().backlog, 0U);
}

TEST_F(SimpleNodeTest, only_a_reply_that_was_given_up_is_reported_as_late) {
    node.give_up(ask(Step::acquire, 'a'), false);
    ask(Step::acquire, 'b');
    env.advance(300ms);
    node.reply(0, NodeVote::granted);
    node.reply(1, NodeVote::refused);
    env.run();
    EXPECT_EQ(late, std::vector<Nanos>{300ms});
}

TEST_F(SimpleNodeTest, a_reply_that_is_dropped_says_unknown) {
    ask(Step::acquire, 'a');
    node.replies.clear();
    env.run();
    EXPECT_EQ(heard,
              Words{is(1, NodeVote::unknown, "the node dropped the request without an answer")});
}

TEST_F(SimpleNodeTest, notes_need_to_be_valid_only_during_the_call) {
    node.undo("r", token('a'), 10s);  // The acquire waits for it.
    const Token its = token('b');
    std::string note = " mine";
    node.ask({.resource = "r", .token = &its, .ttl = 10s, .note = note}, *this, 1);
    note = " ours";
    node.reply(0, NodeVote::granted);
    env.run();
    EXPECT_EQ(node.asked.back(), "acquire r b mine");
    node.replies.back()(Answer{.vote = NodeVote::refused, .note = note});
    note = " gone";
    env.run();
    EXPECT_EQ(heard, Words{is(1, NodeVote::refused, "ours")});
}

TEST_F(SimpleNodeTest, what_is_given_up_gets_no_answer) {
    const Ticket first = ask(Step::acquire, 'a');
    ask(Step::inspect, 'a');
    node.give_up(first, true);
    node.reply(0, NodeVote::granted);
    node.reply(1, NodeVote::absent);
    env.run();
    EXPECT_EQ(heard, Words{is(2, NodeVote::absent)});
}

TEST_F(SimpleNodeTest, an_undo_waits_for_the_reply_to_its_acquire_and_then_releases) {
    node.give_up(ask(Step::acquire, 'a'), true);
    node.undo("r", token('a'), 10s);
    env.advance(30s);
    EXPECT_EQ(node.asked, (Words{"acquire r a"}));
    EXPECT_EQ(node.pending_undos(), 1U);
    node.reply(0, NodeVote::unknown);
    env.run();
    EXPECT_EQ(node.asked, (Words{"acquire r a", "release r a"}));
    EXPECT_EQ(node.pending_undos(), 1U);
    node.reply(1, NodeVote::absent);
    env.run();
    EXPECT_EQ(node.pending_undos(), 0U);
}

TEST_F(SimpleNodeTest, an_undo_of_what_was_certainly_not_applied_asks_nothing) {
    node.give_up(ask(Step::acquire, 'a'), true);
    node.undo("r", token('a'), 10s);
    node.reply(0, NodeVote::failed);
    env.run();
    EXPECT_EQ(node.asked.size(), 1U);
    EXPECT_EQ(node.pending_undos(), 0U);
}

TEST_F(SimpleNodeTest, an_undo_is_performed_again_until_it_is_answered) {
    node.undo("r", token('a'), 10s);
    node.reply(0, NodeVote::unknown);
    env.advance(99ms);
    EXPECT_EQ(node.asked.size(), 1U);
    env.advance(1ms);
    EXPECT_EQ(node.asked.size(), 2U);
    node.reply(1, NodeVote::failed);
    env.advance(200ms);
    EXPECT_EQ(node.asked.size(), 3U);
    node.reply(2, NodeVote::granted);
    env.run();
    EXPECT_EQ(node.pending_undos(), 0U);
}

// The holder gets an error because of the outage, but the key is still deleted.
TEST_F(SimpleNodeTest, a_release_during_an_outage_is_performed_again_until_it_is_answered) {
    node.set_ready(false, {CauseClass::busy, "loading"});
    ask(Step::release, 'a');
    env.run();
    EXPECT_EQ(heard, Words{is(1, NodeVote::failed, "loading")});
    EXPECT_EQ(node.asked, Words{});
    EXPECT_EQ(node.pending_undos(), 1U);
    node.set_ready(true);
    env.advance(100ms);
    EXPECT_EQ(node.asked, Words{"release r a"});
    node.reply(0, NodeVote::unknown);
    env.advance(200ms);
    EXPECT_EQ(node.asked, (Words{"release r a", "release r a"}));
    node.reply(1, NodeVote::granted);
    env.advance(30s);
    EXPECT_EQ(node.asked.size(), 2U);
    EXPECT_EQ(node.pending_undos(), 0U);
    EXPECT_EQ(heard.size(), 1U);
}

TEST_F(SimpleNodeTest, an_acquire_and_its_release_do_not_wait_for_each_other) {
    node.undo("r", token('a'), 10s);
    ask(Step::acquire, 'b');
    ask(Step::release, 'b');
    for (std::size_t i = 0; i < 3; ++i) {
        ASSERT_EQ(node.asked.size(), i + 1);
        node.reply(i, NodeVote::granted);
        env.run();
    }
    EXPECT_EQ(node.asked, (Words{"release r a", "acquire r b", "release r b"}));
    EXPECT_EQ(node.pending_undos(), 0U);
}

TEST_F(SimpleNodeTest, an_undo_ends_with_the_lease) {
    node.undo("r", token('a'), 10s);
    for (std::size_t i = 0; node.pending_undos() != 0; ++i) {
        ASSERT_LT(i, 100U);
        ASSERT_EQ(node.asked.size(), i + 1);
        node.reply(i, NodeVote::unknown);
        env.advance(2s);
    }
    EXPECT_GE(env.now(), Instant(1000s) + 10s);
    EXPECT_LE(env.now(), Instant(1000s) + 16s);
}

// Rule N5.
TEST_F(SimpleNodeTest, an_acquire_is_sent_after_the_undo_of_its_resource) {
    node.undo("r", token('a'), 10s);
    ask(Step::acquire, 'b');
    ask(Step::acquire, 'b', "other");
    EXPECT_EQ(node.asked, (Words{"release r a", "acquire other b"}));
    node.reply(0, NodeVote::granted);
    env.run();
    EXPECT_EQ(node.asked.back(), "acquire r b");
}

TEST_F(SimpleNodeTest, a_release_is_sent_after_its_acquire) {
    ask(Step::acquire, 'a');
    const Ticket release = ask(Step::release, 'a');
    ask(Step::release, 'b');
    EXPECT_EQ(node.asked, (Words{"acquire r a", "release r b"}));
    node.give_up(release, false);  // giving up does not cancel the release
    node.reply(0, NodeVote::granted);
    env.run();
    EXPECT_EQ(node.asked.back(), "release r a");
}

TEST_F(SimpleNodeTest, an_acquire_undone_while_it_waits_is_never_performed) {
    node.undo("r", token('a'), 10s);
    node.give_up(ask(Step::acquire, 'b'), false);
    node.undo("r", token('b'), 10s);
    node.reply(0, NodeVote::granted);
    env.advance(30s);
    EXPECT_EQ(node.asked, (Words{"release r a"}));
    EXPECT_EQ(node.pending_undos(), 0U);
}

TEST_F(SimpleNodeTest, what_it_cannot_do_is_not_asked_of_the_store) {
    node.can.extend = node.can.inspect = false;
    ask(Step::extend, 'a');
    ask(Step::inspect, 'a');
    env.run();
    EXPECT_EQ(heard, (Words{is(1, NodeVote::failed, "a store node cannot do this"),
                            is(2, NodeVote::failed, "a store node cannot do this")}));
    EXPECT_EQ(node.asked, Words{});
}

TEST_F(SimpleNodeTest, a_store_that_cannot_be_asked_fails_with_the_cause) {
    env.run();
    EXPECT_EQ(changes, 1);
    node.set_ready(false, {CauseClass::busy, "loading"});
    EXPECT_FALSE(node.ready());
    ask(Step::acquire, 'a');
    env.run();
    EXPECT_EQ(heard, Words{is(1, NodeVote::failed, "loading")});
    EXPECT_EQ(node.status().cause.text, "loading");
    EXPECT_EQ(changes, 2);
    node.set_ready(true);
    ask(Step::acquire, 'a');
    EXPECT_EQ(node.asked.size(), 1U);
}

TEST_F(SimpleNodeTest, the_backlog_is_bounded_and_an_undo_is_let_in) {
    for (std::size_t i = 0; i < SimpleNode::kMaxBacklog; ++i) ask(Step::inspect, 'a');
    ask(Step::acquire, 'b');
    env.run();
    ASSERT_EQ(heard.size(), 1U);
    EXPECT_NE(heard[0].find("backlog"), std::string::npos);
    node.undo("r", token('c'), 10s);
    EXPECT_EQ(node.asked.back(), "release r c");
}

TEST_F(SimpleNodeTest, close_answers_what_is_open) {
    ask(Step::acquire, 'a');
    ask(Step::release, 'a');
    node.close();
    ask(Step::acquire, 'c');
    env.run();
    EXPECT_EQ(heard, (Words{is(1, NodeVote::unknown, "the service is closing"),
                            is(2, NodeVote::failed, "the service is closing"),
                            is(3, NodeVote::failed, "the service is closing")}));
    node.reply(0, NodeVote::granted);
    env.run();
    EXPECT_EQ(heard.size(), 3U);
}

}  // namespace
}  // namespace quorumlock::nodes
