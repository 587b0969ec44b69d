// Errors name the lock and the remedy, and a huge time means "forever".
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/handover.h>
#include <quorumlock/jobs.h>

#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

using ::testing::AllOf;
using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::Not;
using ::testing::StartsWith;

class Explanations : public ::testing::Test {
  protected:
    template <class T>
    std::string message(Operation<T> operation) {
        const Result<T> result = world.after(2s, std::move(operation));
        return result ? "no error" : result.error().message();
    }

    ServiceWorld world{3, {.min_validity = 100ms, .prefix = "app:"}};
    LockService& locks = world.open();
};

TEST_F(Explanations, an_error_begins_with_the_name_and_has_it_once) {
    const auto named = AllOf(StartsWith("orders: "), Not(HasSubstr(" orders")),
                             Not(HasSubstr("{orders")), Not(HasSubstr("app:")));
    Lock lock = world.try_acquire("orders", 60s).value();
    const std::string token(32, 'a');
    EXPECT_THAT(message(locks.acquire("orders")), named);
    EXPECT_THAT(message(locks.acquire("orders", {.wait = 1s})), named);
    EXPECT_THAT(message(locks.acquire("orders", {.ttl = 1ms})), named);
    EXPECT_THAT(message(locks.acquire_all({"a", "orders"})), named);
    EXPECT_THAT(message(locks.extend("orders", token, 1s)), named);
    EXPECT_THAT(message(locks.release("orders", token)), named);
    EXPECT_THAT(message(locks.break_lock("orders", token, "me")), named);
    EXPECT_THAT(message(lock.extend(25h)), named);

    Lock handed = world.try_acquire("video", 60s).value();
    const std::string handover = hand_over(handed).value();
    EXPECT_THAT(message(handed.release()), StartsWith("video: "));
    world.set_all(ScriptedNode::Mode::fail);
    EXPECT_THAT(message(lock.extend(60s)), named);
    EXPECT_THAT(message(lock.release()), named);
    EXPECT_THAT(message(locks.acquire_slot("orders", 2)), named);
    EXPECT_THAT(message(locks.acquire_slot("orders", 2, {.wait = 1s})), named);
    EXPECT_THAT(message(job_history(locks, "orders")), named);
    EXPECT_THAT(message(locks.last_run("orders")), named);
    EXPECT_THAT(message(adopt(locks, handover)),
                AllOf(StartsWith("video: "), Not(HasSubstr("adopted:"))));
}

TEST_F(Explanations, only_a_caller_that_could_wait_is_advised_to) {
    const auto advised = EndsWith("; to wait for it, set the option wait");
    const auto lock = world.try_acquire("a", 60s);
    const auto slot = world.after(0s, locks.acquire_slot("s", 1, {.ttl = 60s}));
    ASSERT_TRUE(lock && slot);
    EXPECT_THAT(message(locks.acquire("a")), advised);
    EXPECT_THAT(message(locks.acquire_all({"a", "b"})), advised);
    EXPECT_THAT(message(locks.acquire_slot("s", 1)), advised);
    EXPECT_THAT(message(locks.try_acquire("a")), Not(advised));
    EXPECT_THAT(message(locks.acquire("a", {.wait = 1s})), Not(advised));
    EXPECT_THAT(message(locks.acquire_all({"a", "b"}, {.wait = 1s})), Not(advised));
    EXPECT_THAT(message(locks.acquire_slot("s", 1, {.wait = 1s})), Not(advised));
}

TEST_F(Explanations, a_ttl_below_min_validity_is_not_blamed_on_the_servers) {
    EXPECT_THAT(message(locks.acquire("a", {.ttl = 50ms})),
                HasSubstr("min_validity, which is 100 ms"));
}

TEST_F(Explanations, a_huge_wait_or_max_hold_means_forever) {
    world.env.advance(1s);  // So that an unbounded deadline would overflow.
    for (const Nanos huge : {Nanos::max(), Nanos(24h * 3650)}) {
        SCOPED_TRACE(huge.count());
        const AcquireOptions options{.ttl = 1s, .wait = huge, .renew = {0s, huge}};
        const auto first = world.try_acquire("a", 3s), second = world.try_acquire("b", 3s);
        const auto third = world.after(0s, locks.acquire_slot("s", 1, {.ttl = 3s, .renew = false}));
        ASSERT_TRUE(first && second && third);
        auto one = locks.acquire("a", options);
        auto slot = locks.acquire_slot("s", 1, options);
        auto all = world.after(10s, locks.acquire_all({"b", "c"}, options));
        ASSERT_TRUE(all) << all.error();
        EXPECT_TRUE(one.get() && slot.get());
        EXPECT_THAT(message(locks.acquire("d", {.ttl = huge})), HasSubstr("renew it"));
    }
    EXPECT_THAT(message(locks.acquire("a", {.wait = -2s})), HasSubstr("wait is -2 s"));
    // This is also what seconds::max() becomes, but a deadline that has passed must not wait.
    EXPECT_THAT(message(locks.acquire("a", {.wait = -1s})), HasSubstr("use limits::kMaxWait"));
}

}  // namespace
}  // namespace quorumlock::testing
