// Every form of co_await in the documentation, and coroutines that are destroyed while they wait.
#include <gtest/gtest.h>

#include <coroutine>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <type_traits>
#include <utility>

#include <quorumlock/named_locks.h>
#include <quorumlock/task.h>

#include "tests/support/service_fixture.h"
#include "tests/support/service_world.h"

namespace quorumlock::testing {
namespace {

using Mode = ScriptedNode::Mode;

/// Long enough to be stored on the heap.
std::string name_of(int i) { return "a resource with a long name: " + std::to_string(i); }

class CoroutineForms : public ::testing::Test {
  public:
    /// Runs the coroutine to its end on the service thread.
    void run(Task<> (CoroutineForms::*form)()) {
        std::promise<void> ended;
        const auto await = [&]() -> detail::Unawaited {
            co_await (this->*form)();
            ended.set_value();
        };
        await();
        ended.get_future().get();
        EXPECT_TRUE(eventually([&] { return service_.stats().operations == 0; }));
    }

    Task<> locks();
    Task<> names();
    Task<> functions();

  private:
    LockService service_ = open_service({"memory:"});
    NamedLocks named_ = NamedLocks::over(service_);
    std::stop_source stop_;
};

Task<> CoroutineForms::locks() {
    for (int i = 0; i < 3; ++i) {
        auto lock = co_await service_.acquire(name_of(i), {.ttl = 30s, .wait = 5s, .renew = true},
                                              stop_.get_token());
        EXPECT_TRUE(is_ok(lock));
        EXPECT_TRUE(is_ok(co_await lock->extend(60s)));
        EXPECT_TRUE(is_ok(co_await lock->release()));
    }
    const std::stop_token stop = stop_.get_token();
    EXPECT_TRUE(is_ok(co_await service_.acquire("r", {.renew = {1s, 1min}}, stop)));
    EXPECT_TRUE(is_ok(co_await service_.acquire("r", {}, stop)));
    EXPECT_TRUE(is_ok(co_await service_.acquire("r")));
    EXPECT_TRUE(is_ok(co_await service_.try_acquire(name_of(4), AcquireOptions{.ttl = 5s}, {})));
    auto named = service_.try_acquire("r", {.ttl = 5s});
    EXPECT_TRUE(is_ok(co_await named));
    EXPECT_TRUE(is_ok(co_await service_.inspect(name_of(4))));
    EXPECT_TRUE(is_ok(co_await service_.nodes()));
    EXPECT_TRUE(is_ok(co_await service_.record_run("job", {name_of(5), 1s, 10h})));
    EXPECT_EQ((co_await service_.last_run("job")).value()->by, name_of(5));
}

Task<> CoroutineForms::names() {
    EXPECT_TRUE((co_await named_.try_acquire(name_of(1), 30s, stop_.get_token())).value());
    EXPECT_TRUE((co_await named_.try_acquire(name_of(2))).value());
    EXPECT_TRUE((co_await named_.extend(name_of(1), 60s)).value());
    EXPECT_TRUE((co_await named_.release(name_of(1))).value());
    EXPECT_TRUE((co_await named_.release(name_of(2))).value());
}

Task<> CoroutineForms::functions() {
    const auto counted = std::make_shared<int>(7);
    // The captures have trivial destructors.
    auto sum = co_await named_.execute_async(
        name_of(1),
        [&]() -> Task<int> {
            (void)co_await named_.extend(name_of(1), 60s);
            co_return *counted;
        },
        30s, stop_.get_token());
    EXPECT_EQ(**sum, 7);
    // In all other cases the operation or the function is a named variable.
    auto run = named_.execute_async(name_of(1), [counted]() -> Task<int> { co_return *counted; });
    EXPECT_EQ(**co_await run, 7);
    const auto count = [counted] { return *counted; };
    EXPECT_EQ(**co_await named_.execute_async("r", count, 30s), 7);
    EXPECT_EQ(counted.use_count(), 2);
}

TEST_F(CoroutineForms, of_lock_service_destroy_each_argument_once) { run(&CoroutineForms::locks); }
TEST_F(CoroutineForms, of_named_locks_destroy_each_argument_once) { run(&CoroutineForms::names); }
TEST_F(CoroutineForms, of_execute_async_destroy_each_capture_once) {
    run(&CoroutineForms::functions);
}

#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 13
template <class F>
using StartedWith = decltype(std::declval<NamedLocks&>().execute_async("r", std::declval<F>()));
static_assert(std::is_same_v<StartedWith<decltype([] {})>, Operation<Execution<>>>);
static_assert(!std::is_same_v<StartedWith<std::function<void()>>, Operation<Execution<>>>,
              "what captures may own must not be awaited without a name");
#endif

// ---- destroyed while waiting ----

// With gcc 16, a call that returns races with the end of its coroutine on another thread.
TEST(UnawaitedCoroutine, starts_only_after_its_call_has_returned) {
    int runs = 0;
    const auto count = [&]() -> detail::Unawaited {
        ++runs;
        co_return;
    };
    {
        const detail::Unawaited called = count();
        EXPECT_EQ(runs, 0);
    }
    EXPECT_EQ(runs, 1);
}

/// A coroutine that its owner destroys, at any time.
class Owned {
  public:
    struct promise_type {
        Owned get_return_object() {
            return Owned(std::coroutine_handle<promise_type>::from_promise(*this));
        }
        std::suspend_never initial_suspend() noexcept { return {}; }
        std::suspend_always final_suspend() noexcept { return {}; }
        void return_void() {}
        void unhandled_exception() { std::terminate(); }
    };
    explicit Owned(std::coroutine_handle<promise_type> handle) : handle_(handle) {}
    Owned(Owned&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}
    ~Owned() {
        if (handle_) handle_.destroy();
    }

  private:
    std::coroutine_handle<promise_type> handle_;
};

/// Waits for "r" inside a nested coroutine, and keeps the lock.
Owned hold(LockService& locks, std::stop_token stop, bool& resumed) {
    const auto acquire = [&]() -> Task<Lock> {
        auto lock = co_await locks.acquire("r", {.ttl = 10s, .wait = 1min, .renew = true}, stop);
        resumed = true;
        co_return std::move(lock).value();
    };
    const Lock lock = co_await acquire();
    co_await std::suspend_always{};
}

class DestroyedCoroutine : public ::testing::Test {
  protected:
    DestroyedCoroutine() { world_.open(); }
    ~DestroyedCoroutine() override {
        world_.env.run();
        EXPECT_FALSE(resumed_);
        EXPECT_EQ(world_.holding("r"), 0);
        const ServiceStats stats = world_.locks->stats();
        EXPECT_EQ(stats.operations, 0U);
        EXPECT_EQ(stats.leases, 0U);
    }

    ServiceWorld world_{3};
    std::stop_source stop_;
    bool resumed_ = false;
};

TEST_F(DestroyedCoroutine, cancels_what_it_waited_for) {
    world_.set_all(Mode::apply_and_hang);
    {
        const Owned waiting = hold(*world_.locks, {}, resumed_);
        world_.env.run();
        EXPECT_EQ(world_.holding("r"), 3);
    }
}

TEST_F(DestroyedCoroutine, is_not_resumed_by_a_callback_that_is_queued) {
    world_.set_all(Mode::refuse);
    {
        const Owned waiting = hold(*world_.locks, stop_.get_token(), resumed_);
        world_.env.run();
        stop_.request_stop();  // queues the callback
    }
}

// The loop completes the operation on another thread: before, while or after the coroutine is
// destroyed.
TEST(DestroyedCoroutineThreads, leaves_nothing_whenever_its_operation_completes) {
    LockService service = open_service({"memory:"});
    auto busy = service.try_acquire("busy").get();
    ASSERT_TRUE(is_ok(busy));
    service.nodes().then([&](Result<std::vector<NodeInfo>>) {
        for (int round = 0; round < 2000; ++round) {
            bool at_once = false;  // the operation was done before the coroutine had to wait
            const Owned waiting = hold(service, {}, at_once);
            for (volatile int pause = round * 7 % 1000; pause > 0;) pause = pause - 1;
        }
        (void)busy->release();
    });
    EXPECT_TRUE(is_ok(service.acquire("busy", {.wait = 10min}).get()));
    EXPECT_TRUE(eventually([&] { return service.stats().operations == 0; }));
    EXPECT_TRUE(is_ok(service.try_acquire("r").get()));
}

}  // namespace
}  // namespace quorumlock::testing
