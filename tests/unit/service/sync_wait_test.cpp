// Where a Task runs under sync_wait(), and what it may do there.
#include <gtest/gtest.h>

#include <coroutine>
#include <future>
#include <latch>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include <quorumlock/named_locks.h>
#include <quorumlock/task.h>
#include <quorumlock/testing.h>

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class SyncWait : public ::testing::Test {
  protected:
    /// Waits for a lock to expire, so that the result is not ready at once.
    Task<std::thread::id> thread_after_a_wait(std::string name) {
        Result<Lock> first = co_await locks.acquire(name, {.ttl = 50ms, .renew = false});
        if (first) first->detach();  // On a slow machine, it has expired already.
        const Lock lock = (co_await locks.acquire(name, {.wait = 1min})).value();
        co_return std::this_thread::get_id();
    }

    LockService locks = LockService::open("memory:", {.node_timeout = 20s}).value();
    NamedLocks named = NamedLocks::over(locks);
    const std::thread::id here = std::this_thread::get_id();
};

/// Resumes on a new thread. Like many awaiters, it cannot be moved.
struct ToNewThread {
    explicit ToNewThread(std::jthread& its) : thread(its) {}
    ToNewThread(ToNewThread&&) = delete;
    bool await_ready() const { return false; }
    void await_suspend(std::coroutine_handle<> task) {
        std::jthread& kept = thread;  // The task may destroy this awaiter at once.
        kept = std::jthread([task] { task.resume(); });
    }
    void await_resume() const {}
    std::jthread& thread;
};

TEST_F(SyncWait, a_nested_task_continues_on_the_waiting_thread_and_may_block) {
    sync_wait([&]() -> Task<> {
        EXPECT_EQ(co_await thread_after_a_wait("a"), here);
        EXPECT_EQ(sync_wait(thread_after_a_wait("b")), here);
        auto asked = locks.acquire("c");
        EXPECT_TRUE(locks.inspect("c").get().has_value());
        EXPECT_TRUE((co_await asked).transform(&Lock::held).value());
        const Result<Lock> again = co_await asked;
        EXPECT_EQ(again.error().code(), Errc::invalid_argument);
    }());
}

TEST_F(SyncWait, the_tasks_of_several_threads_work_at_the_same_time) {
    constexpr int kThreads = 8;
    std::latch all_working(kThreads);
    const auto work = [&](int i) -> Task<> {
        const std::thread::id own = std::this_thread::get_id();
        const bool is_at_home = co_await thread_after_a_wait(std::to_string(i)) == own;
        EXPECT_TRUE(is_at_home);
        all_working.count_down();
        if (is_at_home) all_working.wait();
    };
    std::vector<std::jthread> threads;
    threads.reserve(kThreads);
    for (int i = 0; i < kThreads; ++i) threads.emplace_back([&, i] { sync_wait(work(i)); });
}

TEST_F(SyncWait, a_task_may_leave_the_thread_and_returns_at_its_next_operation) {
    std::jthread first, second;
    const int ended_elsewhere = sync_wait([&]() -> Task<int> {
        co_await ToNewThread(first);
        EXPECT_NE(std::this_thread::get_id(), here);
        EXPECT_TRUE(co_await Operation<void>::ready({}));
        EXPECT_EQ(std::this_thread::get_id(), here);
        co_await ToNewThread(second);
        co_return 7;
    }());
    EXPECT_EQ(ended_elsewhere, 7);
}

TEST_F(SyncWait, execute_and_recipes_work_in_a_task) {
    const auto inner = [&] { return thread_after_a_wait("inner"); };
    std::optional<Operation<Execution<std::thread::id>>> outlives;
    sync_wait([&]() -> Task<> {
        EXPECT_EQ(co_await thread_after_a_wait("first"), here);
        EXPECT_TRUE(named.execute("a", inner).value().held());
        EXPECT_TRUE((co_await named.execute_async("a", inner)).value().held());
        EXPECT_EQ(here, *named.execute("a", [&] { return sync_wait(inner()); }).value());
        EXPECT_TRUE(locks.once("job", 1h, [] {}).has_value());
        outlives = named.execute_async("a", inner);
    }());
    EXPECT_TRUE(outlives->get().value().held());
}

TEST_F(SyncWait, on_the_callback_thread_an_operation_fails_and_is_cancelled) {
    Lock taken = locks.acquire("r").get().value();
    const auto wait = [&]() -> Task<Errc> {
        const Result<Lock> lock = co_await locks.acquire("r", {.wait = 1h});
        co_return lock.error().code();
    };
    std::promise<Errc> code;
    locks.nodes().then([&](const auto&) { code.set_value(sync_wait(wait())); });
    EXPECT_EQ(code.get_future().get(), Errc::would_deadlock);
    EXPECT_TRUE(taken.release().get());
    EXPECT_TRUE(locks.acquire("r", {.wait = 1min}).get().transform(&Lock::held).value());
}

TEST_F(SyncWait, a_long_loop_of_nested_tasks_does_not_grow_the_stack) {
    const auto step = []() -> Task<bool> {
        co_return (co_await Operation<void>::ready({})).has_value();
    };
    sync_wait([&]() -> Task<> {
        for (int i = 0; i < 200'000; ++i) co_await step();
    }());
}

TEST(SyncWaitInVirtualTime, time_passes_while_a_task_awaits_a_loss) {
    struct Resume {
        void operator()() const { task.resume(); }
        std::coroutine_handle<> task;
    };
    struct Stopped {
        bool await_ready() const { return false; }
        void await_suspend(std::coroutine_handle<> task) { callback.emplace(stop, Resume{task}); }
        void await_resume() const {}
        std::stop_token stop;
        std::optional<std::stop_callback<Resume>> callback{};
    };
    VirtualTime time;
    const ScriptedNodes nodes(3);
    LockService locks = time.open({.nodes = nodes.factories()}).value();
    sync_wait([&]() -> Task<> {
        const Lock first = (co_await locks.acquire("a", {.ttl = 10s, .renew = false})).value();
        const Lock second = (co_await locks.acquire("b", {.ttl = 20s, .renew = false})).value();
        Stopped loss{second.lost()};
        co_await loss;
        EXPECT_FALSE(first.held() || second.held());
    }());
}

}  // namespace
}  // namespace quorumlock::testing
