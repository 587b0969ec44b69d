// The error of an acquire names only the servers and holders that the replies show to be the cause.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "lib/nodes/memory_node.h"
#include "lib/service/errors.h"
#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

/// Changes or drops its answers to an acquire.
class StagedMemory final : public nodes::MemoryNode, private nodes::AnswerEvents {
  public:
    using MemoryNode::MemoryNode;

    nodes::Ticket ask(const nodes::Ask& ask, nodes::AnswerEvents& to, std::uint32_t tag) override {
        if (ask.step != NodeStep::acquire) return MemoryNode::ask(ask, to, tag);
        to_ = &to;
        return MemoryNode::ask(ask, *this, tag);
    }

    bool is_silent = false;
    std::string holder;  ///< The token that its refusals name.

  private:
    void on_answer(std::uint32_t tag, const nodes::Answer& answer) override {
        nodes::Answer staged = answer;
        staged.text = holder;
        if (!is_silent) to_->on_answer(tag, staged);
    }

    nodes::AnswerEvents* to_ = nullptr;
};

class Blame : public ::testing::Test {
  protected:
    Blame() {
        detail::ServiceState::Nodes owned;
        for (const char* uri : {"memory:?name=a", "memory:?name=b", "memory:?name=c"}) {
            auto made = std::make_unique<StagedMemory>(nodes::parse_node_uri(uri).value(),
                                                       nodes::NodeOptions{}, env);
            node.push_back(made.get());
            owned.push_back(std::move(made));
        }
        locks.emplace(detail::make_service(std::make_shared<detail::ServiceState>(
            std::make_unique<SerialRunner>(env), env, nullptr, detail::check_options({}).value(),
            std::move(owned))));
        env.run();
    }
    ~Blame() override {
        locks.reset();
        env.run();
    }

    Error error_after(Nanos time, const AcquireOptions& options) {
        Operation<Lock> call = locks->acquire("r", options);
        env.run();
        env.advance(time);
        EXPECT_TRUE(call.done());
        return call.get().error();
    }

    /// Another client sets the key on one node. `who` is empty if it has no label.
    void set_key(int index, char digit, const std::string& who) {
        const Token token = Token::parse(std::string(32, digit)).value_or(Token{});
        const std::string note = who.empty() ? "" : detail::holder_note(env.wall_now(), who);
        (void)node.at(index)->MemoryNode::ask(
            {.step = NodeStep::acquire, .resource = "r", .token = &token, .ttl = 60s, .note = note},
            nodes::nobody(), 0);
        node.at(index)->holder = token.view();
        env.advance(2s);
    }

    VirtualEnv env;
    std::vector<StagedMemory*> node;
    std::optional<LockService> locks;
};

TEST_F(Blame, a_short_wait_ends_in_time_and_blames_no_server) {
    node[1]->is_silent = node[2]->is_silent = true;
    EXPECT_EQ(error_after(50ms, {.wait = 50ms}).message(),
              "r: the wait ended before a quorum had answered");
}

TEST_F(Blame, the_holder_is_named_although_a_rivals_key_is_older) {
    set_key(0, 'a', "rival");
    set_key(1, 'b', "holder");
    set_key(2, 'b', "holder");
    EXPECT_THAT(error_after(1s, {}).message(), HasSubstr("held by holder,"));
    // A waiter decides after the first two refusals.
    EXPECT_THAT(error_after(1s, {.wait = 1s}).to_string(), Not(HasSubstr("rival")));
}

TEST_F(Blame, a_short_wait_names_the_holder_beside_a_leftover_key) {
    set_key(0, 'a', "");
    set_key(1, 'b', "holder");
    set_key(2, 'b', "holder");
    const std::string message = error_after(1s, {.wait = 300ms}).message();
    EXPECT_THAT(message, HasSubstr("held by holder,"));
    EXPECT_THAT(message, Not(HasSubstr("quorumlock break")));
}

TEST_F(Blame, a_wait_names_no_holder_whose_key_is_gone) {
    set_key(0, 'a', "");
    set_key(1, 'b', "holder");
    set_key(2, 'b', "holder");
    Operation<Lock> call = locks->acquire("r", {.wait = 300ms});
    env.run();
    env.advance(1ms);
    node[1]->holder = std::string(32, 'c');
    node[2]->holder = std::string(32, 'd');
    env.advance(1s);
    EXPECT_THAT(call.get().error().message(), Not(HasSubstr("held by")));
}

TEST_F(Blame, a_rival_is_not_named_for_a_holder_without_a_label) {
    set_key(0, 'a', "rival");
    set_key(1, 'b', "");
    set_key(2, 'b', "");
    EXPECT_THAT(error_after(1s, {}).message(), HasSubstr("another client has the lock"));
}

TEST_F(Blame, nodes_that_name_no_token_must_agree_on_the_note) {
    set_key(0, 'a', "rival");
    set_key(1, 'b', "holder");
    set_key(2, 'b', "holder");
    for (StagedMemory* const each : node) each->holder.clear();
    EXPECT_THAT(error_after(1s, {}).message(), HasSubstr("another client has the lock"));
}

TEST_F(Blame, nobody_is_named_for_a_key_on_a_minority) {
    set_key(0, 'a', "rival");
    node[2]->is_silent = true;
    const Error error = error_after(10s, {});
    EXPECT_EQ(error.code(), Errc::contended);
    EXPECT_THAT(error.message(), HasSubstr("another client has the lock"));
}

}  // namespace
}  // namespace quorumlock::testing
