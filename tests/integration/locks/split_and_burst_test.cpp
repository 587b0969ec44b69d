// Default options on three default servers: split votes, missing votes, bursts and outages. Rules
// V1 to V3, H3, B1 and E6.
#include <gmock/gmock.h>

#include <algorithm>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tests/integration/support/five_redis.h"
#include "tests/support/fault_proxy.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class ThreeRedis : public FiveRedis {
  protected:
    void SetUp() override {
        servers_ = start_servers(3);
        record_first_start(uris());
    }

    static LockService connect(std::vector<std::string> to) {
        LockService locks = LockService::open(std::move(to)).value();
        EXPECT_TRUE(locks.acquire("warm", {.wait = 10s}).get().has_value());
        EXPECT_TRUE(eventually([&] {  // A service starts without its slowest server.
            return std::ranges::all_of(locks.nodes().get().value(), &NodeInfo::ready);
        }));
        return locks;
    }
};

TEST_F(ThreeRedis, OneOfThreeSitesThatTryTogetherGetsTheLock) {
    std::vector<std::unique_ptr<FaultProxy>> far;
    std::vector<LockService> sites;
    for (int near = 0; near < 3; ++near) {
        std::vector<std::string> to = uris();
        for (int i = 0; i < 3; ++i) {
            if (i == near) continue;
            far.push_back(std::make_unique<FaultProxy>(server(i).port()));
            to[static_cast<std::size_t>(i)] = far.back()->uri();
        }
        sites.push_back(connect(to));
    }
    for (const bool fence : {true, false}) {
        const std::string name = fence ? "fenced" : "plain";
        for (const auto& proxy : far) proxy->set(Fault::hold_requests);
        std::vector<Operation<Lock>> tries;
        tries.reserve(sites.size());
        for (LockService& site : sites) tries.push_back(site.try_acquire(name, {.fence = fence}));
        ASSERT_TRUE(eventually([&] { return holding(name) == 3; }));  // Each has won one.
        for (const auto& proxy : far) proxy->set(Fault::none);
        for (const auto& proxy : far) proxy->release_held();
        std::vector<Lock> winners;
        for (Operation<Lock>& one : tries) {
            Result<Lock> lock = one.get();
            if (lock) {
                winners.push_back(*std::move(lock));
            } else {
                EXPECT_EQ(lock.error().code(), Errc::contended) << lock.error();
            }
        }
        EXPECT_EQ(winners.size(), 1U) << name;
    }
}

TEST_F(ThreeRedis, TheKeysOfDeadClientsAreNotAHolderButThoseOfReadersAre) {
    LockService locks = connect(uris());
    server(0).command({"SET", "r", std::string(32, 'a'), "PX", "30000"});
    server(1).command({"SET", "r", std::string(32, 'b'), "PX", "30000"});
    const auto blocked = locks.try_acquire("r", {.ttl = 10s}).get();
    ASSERT_FALSE(blocked);
    EXPECT_EQ(blocked.error().code(), Errc::no_quorum);
    EXPECT_THAT(blocked.error().message(), ::testing::HasSubstr("nobody holds the lock"));

    server(0).command({"SET", "r", std::string(32, 'g') + " readers", "PX", "30000"});
    server(1).command({"SET", "r", "the-readers-that-share-this-lock readers", "PX", "30000"});
    const auto refused = locks.try_acquire("r").get();
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code(), Errc::contended);
}

TEST_F(ThreeRedis, AReaderIsFoundAlthoughAnotherHasJoinedItOnlyOnSomeServers) {
    LockService locks = connect(uris());
    const Lock lock = locks.try_acquire("r", {.shared = true}).get().value();
    ASSERT_TRUE(eventually([&] { return holding("r") == 3; }));
    LockService cut_off = connect({uris()[0]});
    ASSERT_TRUE(cut_off.try_acquire("r", {.shared = true}).get().value().release().get());
    EXPECT_EQ(locks.inspect("r").get().value().holder, lock.token());
    server(2).kill9();
    const Inspection seen = locks.inspect("r").get().value();
    EXPECT_EQ(seen.holder, kReaders.view());
    EXPECT_EQ(seen.votes, 2);
    EXPECT_TRUE(locks.break_lock("r", seen.holder, "test").get());
    EXPECT_TRUE(locks.try_acquire("r").get());
}

TEST_F(ThreeRedis, ALockWithoutRenewalGetsItsMissingVote) {
    LockService locks = connect(uris());
    server(2).command({"SET", "r", "a loser's"});
    const auto lock = locks.try_acquire("r").get();
    ASSERT_TRUE(lock);
    ASSERT_EQ(lock->votes(), 2);
    server(2).command({"DEL", "r"});
    EXPECT_TRUE(eventually([&] { return lock->votes() == 3; }));
    EXPECT_THAT(server(2).command({"GET", "r"}), ::testing::HasSubstr(std::string(lock->token())));
}

TEST_F(ThreeRedis, ThousandsOfFreeLocksAreAcquiredAndReleasedAtOnce) {
    constexpr int kLocks = 3000;
    LockService locks = connect(uris());
    const auto acquire_all = [&](const std::string& prefix) {
        std::vector<Operation<Lock>> tries;
        tries.reserve(kLocks);
        for (int i = 0; i < kLocks; ++i) {
            tries.push_back(locks.try_acquire(prefix + std::to_string(i)));
        }
        std::vector<Lock> held;
        for (Operation<Lock>& one : tries) {
            if (Result<Lock> lock = one.get()) held.push_back(*std::move(lock));
        }
        EXPECT_EQ(std::ssize(held), kLocks);
        return held;
    };
    acquire_all("dropped:");  // The next burst comes after the undos of these.
    std::vector<Lock> held = acquire_all("released:");
    std::vector<Operation<void>> releases;
    releases.reserve(held.size());
    for (Lock& lock : held) releases.push_back(lock.release());
    for (Operation<void>& release : releases) ASSERT_TRUE(release.get());
}

}  // namespace
}  // namespace quorumlock::testing
