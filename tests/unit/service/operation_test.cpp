// Results that nobody takes, callbacks that cannot be copied, and handles without a result.
#include <gtest/gtest.h>

#include <atomic>
#include <functional>
#include <future>
#include <memory>
#include <new>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <quorumlock/named_locks.h>
#include <quorumlock/observer.h>

#include "tests/support/service_fixture.h"
#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

// The thread that drives the loop may hold the mutex that the result's destructor needs. The
// service's two threads can swap roles, so a thread's id does not show which of them it is.
TEST(Operation, result_that_nobody_takes_is_destroyed_on_the_callback_thread) {
    std::promise<void> acquired;
    std::promise<bool> loop_has_run;
    LockService service = open_service({"memory:"});
    NamedLocks named = NamedLocks::over(service);
    std::optional<Lock> busy(service.try_acquire("busy").get().value());
    std::atomic<bool> dropped{false};
    {
        auto running = named.execute_async("r", [&] {
            while (!dropped) std::this_thread::yield();
            return std::shared_ptr<int>(new int(7), [&](const int* value) {
                delete value;
                busy.reset();  // ends the wait below, unless this thread blocks the loop
                loop_has_run.set_value(acquired.get_future().wait_for(20s) ==
                                       std::future_status::ready);
            });
        });
    }
    dropped = true;
    EXPECT_TRUE(is_ok(service.acquire("busy", {.wait = 10min}).get()));
    acquired.set_value();
    EXPECT_TRUE(loop_has_run.get_future().get());
}

/// Runs f on the loop. Meanwhile the loop does nothing else.
void while_busy(ServiceWorld& world, std::function<void()> f) {
    struct Busy final : env::Task {
        void run() override { f(); }
        std::function<void()> f;
    } busy;
    busy.f = std::move(f);
    world.runner->run_in_loop(busy);
}

// The loop still refers to the operation, but that must not keep the result alive.
TEST(Operation, result_that_is_dropped_when_done_is_destroyed_at_once) {
    ServiceWorld world(3);
    auto sibling = world.open().nodes();
    const auto value = std::make_shared<int>(7);
    while_busy(world, [&] {
        detail::OpenOperation<std::shared_ptr<int>> running(sibling);
        {
            const auto handle = running.handle();
            running.complete(value);
            EXPECT_TRUE(handle.done());
            EXPECT_EQ(value.use_count(), 2);
        }
        EXPECT_EQ(value.use_count(), 1);
    });
}

struct CountAcquires final : Observer {
    void on_acquire(const AcquireEvent&) override { ++count; }
    int count = 0;
};

TEST(Operation, stop_that_arrives_after_the_result_was_taken_changes_nothing) {
    const auto acquires = std::make_shared<CountAcquires>();
    ServiceOptions options;
    options.observer = acquires;
    ServiceWorld world(3, options);
    std::stop_source stop;
    auto asked = world.open().acquire("r", {}, stop.get_token());
    world.env.run();
    std::optional<Lock> lock;
    while_busy(world, [&] {
        stop.request_stop();  // the loop notices this later
        lock.emplace(asked.get().value());
    });
    world.env.run();
    EXPECT_TRUE(lock->held());
    EXPECT_EQ(world.holding("r"), 3);
    EXPECT_EQ(acquires->count, 1);
}

struct CannotBeCopied {
    CannotBeCopied() = default;
    CannotBeCopied(const CannotBeCopied&) { throw std::bad_alloc(); }
    template <class T>
    void operator()(Result<T>) const {
        ADD_FAILURE() << "must not be called";
    }
    void operator()() const { ADD_FAILURE() << "must not run"; }
};

TEST(Operation, callback_that_cannot_be_copied_leaves_no_lock) {
    ServiceWorld world(3);
    world.open();
    NamedLocks named = NamedLocks::over(*world.locks);
    const CannotBeCopied f;
    EXPECT_THROW(world.locks->acquire("r", {.renew = true}).then(f), std::bad_alloc);
    EXPECT_THROW((void)named.execute_async("r", f), std::bad_alloc);
    world.env.run();
    EXPECT_EQ(world.holding("r"), 0);
    EXPECT_EQ(world.locks->stats().operations, 0U);
    EXPECT_EQ(world.locks->stats().leases, 0U);
    // The operation can still be used.
    auto asked = world.locks->acquire("r");
    EXPECT_THROW(asked.then(f), std::bad_alloc);
    EXPECT_TRUE(is_ok(world.after(0s, std::move(asked))));
}

TEST(Operation, gives_its_result_once) {
    ServiceWorld world(3);
    world.open();
    auto asked = world.locks->acquire("r");
    world.env.run();
    ASSERT_TRUE(is_ok(asked.get()));
    EXPECT_TRUE(asked.done());
    EXPECT_TRUE(fails_with(Errc::invalid_argument, asked.get()));
    EXPECT_TRUE(fails_with(Errc::invalid_argument, asked.as_future().get()));
    std::optional<Result<Lock>> reported;
    asked.then([&](Result<Lock> lock) { reported.emplace(std::move(lock)); });
    EXPECT_TRUE(fails_with(Errc::invalid_argument, reported.value()));
}

TEST(Operation, on_a_handle_that_was_moved_from_is_an_error) {
    ServiceWorld world(3);
    LockService& from = world.open();
    Lock lock = world.try_acquire("r").value();
    {
        const Lock to = std::move(lock);
        EXPECT_TRUE(fails_with(Errc::not_held, lock.extend(1s).get()));
        EXPECT_TRUE(fails_with(Errc::not_held, lock.release().get()));
    }
    Lock detached = world.try_acquire("r").value();
    detached.detach();
    EXPECT_TRUE(fails_with(Errc::not_held, detached.release().get()));

    NamedLocks named_from = NamedLocks::over(from);
    const NamedLocks named = std::move(named_from);
    const LockService to = std::move(from);
    const std::string token(32, 'a');
    EXPECT_TRUE(fails_with(Errc::closed, from.acquire("r").get()));
    EXPECT_TRUE(fails_with(Errc::closed, from.try_acquire("r").get()));
    EXPECT_TRUE(fails_with(Errc::closed, from.extend("r", token, 1s).get()));
    EXPECT_TRUE(fails_with(Errc::closed, from.release("r", token).get()));
    EXPECT_TRUE(fails_with(Errc::closed, from.break_lock("r", token, "me").get()));
    EXPECT_TRUE(fails_with(Errc::closed, from.inspect("r").get()));
    EXPECT_TRUE(fails_with(Errc::closed, from.nodes().get()));
    EXPECT_TRUE(fails_with(Errc::closed, from.close().get()));
    EXPECT_EQ(from.stats().pooled_bytes, 0U);
    EXPECT_TRUE(fails_with(Errc::closed, NamedLocks::over(from).try_acquire("r").get()));
    EXPECT_TRUE(fails_with(Errc::closed, named_from.try_acquire("r").get()));
    EXPECT_TRUE(fails_with(Errc::closed, named_from.extend("r").get()));
    EXPECT_TRUE(fails_with(Errc::closed, named_from.release("r").get()));
    EXPECT_TRUE(fails_with(Errc::closed, named_from.execute("r", [] {})));
}

}  // namespace
}  // namespace quorumlock::testing
