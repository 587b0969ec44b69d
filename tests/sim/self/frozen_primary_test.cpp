// A TLS server replies late, then freezes, and a proxy leads new connections to its successor. Rule
// N23.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {
namespace {

class FrozenPrimary : public ::testing::TestWithParam<std::uint64_t> {
  protected:
    static Plan tls_plan() {
        Plan drawn = Drill::draw_plan(GetParam(), 2, 1);
        drawn.uri = "rediss://" + Stage::address_of(0);
        for (NodePlan& node : drawn.nodes) node.server.capacity.handshake = 10 * kMilli;
        return drawn;
    }
    ~FrozenPrimary() override { EXPECT_FALSE(drill.finish().violation); }

    void pass(Time time) { drill.pass(time, time); }
    /// The successor has the lock too, and the first renewal is just about due.
    void hold() {
        drill.hold(0, "held", {.renew = true});
        pass(9 * kSecond);
        const std::string value = *primary.redis().value("held", primary.wall());
        drill.server(1).execute({"SET", "held", value, "PX", "60000"});
    }
    void disconnect() {
        for (const auto& link : drill.stage.network.links()) {
            if (link->has_client()) link->break_now();
        }
    }
    void stall_and_freeze(Time stall, Time between) {
        primary.freeze();
        pass(stall);
        primary.thaw();
        pass(between);
        primary.freeze();
    }
    void fail_over_after(Time time) {
        pass(time);
        drill.stage.network.add_address(Stage::address_of(0), 6379, &drill.server(1), false);
    }
    bool keeps_lock() {
        pass(40 * kSecond);
        return drill.holds(0);
    }

    /// The server completes a TLS handshake, but not that of Redis.
    static constexpr Time kOneHandshake = 10 * kMilli + 1;
    Time reached_at = 0;
    const Plan plan = tls_plan();
    Drill drill{plan, false};
    SimServer& primary = drill.server(0);
};

TEST_P(FrozenPrimary, an_earlier_stall_does_not_hide_the_failover) {
    SimService& service = *drill.stage.services[0];
    service.open();
    for (Time at = 0; at < 33 * kSecond; at += 100 * kMilli) {
        drill.stage.at(drill.now() + at, [this, &service, at] {
            service.locks()
                .acquire(std::to_string(at), {.wait = Nanos(100 * kMilli)})
                .then([this](const Result<Lock>& lock) {
                    if (lock || shows_quarantine(lock.error())) reached_at = drill.now();
                });
        });
    }
    pass(2 * kSecond);
    stall_and_freeze(20 * kSecond, 2 * kSecond);
    fail_over_after(3 * kSecond);
    const Time failed_over = drill.now();
    pass(4'750 * kMilli);
    EXPECT_GT(reached_at, failed_over);
}

TEST_P(FrozenPrimary, a_lock_survives_if_the_late_handshake_was_completed) {
    hold();
    disconnect();
    stall_and_freeze(8 * kSecond, kSecond);
    fail_over_after(14 * kSecond);
    EXPECT_TRUE(keeps_lock());
}

TEST_P(FrozenPrimary, a_lock_survives_a_freeze_within_a_handshake_that_was_a_little_late) {
    hold();
    disconnect();
    stall_and_freeze(4 * kSecond, kOneHandshake);
    fail_over_after(10 * kSecond);
    EXPECT_TRUE(keeps_lock());
}

/// The limit that the guarantees state: for three times the delay, this looks like overload.
TEST_P(FrozenPrimary, a_lock_is_lost_to_a_freeze_within_a_handshake_that_was_very_late) {
    hold();
    disconnect();
    stall_and_freeze(8 * kSecond, kOneHandshake);
    fail_over_after(2 * kSecond);
    EXPECT_FALSE(keeps_lock());
}

INSTANTIATE_TEST_SUITE_P(Seeds, FrozenPrimary, ::testing::Values(1, 2, 3));

}  // namespace
}  // namespace quorumlock::sim
