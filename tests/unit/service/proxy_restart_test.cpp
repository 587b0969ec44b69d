// Calls while the only server restarts, with and without a proxy. Rules G5 and A10.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "lib/service/handles/service_ref.h"
#include "tests/unit/service/redis_service_fixture.h"

namespace quorumlock::testing {
namespace {

class ProxyRestart : public RedisServiceTest {
  protected:
    /// Starts a call as the server stops. Returns its time from the server's return, or -1.
    template <class Start>
    std::int64_t across_restart(Nanos down, Start start) {
        stop_server(Connects::refused);
        auto call = start();
        stop_server(Connects::held);
        start_server_after(down);
        return time_to_succeed(std::move(call));
    }
    std::int64_t head_start_after(Connects how) {
        stop_server(how);
        start_server_after(2s);
        return time_to_succeed(locks->acquire("r", kTry));
    }
};

TEST_F(ProxyRestart, only_refused_connects_keep_the_head_start_short) {
    for (const char* const uri : {"redis://10.0.0.1", "redis+auto://10.0.0.1"}) {
        open({}, uri);
        EXPECT_EQ(head_start_after(Connects::refused), 500) << uri;
        EXPECT_EQ(head_start_after(Connects::held), 1'250) << uri;
        EXPECT_EQ(head_start_after(Connects::closed), 1'250) << uri;
        EXPECT_EQ(head_start_after(Connects::refused), 500) << uri;
    }
}

TEST_F(ProxyRestart, refusals_that_end_before_the_server_is_back_were_those_of_a_proxy) {
    open();
    for (const Connects later : {Connects::held, Connects::closed}) {
        stop_server(Connects::refused);
        env.advance(500ms);
        EXPECT_EQ(head_start_after(later), 1'250);
    }
}

TEST_F(ProxyRestart, a_refusal_at_another_address_of_the_name_proves_nothing) {
    env.names["localhost"] = {"::1", "127.0.0.1"};
    env.on_connect = [accept = env.on_connect](FakeConnection& connection) {
        connection.to.address == "::1" ? connection.close("refused") : accept(connection);
    };
    open({}, "redis://localhost");
    EXPECT_EQ(head_start_after(Connects::closed), 1'250);
    EXPECT_EQ(head_start_after(Connects::refused), 500);
}

TEST_F(ProxyRestart, a_try_gets_the_added_time_but_no_more) {
    open();
    for (const auto& [down, expected] : {std::pair(4'400ms, 1'250), std::pair(4'600ms, -1)}) {
        stop_server(Connects::refused);
        auto call = locks->acquire("r", kTry);
        stop_server(Connects::held);
        start_server_after(down);
        EXPECT_EQ(time_to_succeed(std::move(call)), expected);
    }
    env.advance(600ms);
    EXPECT_EQ(time_to_succeed(locks->acquire("r", kTry)), 650) << "also after the grace";
}

TEST_F(ProxyRestart, a_limit_of_the_caller_is_never_extended) {
    const auto time_to_fail = [this](const ServiceOptions& options, AcquireOptions call,
                                     bool has_deadline = false) {
        open(options);
        stop_server(Connects::held);
        start_server_after(2s);
        env.advance(600ms);
        const Instant began = env.now();
        call.fence = false;
        EXPECT_EQ(time_to_succeed(detail::ServiceRef(*locks).acquire(
                      "r", call, {}, {.has_deadline = has_deadline})),
                  -1);
        return env.now() - began;
    };
    EXPECT_LE(time_to_fail({}, {.wait = 300ms}), 300ms);
    EXPECT_EQ(time_to_fail({}, {}, /*has_deadline=*/true), 0ms);
    EXPECT_EQ(time_to_fail({.node_timeout = 230ms}, {}), 230ms);
    EXPECT_EQ(time_to_fail({.outage_grace = 0s}, {}), 0ms);
    EXPECT_EQ(time_to_fail({}, {.ttl = 2s}), 0ms);
}

TEST_F(ProxyRestart, a_holder_does_not_wait_for_the_added_time) {
    open();
    Lock lock = hold();
    stop_server(Connects::closed);
    auto extending = lock.extend(30s);
    start_server_after(1s);
    const std::int64_t took = time_to_succeed(std::move(extending));
    EXPECT_GE(took, 0);
    EXPECT_LE(took, 550);
}

TEST_F(ProxyRestart, calls_that_swap_a_token_get_the_added_time_but_no_more) {
    for (const auto& [down, expected] : {std::pair(4'400ms, 1'250), std::pair(4'600ms, -1)}) {
        open();
        Lock lock = hold();
        EXPECT_EQ(across_restart(down, [&] { return lock.downgrade(); }), expected);
        EXPECT_TRUE(lock.held());
        open();
        lock = hold();
        EXPECT_EQ(across_restart(down, [&] { return lock.release_after(20s); }), expected);
    }
}

TEST_F(ProxyRestart, a_downgrade_keeps_a_quarter_of_its_validity) {
    open();
    Lock lock = hold();
    env.advance(lock.remaining() - 4s);
    EXPECT_EQ(across_restart(2s, [&] { return lock.downgrade(); }), -1);
    EXPECT_EQ(lock.remaining(), 1s);
}

TEST_F(ProxyRestart, a_release_whose_delay_is_over_does_not_wait_for_the_added_time) {
    open();
    Lock lock = hold();
    const std::int64_t took = across_restart(2s, [&] { return lock.release_after(1s); });
    EXPECT_GE(took, 0);
    EXPECT_LE(took, 550);
}

TEST_F(ProxyRestart, a_limit_of_a_holder_is_never_extended) {
    const auto time_to_fail = [this](const ServiceOptions& options, auto start) {
        open(options);
        Lock lock = hold();
        stop_server(Connects::held);
        start_server_after(2s);
        env.advance(600ms);
        const Instant began = env.now();
        EXPECT_EQ(time_to_succeed(start(lock)), -1);
        return env.now() - began;
    };
    const auto downgrade = [](Lock& lock) { return lock.downgrade(); };
    const auto release = [](Lock& lock) { return lock.release_after(20s); };
    const auto end_block = [](Lock& lock) {
        const std::stop_token block;
        return detail::ServiceRef::release(lock, 20s, &block);
    };
    EXPECT_EQ(time_to_fail({.node_timeout = 230ms}, downgrade), 230ms);
    EXPECT_EQ(time_to_fail({.node_timeout = 230ms}, release), 230ms);
    EXPECT_EQ(time_to_fail({.outage_grace = 0s}, downgrade), 0ms);
    EXPECT_EQ(time_to_fail({.outage_grace = 0s}, release), 0ms);
    EXPECT_EQ(time_to_fail({}, end_block), 0ms);
}

TEST_F(ProxyRestart, the_warning_tells_a_failover_from_a_restart) {
    std::string warning;
    open({.on_warning = [&](std::string_view text) { warning = text; }});
    redis.run_id = "a server that has been running";
    env.last().close();
    env.advance(1s);
    EXPECT_THAT(warning, ::testing::HasSubstr("promoted or replaced"));
    EXPECT_THAT(warning, ::testing::Not(::testing::HasSubstr("restarted")));
    head_start_after(Connects::refused);
    EXPECT_THAT(warning, ::testing::HasSubstr("has just restarted"));
    close();
}

}  // namespace
}  // namespace quorumlock::testing
