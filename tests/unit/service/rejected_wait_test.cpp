// A wait with a limit, while the servers refuse the password. Rule A11.
#include <string>
#include <string_view>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class RejectedWait : public ::testing::Test {
  protected:
    void reject(CauseClass kind = CauseClass::rejected) {
        world.set_all(ScriptedNode::Mode::fail);
        for (auto* node : world.nodes) node->cause = {kind, "WRONGPASS"};
    }
    void accept() { world.set_all(ScriptedNode::Mode::normal); }

    std::vector<std::string> warnings;
    ServiceWorld world{
        3, {.on_warning = [this](std::string_view text) { warnings.emplace_back(text); }}};
    LockService& locks = world.open();
};

TEST_F(RejectedWait, warns_once_and_keeps_waiting) {
    reject();
    auto orders = locks.acquire("orders", {.wait = 1h});
    auto stock = locks.acquire("stock", {.wait = 1h});
    world.env.advance(10s);
    EXPECT_FALSE(orders.done());
    EXPECT_THAT(warnings, ElementsAre(HasSubstr("WRONGPASS")));
    world.env.advance(1min);
    accept();
    world.env.advance(1s);
    EXPECT_EQ(warnings.size(), 1U);
    ASSERT_TRUE(orders.done() && stock.done());
    EXPECT_TRUE(orders.get());
    EXPECT_TRUE(stock.get());
}

TEST_F(RejectedWait, a_short_wait_only_returns_its_error) {
    reject();
    auto orders = locks.acquire("orders", {.wait = 10s});
    world.env.advance(11s);
    ASSERT_TRUE(orders.done());
    EXPECT_EQ(orders.get().error().code(), Errc::rejected_by_server);
    EXPECT_THAT(warnings, IsEmpty());
}

TEST_F(RejectedWait, short_refusals_do_not_add_up) {
    auto holder = world.try_acquire("orders", 60s);
    ASSERT_TRUE(holder);
    (void)holder->detach();
    auto orders = locks.acquire("orders", {.wait = 1h});
    for (int i = 0; i < 3; ++i) {
        reject();
        world.env.advance(6s);
        accept();
        world.env.advance(2s);
    }
    EXPECT_THAT(warnings, IsEmpty());
    reject();
    world.env.advance(10s);
    EXPECT_FALSE(orders.done());
    EXPECT_THAT(warnings, ElementsAre(HasSubstr("WRONGPASS")));
}

TEST_F(RejectedWait, a_replica_causes_no_warning) {
    reject(CauseClass::not_primary);
    auto orders = locks.acquire("orders", {.wait = 1h});
    world.env.advance(1min);
    EXPECT_FALSE(orders.done());
    EXPECT_THAT(warnings, IsEmpty());
}

}  // namespace
}  // namespace quorumlock::testing
