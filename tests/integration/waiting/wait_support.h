// Waiting for a lock on real servers. The tests use the servers' own counts to see which
// notifications are requested.
#pragma once

#include <array>
#include <cstdlib>
#include <functional>
#include <future>
#include <string>
#include <vector>

#include "tests/integration/support/five_redis.h"

namespace quorumlock::testing {

class WaitFixture : public FiveRedis {
  protected:
    /// With these options, a waiter that gets notifications does not ask again within 10 s (rule
    /// W1). A waiter without notifications asks less and less often, down to once a minute.
    static ServiceOptions by_notification() {
        ServiceOptions options;
        options.retry_delay = std::chrono::milliseconds(5);
        options.retry_delay_max = std::chrono::seconds(60);
        // A first node that freezes may cost 20 rounds, and on a busy machine one takes long.
        options.node_timeout = std::chrono::seconds(1);
        return options;
    }
    /// Far below these 10 s, and far more than a busy machine needs.
    static constexpr auto kByNotification = std::chrono::seconds(7);

    static AcquireOptions waiting(bool fence = true) {
        return {.ttl = kLongTtl, .wait = std::chrono::seconds(100), .fence = fence};
    }

    /// A number in INFO, or 0 if it is missing. `line`: the text before the number.
    long info(int i, const std::string& section, const std::string& line) {
        const std::string said = server(i).command({"INFO", section});
        const std::size_t at = said.find("\n" + line);
        return at == said.npos ? 0 : std::atol(said.c_str() + at + 1 + line.size());
    }
    /// How often this server was asked for a notification of the next change.
    long armings(int i) { return info(i, "commandstats", "cmdstat_client|caching:calls="); }
    long scripts(int i) { return info(i, "commandstats", "cmdstat_evalsha:calls="); }
    std::vector<long> of_each(const std::function<long(int)>& count) {
        std::vector<long> all;
        for (int i = 0; i < kNodes; ++i) {
            all.push_back(servers_[static_cast<std::size_t>(i)]->running() ? count(i) : 0);
        }
        return all;
    }
    /// Whether all five servers were asked for a notification since `before`.
    bool all_subscribed(const std::vector<long>& before = std::vector<long>(kNodes, 0)) {
        return eventually(
            [&] {
                for (int i = 0; i < kNodes; ++i) {
                    if (armings(i) <= before[static_cast<std::size_t>(i)]) return false;
                }
                return true;
            },
            std::chrono::seconds(30));
    }
    /// The first node that a waiter asks. The servers' counts show it, because only that node is
    /// asked meanwhile.
    int first_node() {
        const std::vector<long> asked = of_each([this](int i) { return armings(i); });
        int most = 0;
        for (int i = 1; i < kNodes; ++i) {
            if (asked[static_cast<std::size_t>(i)] > asked[static_cast<std::size_t>(most)]) {
                most = i;
            }
        }
        return most;
    }

    /// A client waits for a lock that another service holds, and all five servers will notify it.
    /// Then `free` is called, which must wake the waiter.
    void expect_woken_by(const std::function<void(Lock&)>& free, bool fence = true) {
        LockService holders = service_on(uris());
        auto held = holders.acquire("r", {.ttl = kLongTtl, .fence = fence}).get();
        ASSERT_TRUE(is_ok(held));
        LockService waiters = service_on(uris(), by_notification());
        auto waiter = waiters.acquire("r", waiting(fence)).as_future();
        ASSERT_TRUE(all_subscribed());
        ASSERT_EQ(waiter.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
        free(*held);
        expect_granted(waiter);
    }
    void expect_granted(std::future<Result<Lock>>& waiter,
                        std::chrono::milliseconds within = kByNotification) {
        ASSERT_EQ(waiter.wait_for(within), std::future_status::ready) << "it was not woken";
        auto lock = waiter.get();
        ASSERT_TRUE(is_ok(lock));
        EXPECT_TRUE(lock->held());
        EXPECT_TRUE(is_ok(lock->release().get()));
    }
};

}  // namespace quorumlock::testing
