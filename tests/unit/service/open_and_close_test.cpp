// How long a service waits for its servers, at its start and at its end. Rules A3 and R6.
#include <gtest/gtest.h>

#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

TEST(Opening, a_long_connect_timeout_covers_a_late_server) {
    ServiceWorld world(3, {.connect_timeout = 30s});
    world.nodes[0]->is_ready = world.nodes[1]->is_ready = false;
    auto asked = world.open().acquire("r");
    world.env.advance(29s);
    EXPECT_FALSE(asked.done());
    world.nodes[0]->change(true, true);
    world.env.run();
    ASSERT_TRUE(asked.done());
    EXPECT_TRUE(asked.get());
}

TEST(Opening, a_wrong_password_is_reported_at_once) {
    ServiceWorld world(1, {.connect_timeout = 30s});
    world.nodes[0]->is_ready = false;
    world.nodes[0]->cause = {CauseClass::rejected, "WRONGPASS"};
    auto asked = world.open().nodes();
    world.env.run();
    EXPECT_TRUE(asked.done());
}

/// The server confirms one of 1000 releases every 100 ms, `confirmed` times.
Nanos time_to_close(const ServiceOptions& options, int confirmed) {
    ServiceWorld world(1, options);
    world.open();
    world.nodes[0]->unconfirmed_undos = 1000;
    const Instant began = world.env.now();
    auto closing = world.locks->close();
    for (world.env.run(); !closing.done(); world.env.advance(100ms)) {
        if (confirmed-- > 0) --world.nodes[0]->unconfirmed_undos;
    }
    EXPECT_FALSE(closing.get());
    return world.env.now() - began;
}

TEST(Closing, goes_on_while_the_servers_confirm_releases) {
    EXPECT_EQ(time_to_close({}, 0), 1s);
    EXPECT_EQ(time_to_close({}, 50), 6s);
    EXPECT_EQ(time_to_close({}, 1000), 1min);
}

TEST(Closing, a_drain_timeout_that_is_set_is_a_limit) {
    EXPECT_EQ(time_to_close({.drain_timeout = 1s}, 50), 1s);
}

}  // namespace
}  // namespace quorumlock::testing
