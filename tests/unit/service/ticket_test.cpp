// Which servers' clocks a waiter's ticket is made from, in virtual time. Rule U1.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/simple_node.h>
#include <quorumlock/testing/virtual_time.h>

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

/// A server whose lock is always held, and whose line has one waiter ahead.
class NodeWithClock final : public nodes::SimpleNode {
  public:
    NodeWithClock(std::shared_ptr<nodes::Loop> its, Nanos ahead)
        : SimpleNode(std::move(its), "clock", std::to_string(ahead.count())), ahead_(ahead) {}

    bool ready() const noexcept override { return is_ready; }
    std::uint64_t identity() const noexcept override { return is_cluster ? 0 : ahead_ / 1ms; }
    nodes::Abilities abilities() const noexcept override { return {.line = true}; }
    void perform(const nodes::Ask&, nodes::Reply reply) override {
        reply({.vote = NodeVote::refused});
    }
    nodes::Ticket ask(const nodes::Ask& ask, nodes::AnswerEvents& to, std::uint32_t tag) override {
        if (ask.step != nodes::Step::line) return SimpleNode::ask(ask, to, tag);
        const bool enters = ask.line.action == nodes::LineAsk::Action::enter;
        const Nanos now = loop()->now().time_since_epoch();
        if (enters) offsets.push_back((std::chrono::microseconds(ask.line.ticket) - now) / 1s);
        const nodes::Answer answer{.vote = enters ? NodeVote::granted : NodeVote::refused,
                                   .line = {.ahead = 1, .clock = (now + ahead_) / 1us}};
        if (answers) loop()->post([&to, tag, answer] { to.on_answer(tag, answer); });
        return 0;
    }

    bool is_ready = true, answers = true, is_cluster = false;
    std::vector<std::int64_t> offsets;  ///< The seconds by which each entry's ticket was ahead.

  private:
    Nanos ahead_;
};

class Tickets : public ::testing::Test {
  protected:
    LockService open(const std::vector<Nanos>& clocks) {
        ServiceOptions options;
        for (const Nanos ahead : clocks) {
            options.nodes.emplace_back([this, ahead](std::shared_ptr<nodes::Loop> loop) {
                auto node = std::make_unique<NodeWithClock>(std::move(loop), ahead);
                servers.push_back(node.get());
                return node;
            });
        }
        return time.open(std::move(options)).value();
    }
    /// Waits in vain. Returns the offsets of the tickets that the last server got.
    std::vector<std::int64_t> wait(LockService& locks) {
        EXPECT_FALSE(locks.acquire("r", {.wait = 100ms, .fence = false}).get());
        time.advance(1s);
        return std::exchange(servers.back()->offsets, {});
    }

    VirtualTime time;
    std::vector<NodeWithClock*> servers;
};

TEST_F(Tickets, do_not_count_the_clock_of_a_server_that_is_not_ready) {
    LockService locks = open({10'500ms, 20'500ms, 30'500ms});
    ASSERT_EQ(wait(locks).at(1), 20);
    servers[0]->is_ready = servers[0]->answers = false;
    EXPECT_EQ(wait(locks).at(0), 30);
}

TEST_F(Tickets, keep_the_clock_of_a_cluster_because_another_shard_may_serve_the_key) {
    LockService locks = open({10'500ms, 20'500ms, 30'500ms});
    servers[0]->is_cluster = true;
    ASSERT_EQ(wait(locks).at(1), 20);
    servers[0]->is_ready = false;
    EXPECT_EQ(wait(locks).at(0), 20);
}

}  // namespace
}  // namespace quorumlock::testing
