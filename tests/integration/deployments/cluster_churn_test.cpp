// All kinds of lock are acquired and handed over on a real Redis Cluster, while its primaries
// freeze and its slots move. Clients and servers have default settings. Custody judges them outside
// Redis.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <deque>
#include <iostream>
#include <mutex>
#include <random>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <quorumlock/testing/conformance/support.h>

#include "tests/support/custody.h"
#include "tests/support/free_port.h"
#include "tests/support/redis_server.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class ClusterChurn : public ::testing::Test {
  protected:
    static constexpr std::size_t kPrimaries = 3;
    static constexpr std::array<const char*, 4> kNames{"orders:shared", "orders:1", "orders:2",
                                                       "orders:slots"};

    void SetUp() override {
        for (std::size_t i = 0; i < kPrimaries; ++i) {
            const std::string bus = std::to_string(free_port());
            const RedisServer& added = primaries_.emplace_back(
                RedisOptions{.config = {"cluster-enabled yes", "cluster-port " + bus}});
            expect_ok(added, {"CLUSTER", "SET-CONFIG-EPOCH", std::to_string(i + 1)});
            expect_ok(added, {"CLUSTER", "ADDSLOTSRANGE", std::to_string(i * 16384 / kPrimaries),
                              std::to_string((i + 1) * 16384 / kPrimaries - 1)});
            for (std::size_t earlier = 0; earlier < i; ++earlier) {
                expect_ok(primaries_[earlier],
                          {"CLUSTER", "MEET", "127.0.0.1", std::to_string(added.port()), bus});
            }
        }
        for (const RedisServer& each : primaries_) {
            ASSERT_TRUE(eventually(
                [&] {
                    std::this_thread::sleep_for(50ms);
                    return each.command({"CLUSTER", "INFO"}).starts_with("cluster_state:ok");
                },
                60s));
        }
    }

    static void expect_ok(const RedisServer& server, const std::vector<std::string>& words) {
        EXPECT_EQ(server.command(words), "OK") << ::testing::PrintToString(words);
    }

    LockService connect() { return open_service({"redis+cluster://" + primaries_[0].label()}, {}); }

    /// Moves the keys one by one, and calls `meanwhile` before, between and after them.
    template <class F>
    void move_slot_of(const std::string& name, F meanwhile) {
        const auto owner = std::ranges::find_if(primaries_, [&](const RedisServer& each) {
            return !each.command({"EXISTS", name}).starts_with('-');
        });
        ASSERT_NE(owner, primaries_.end());
        const RedisServer& from = *owner;
        const RedisServer& to = owner + 1 == primaries_.end() ? primaries_[0] : owner[1];
        const std::string slot = from.command({"CLUSTER", "KEYSLOT", name});
        const std::string to_id = to.command({"CLUSTER", "MYID"});
        expect_ok(to, {"CLUSTER", "SETSLOT", slot, "IMPORTING", from.command({"CLUSTER", "MYID"})});
        expect_ok(from, {"CLUSTER", "SETSLOT", slot, "MIGRATING", to_id});
        while (true) {
            meanwhile();
            const std::string key = from.command({"CLUSTER", "GETKEYSINSLOT", slot, "1"});
            if (key.empty()) break;
            const std::string moved =
                from.command({"MIGRATE", "127.0.0.1", std::to_string(to.port()), key, "0", "5000"});
            ASSERT_TRUE(moved == "OK" || moved == "NOKEY") << key << ": " << moved;
        }
        expect_ok(to, {"CLUSTER", "SETSLOT", slot, "NODE", to_id});
        for (const RedisServer& each : primaries_)
            expect_ok(each, {"CLUSTER", "SETSLOT", slot, "NODE", to_id});
    }

    /// Adopts the next text of the queue, or acquires a lock. Then works, and may send it twice.
    void take_turn(LockService& locks, std::minstd_rand& random) {
        std::unique_lock guard(mutex_);
        Delivery next{"", random() % kLockKinds};
        if (!queue_.empty()) {
            next = queue_.front();
            queue_.pop_front();
        }
        guard.unlock();
        const bool adopts = !next.text.empty();
        auto taken = adopts ? adopt_all(locks, next.text, {.ttl = 1s}).get()
                            : acquire_kind(locks, static_cast<LockKind>(next.kind),
                                           {.ttl = 5s, .wait = 200ms})
                                  .get();
        guard.lock();
        if (!taken) {
            if (adopts && taken.error().code() == Errc::no_quorum) queue_.push_back(next);
            if (adopts && taken.error().code() != Errc::no_quorum) ++refused_;
            return;
        }
        if (adopts) ++adopted_[next.kind];
        const auto holding = adopts ? custody_.adopted(next.text, *std::move(taken))
                                    : custody_.acquired(*std::move(taken));
        guard.unlock();
        std::this_thread::sleep_for(random() % 16 == 0 ? 1500ms : 30ms);
        guard.lock();
        if (adopts && random() % 4 != 0) return custody_.release(holding);
        if (const auto text = custody_.send(holding))
            queue_.insert(queue_.end(), 2, {*text, next.kind});
    }

    bool has_seen_everything() {
        const std::lock_guard guard(mutex_);
        return std::ranges::min(adopted_) > 0 && refused_ > 0;
    }

    /// A slow machine may take a minute longer to adopt each kind of lock.
    void churn(std::chrono::seconds time) {
        std::vector<std::jthread> workers;
        for (unsigned seed = 1; seed <= 8; ++seed) {
            workers.emplace_back([this, seed](const std::stop_token& stop) {
                LockService locks = connect();
                for (std::minstd_rand random(seed); !stop.stop_requested();) {
                    take_turn(locks, random);
                    std::this_thread::sleep_for(50ms);
                }
            });
        }
        const Stopwatch watch;
        std::size_t freezes = 0;
        while (watch.elapsed() < (has_seen_everything() ? time : time + 60s) && !HasFailure()) {
            for (const char* name : kNames)
                move_slot_of(name, [] { std::this_thread::sleep_for(150ms); });
            // All primaries learn the new epochs before one freezes.
            std::this_thread::sleep_for(1s);
            RedisServer& frozen = primaries_[freezes++ / 2 % kPrimaries];
            frozen.freeze();
            std::this_thread::sleep_for(freezes % 2 == 0 ? 400ms : 1500ms);
            frozen.resume();
        }
        for (std::jthread& worker : workers) worker.request_stop();
        workers.clear();
        std::cout << freezes << " freezes, adopted by kind " << ::testing::PrintToString(adopted_)
                  << ", refused " << refused_ << "\n";
        EXPECT_EQ(custody_.violation(), "");
        EXPECT_TRUE(has_seen_everything());
        LockService locks = connect();
        for (const LockKind kind : {LockKind::names, LockKind::writer, LockKind::slot}) {
            EXPECT_TRUE(is_ok(acquire_kind(locks, kind, {.wait = 30s}).get()));
        }
    }

  private:
    struct Delivery {
        std::string text;
        std::size_t kind;
    };

    std::deque<RedisServer> primaries_;
    std::mutex mutex_;
    Custody custody_;
    std::deque<Delivery> queue_;
    std::array<int, kLockKinds> adopted_{};
    int refused_ = 0;
};

using FullClusterChurn = ClusterChurn;

TEST_F(ClusterChurn, a_sole_reader_is_handed_over_while_its_slot_moves) {
    LockService locks = connect();
    Lock lock = locks.acquire("orders:shared", {.wait = 30s, .shared = true}).get().value();
    move_slot_of("orders:shared", [&] {
        const auto text = hand_over(lock);
        ASSERT_TRUE(is_ok(text));
        ASSERT_TRUE(eventually([&] {
            if (auto adopted = adopt(locks, *text).get()) lock = *std::move(adopted);
            return lock.held();
        }));
    });
}

TEST_F(ClusterChurn, a_downgrade_keeps_the_lock_at_each_stage_of_a_moving_slot) {
    LockService locks = connect();
    for (int first_try = 0; first_try < 3; ++first_try) {
        Lock lock = locks.acquire("orders:shared", {.wait = 30s}).get().value();
        int stage = 0;
        move_slot_of("orders:shared", [&] {
            if (stage++ < first_try) return;
            const Result<void> done = lock.downgrade().get();
            EXPECT_TRUE(done || done.error().code() == Errc::no_quorum) << text_of(done);
        });
        EXPECT_TRUE(is_ok(lock.downgrade().get()));
        EXPECT_TRUE(is_ok(locks.try_acquire("orders:shared", {.shared = true}).get()));
        EXPECT_TRUE(is_ok(lock.release().get()));
    }
}

TEST_F(ClusterChurn, all_kinds_of_lock_keep_their_guarantees) { churn(6s); }

TEST_F(FullClusterChurn, all_kinds_of_lock_keep_their_guarantees) { churn(120s); }

}  // namespace
}  // namespace quorumlock::testing
