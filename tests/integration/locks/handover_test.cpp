// Swaps on real servers, as a user with the documented permissions. Rules P1 to P3, and C6.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <fstream>
#include <iterator>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

#include <quorumlock/testing/conformance/support.h>

#include "tests/support/custody.h"
#include "tests/support/redis_server.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class RealHandover : public ::testing::Test {
  protected:
    void SetUp() override {
        std::ifstream page(QUORUMLOCK_PROJECT "/docs/operations/permissions.md");
        std::string line;
        while (std::getline(page, line) && !line.starts_with("ACL SETUSER")) {
        }
        std::erase(line, '\'');
        std::istringstream in(line);
        const std::vector<std::string> acl(std::istream_iterator<std::string>(in), {});
        for (const auto& server : servers_) {
            ASSERT_EQ(server->command(acl), "OK");
            uris_.push_back("redis://locks:PASSWORD@" + server->label());
        }
    }
    LockService connect(const std::string& label) { return open_service(uris_, {.label = label}); }
    void tell_all(const std::vector<std::string>& command) {
        for (const auto& server : servers_) ASSERT_EQ(server->command(command), "OK");
    }

  private:
    std::vector<std::unique_ptr<RedisServer>> servers_ = start_servers(3);
    std::vector<std::string> uris_;
};

TEST_F(RealHandover, each_kind_gets_the_receivers_token_label_and_ttl) {
    LockService sender = connect("web");
    LockService receiver = connect("worker");
    for (const auto kind : {LockKind::plain, LockKind::reader, LockKind::slot, LockKind::names}) {
        auto sent = acquire_kind(sender, kind, {.ttl = 1h, .wait = 30s}).get().value();
        const std::string text = hand_over(sent).value();
        auto locks = adopt_all(receiver, text).get().value();
        EXPECT_EQ(locks[0].fence(), sent[0].fence());
        EXPECT_FALSE(sender.release(sent[0].resource(), sent[0].token()).get());
        const Inspection seen = sender.inspect(locks[0].resource()).get().value();
        EXPECT_EQ(seen.holder, locks[0].token());
        EXPECT_THAT(seen.held_by, ::testing::HasSubstr("(worker)"));
        EXPECT_LE(seen.remaining, 31s);
        for (Lock& lock : locks) EXPECT_TRUE(is_ok(lock.release().get()));
        EXPECT_EQ(adopt_all(receiver, text).get().error().code(), Errc::lost);
    }
}

TEST_F(RealHandover, the_senders_token_extends_and_breaks_only_its_own_lock) {
    LockService locks = connect("web");
    for (const auto kind : {LockKind::plain, LockKind::reader, LockKind::slot}) {
        const auto take = [&] { return acquire_kind(locks, kind, {.wait = 30s}).get().value(); };
        auto beside = kind == LockKind::plain ? std::vector<Lock>() : take();
        auto sent = take();
        const std::string name(sent[0].resource()), token(sent[0].token());
        Lock first = adopt(locks, hand_over(sent).value()).get().value();
        Lock second = adopt(locks, hand_over(first).value()).get().value();
        EXPECT_EQ(locks.release(name, token).get().error().code(), Errc::not_held);
        EXPECT_TRUE(is_ok(locks.extend(name, token, 50s).get()));
        EXPECT_GT(locks.inspect(name).get().value().remaining, 31s);
        EXPECT_TRUE(is_ok(second.extend(30s).get()));

        EXPECT_TRUE(is_ok(locks.break_lock(name, token, "sender").get()));
        EXPECT_EQ(second.extend(30s).get().error().code(), Errc::lost);
        auto next = take();
        EXPECT_EQ(locks.break_lock(name, token, "sender").get().error().code(), Errc::not_held);
        EXPECT_EQ(locks.extend(name, token, 50s).get().error().code(), Errc::lost);
        EXPECT_TRUE(is_ok(next[0].release().get()));
        for (Lock& lock : beside) EXPECT_TRUE(is_ok(lock.release().get()));
    }
}

TEST_F(RealHandover, a_shared_lock_expires_with_its_last_reader) {
    LockService locks = connect("");
    Lock other =
        locks.acquire("orders:1", {.ttl = 10min, .wait = 30s, .shared = true}).get().value();
    Lock sent = locks.acquire("orders:1", {.ttl = 1h, .shared = true}).get().value();
    const auto remaining = [&] { return locks.inspect("orders:1").get().value().remaining; };
    Lock adopted = adopt(locks, hand_over(sent).value()).get().value();
    EXPECT_GT(remaining(), 5min);
    EXPECT_LE(remaining(), 11min);
    EXPECT_TRUE(is_ok(other.release().get()));
    EXPECT_LE(remaining(), 31s);
    EXPECT_TRUE(is_ok(adopted.release().get()));
    EXPECT_TRUE(is_ok(locks.try_acquire("orders:1").get()));
}

using RealDowngrade = RealHandover;

TEST_F(RealDowngrade, a_waiting_reader_joins_and_the_lock_keeps_its_label_and_ttl) {
    LockService locks = connect("editor");
    LockService other = connect("");
    for (const bool fence : {true, false}) {
        Lock lock =
            locks.acquire("orders:1", {.ttl = 1h, .wait = 30s, .fence = fence}).get().value();
        const std::uint64_t written = lock.fence();
        auto reading = other.acquire("orders:1", {.wait = 30s, .shared = true});
        EXPECT_FALSE(other.try_acquire("orders:1", {.shared = true}).get());
        ASSERT_TRUE(is_ok(lock.downgrade().get()));
        EXPECT_EQ(lock.fence() > written, fence);
        EXPECT_TRUE(is_ok(reading.get().value().release().get()));
        EXPECT_FALSE(other.try_acquire("orders:1").get());
        const Inspection seen = other.inspect("orders:1").get().value();
        EXPECT_THAT(seen.held_by, ::testing::ContainsRegex("^readers.*editor"));
        EXPECT_GT(seen.remaining, 55min);
        EXPECT_TRUE(is_ok(lock.extend(2h).get()));
        EXPECT_TRUE(is_ok(lock.release().get()));
        EXPECT_GT(other.acquire("orders:1", {.wait = 30s}).get().value().fence(), lock.fence());
    }
}

TEST_F(RealDowngrade, a_broken_lock_does_not_replace_the_next_writers) {
    LockService locks = connect("");
    Lock lock = locks.acquire("orders:1", {.wait = 30s}).get().value();
    ASSERT_TRUE(is_ok(locks.break_lock("orders:1", lock.token(), "test").get()));
    Lock next = locks.try_acquire("orders:1").get().value();
    EXPECT_FALSE(lock.downgrade().get());
    EXPECT_FALSE(lock.held());
    EXPECT_TRUE(is_ok(next.release().get()));
}

TEST_F(RealDowngrade, a_user_who_may_not_be_a_reader_stays_the_writer) {
    tell_all({"ACL", "SETUSER", "locks", "resetkeys", "~orders:*", "~quorumlock:fence:*"});
    LockService locks = connect("");
    Lock lock = locks.acquire("orders:1", {.wait = 30s}).get().value();
    EXPECT_EQ(lock.downgrade().get().error().code(), Errc::rejected_by_server);
    EXPECT_TRUE(lock.held());
    EXPECT_TRUE(is_ok(lock.release().get()));
}

}  // namespace
}  // namespace quorumlock::testing
