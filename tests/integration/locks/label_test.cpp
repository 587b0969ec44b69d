// The label of one lock on real servers: each kind of lock has it, and keeps it. Rule C7.
#include <gmock/gmock.h>

#include <string>

#include <quorumlock/handover.h>

#include "tests/integration/support/five_redis.h"
#include "tests/support/custody.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class RealLabels : public FiveRedis {
  protected:
    LockService connect(const std::string& label = "") {
        ServiceOptions options = unguarded();
        options.label = label;
        options.on_warning = [](std::string_view) {};
        return LockService::open(uris(), options).value();
    }
    std::string label_of(std::string_view name) {
        if (!other_) other_.emplace(connect());
        return other_->inspect(name).get().value().label();
    }

    const std::string longest_ = " (" + std::string(121, 'x') + "ü), ";

  private:
    std::optional<LockService> other_;
};

TEST_F(RealLabels, are_on_each_key_and_a_receiver_replaces_them) {
    ASSERT_EQ(longest_.size(), limits::kMaxLabelBytes);
    LockService sender = connect("web"), receiver = connect();
    for (const auto kind : {LockKind::plain, LockKind::slot, LockKind::names}) {
        auto locks = acquire_kind(sender, kind, {.wait = 30s, .label = longest_}).get().value();
        for (const Lock& lock : locks) EXPECT_EQ(label_of(lock.resource()), longest_);
        for (const std::string next : {"Bob", ""}) {
            locks = adopt_all(receiver, hand_over(locks).value(), {.label = next}).get().value();
            for (const Lock& lock : locks) EXPECT_EQ(label_of(lock.resource()), next);
        }
    }
}

TEST_F(RealLabels, are_on_each_permit) {
    LockService locks = connect();
    const auto permits = locks.acquire_slots("pool", 5, 3, {.label = "Ann"}).get().value();
    ASSERT_EQ(permits.size(), 3U);
    for (const Lock& permit : permits) EXPECT_EQ(label_of(permit.resource()), "Ann");
}

TEST_F(RealLabels, are_on_a_job) {
    LockService locks = connect("worker");
    std::string seen;
    EXPECT_TRUE(locks.once("a", 1h, [&] { seen = label_of("a"); }, {.label = "Ann"}));
    EXPECT_EQ(seen, "Ann");
    EXPECT_TRUE(locks.once(
        "b", 1h, [&] { seen = label_of("b"); }, AcquireOptions{.label = "Bob"}));
    EXPECT_EQ(seen, "Bob");
}

TEST_F(RealLabels, name_a_parallel_run_to_its_rival) {
    LockService locks = connect(), rival = connect();
    const OnceOptions options{.wait = 1s, .key = "k", .parallel = true, .label = "Ann"};
    std::string refusal;
    const auto job = [&] {
        refusal = rival
                      .once(
                          "a", 1h, [] {}, options)
                      .error()
                      .message();
    };
    EXPECT_TRUE(locks.once("a", 1h, job, options));
    EXPECT_THAT(refusal, ::testing::HasSubstr("(Ann)"));
}

TEST_F(RealLabels, return_with_their_own_keys_after_a_restart) {
    LockService locks = connect("web");
    const Lock ann = locks.acquire("a", {.renew = true, .label = "Ann"}).get().value();
    const Lock bob = locks.acquire("b", {.renew = Renewal(20ms), .label = "Bob"}).get().value();
    const Lock plain = locks.acquire("c", {.renew = true}).get().value();
    server(0).kill9();
    server(0).restart();
    ASSERT_TRUE(eventually([&] { return has(0, "a") && has(0, "b") && has(0, "c"); }));
    EXPECT_THAT(server(0).command({"GET", "a"}), ::testing::EndsWith(" (Ann)"));
    EXPECT_THAT(server(0).command({"GET", "b"}), ::testing::EndsWith(" (Bob)"));
    EXPECT_THAT(server(0).command({"GET", "c"}), ::testing::EndsWith(" (web)"));
}

TEST_F(RealLabels, of_a_leftover_key_are_not_the_holders) {
    server(0).command({"SET", "a", std::string(32, 'a') + " 1 host7, pid 7 (Bob)", "PX", "60000"});
    LockService locks = connect();
    for (const std::string label : {"Ann", ""}) {
        Lock lock = locks.acquire("a", {.wait = 30s, .label = label}).get().value();
        EXPECT_EQ(label_of("a"), label);
        EXPECT_TRUE(lock.release().get());
    }
}

TEST_F(RealLabels, stay_on_a_kept_lock_and_are_in_errors) {
    LockService locks = connect(), rival = connect();
    Lock lock = locks.acquire("a", {.label = "Ann"}).get().value();
    EXPECT_THAT(rival.acquire("a").get().error().message(), ::testing::HasSubstr(" (Ann), for "));
    EXPECT_TRUE(lock.release_after(30s).get());
    EXPECT_EQ(label_of("a"), "Ann");
}

TEST_F(RealLabels, of_readers_are_not_a_holders) {
    LockService locks = connect();
    Lock lock = locks.acquire("a", {.label = "Ann"}).get().value();
    EXPECT_TRUE(lock.downgrade().get());
    EXPECT_EQ(label_of("a"), "");
    EXPECT_THAT(locks.inspect("a").get().value().held_by, ::testing::EndsWith(" (Ann)"));
}

}  // namespace
}  // namespace quorumlock::testing
