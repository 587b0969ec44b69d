// A waiter is woken by whatever frees the lock.
#include <csignal>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/waiting/wait_support.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

using WaitTest = WaitFixture;

TEST_F(WaitTest, a_release_by_another_service_wakes) {
    expect_woken_by([](Lock& held) { EXPECT_TRUE(is_ok(held.release().get())); });
    EXPECT_TRUE(clean("r"));
}

// The first refusal comes before the servers can notify the waiter. The next attempt must not wait
// for a notification.
TEST_F(WaitTest, the_first_waiter_of_a_service_that_pauses_for_minutes_is_woken) {
    LockService holders = service_on(uris());
    auto held = holders.acquire("r", {.ttl = kLongTtl}).get();
    ASSERT_TRUE(is_ok(held));
    ServiceOptions options;
    options.retry_delay = options.retry_delay_max = 60s;
    LockService waiters = service_on(uris(), options);
    auto waiter = waiters.acquire("r", waiting()).as_future();
    ASSERT_TRUE(all_subscribed());
    EXPECT_TRUE(is_ok(held->release().get()));
    expect_granted(waiter);
}

TEST_F(WaitTest, a_release_wakes_a_waiter_that_asks_for_no_fencing_number) {
    expect_woken_by([](Lock& held) { EXPECT_TRUE(is_ok(held.release().get())); }, false);
    EXPECT_TRUE(clean("r"));
}

TEST_F(WaitTest, a_key_of_a_plain_client_wakes_when_it_is_deleted) {
    for (int i = 0; i < kNodes; ++i) {
        ASSERT_EQ(server(i).command({"SET", "r", "x", "PX", "100000"}), "OK");
    }
    LockService waiters = service_on(uris(), by_notification());
    auto waiter = waiters.acquire("r", waiting()).as_future();
    ASSERT_TRUE(all_subscribed());
    for (int i = 0; i < kNodes; ++i) ASSERT_EQ(server(i).command({"DEL", "r"}), "1");
    expect_granted(waiter);
}

TEST_F(WaitTest, a_flush_of_all_servers_wakes) {
    expect_woken_by([this](Lock&) {
        for (int i = 0; i < kNodes; ++i) ASSERT_EQ(server(i).command({"FLUSHALL"}), "OK");
    });
}

TEST_F(WaitTest, what_a_killed_process_held_wakes_when_it_has_expired) {
    constexpr auto kTtl = 3s;
    Process holder(cli_argv({"run", "r", "--ttl", "3s", "--wait", "20s", "--nodes", joined(uris()),
                             "--", "sh", "-c", "echo held; exec sleep 60"}),
                   {.environment = {{"QUORUMLOCK_NODES", ""}}, .own_group = true});
    ASSERT_TRUE(holder.wait_for_out("held"));
    LockService waiters = service_on(uris(), by_notification());
    auto waiter = waiters.acquire("r", waiting()).as_future();
    ASSERT_TRUE(all_subscribed());
    std::this_thread::sleep_for(kTtl / 2);  // The lock has been renewed meanwhile.
    ASSERT_EQ(waiter.wait_for(0s), std::future_status::timeout);
    holder.signal_group(SIGKILL);
    // The lease ends at most kTtl after the last renewal.
    expect_granted(waiter, kTtl + kByNotification);
}

TEST_F(WaitTest, a_waiter_that_waited_on_lost_scripts_is_woken_all_the_same) {
    expect_woken_by([this](Lock& held) {
        for (int i = 0; i < kNodes; ++i) ASSERT_EQ(server(i).command({"SCRIPT", "FLUSH"}), "OK");
        EXPECT_TRUE(is_ok(held.release().get()));
    });
    EXPECT_TRUE(clean("r"));
}

TEST_F(WaitTest, a_cut_notification_connection_comes_back_and_wakes) {
    expect_woken_by([this](Lock& held) {
        const std::vector<long> before = of_each([this](int i) { return armings(i); });
        for (int i = 0; i < kNodes; ++i) {
            ASSERT_EQ(server(i).command({"CLIENT", "KILL", "TYPE", "pubsub"}), "1");
        }
        ASSERT_TRUE(all_subscribed(before)) << "the waiter is no longer notified";
        EXPECT_TRUE(is_ok(held.release().get()));
    });
}

TEST_F(WaitTest, two_nodes_that_fail_while_it_waits_do_not_keep_it) {
    expect_woken_by([this](Lock& held) {
        const int its = first_node();
        server((its + 1) % kNodes).freeze();
        server((its + 2) % kNodes).kill9();
        EXPECT_TRUE(is_ok(held.release().get()));
    });
}

TEST_F(WaitTest, a_first_node_that_is_frozen_while_it_waits_does_not_keep_it) {
    ServiceOptions options = by_notification();
    LockService holders = service_on(uris(), options);
    auto held = holders.acquire("r", {.ttl = kLongTtl}).get();
    ASSERT_TRUE(is_ok(held));
    LockService waiters = service_on(uris(), options);
    auto waiter = waiters.acquire("r", waiting()).as_future();
    ASSERT_TRUE(all_subscribed());
    server(first_node()).freeze();
    EXPECT_TRUE(is_ok(held->release().get()));
    expect_granted(waiter);
}

TEST_F(WaitTest, a_first_node_that_is_killed_while_it_waits_does_not_keep_it) {
    expect_woken_by([this](Lock& held) {
        server(first_node()).kill9();
        EXPECT_TRUE(is_ok(held.release().get()));
    });
}

}  // namespace quorumlock::testing
