#include <quorumlock/mutex.h>

#include <future>
#include <mutex>
#include <shared_mutex>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include <quorumlock/observer.h>
#include <quorumlock/testing.h>

#include "lib/protocol/waiting.h"
#include "lib/recipes/timed_lock.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class MutexTest : public ::testing::Test {
  protected:
    template <class F>
    static auto on_another_thread(F f) {
        return std::async(std::launch::async, f).get();
    }
    static std::optional<Errc> code_of(const std::function<void()>& f) {
        try {
            f();
        } catch (const LockException& thrown) {
            return thrown.code();
        }
        return std::nullopt;
    }
    bool is_free(std::string_view name) { return locks.inspect(name).get()->votes == 0; }

    LockService locks = LockService::open("memory:", {.node_timeout = 20s}).value();
};

TEST_F(MutexTest, a_writer_that_downgrades_lets_other_threads_read) {
    RecursiveMutex mutex(locks, "a");
    EXPECT_EQ(code_of([&] { mutex.downgrade(); }), Errc::not_held);
    const std::scoped_lock guard(mutex);
    auto reader = std::async(std::launch::async, [&] { const std::shared_lock reading(mutex); });
    mutex.lock();
    EXPECT_EQ(code_of([&] { mutex.downgrade(); }), Errc::invalid_argument);
    mutex.unlock();
    mutex.downgrade();
    reader.get();
    EXPECT_FALSE(on_another_thread([&] { return mutex.try_lock(); }));
    EXPECT_EQ(code_of([&] { mutex.lock(); }), Errc::would_deadlock);
}

TEST_F(MutexTest, a_waiter_keeps_its_place_with_one_acquire_for_the_whole_wait) {
    struct Waits final : Observer {
        void on_acquire(const AcquireEvent& event) override { all.push_back(event.wait); }
        std::vector<Nanos> all;
    };
    const auto waits = std::make_shared<Waits>();
    {
        LockService observed = LockService::open("memory:", {.observer = waits}).value();
        RecursiveMutex mutex(observed, "a");
        mutex.lock();
        while (observed.stats().operations > 0) std::this_thread::yield();
        const std::jthread waiter([&] { const std::scoped_lock guard(mutex); });
        while (observed.stats().operations == 0) std::this_thread::yield();
        mutex.unlock();
    }
    EXPECT_EQ(waits->all, std::vector<Nanos>(2, limits::kMaxWait));
}

TEST_F(MutexTest, threads_that_lock_two_in_opposite_orders_take_turns) {
    Mutex a(locks, "a"), b(locks, "b");
    std::vector<std::uint64_t> tokens;
    std::vector<std::jthread> threads;
    threads.reserve(4);
    for (int i = 0; i < 4; ++i) {
        threads.emplace_back([&, i] {
            for (int turn = 0; turn < 20; ++turn) {
                const std::scoped_lock guard(i % 2 == 0 ? a : b, i % 2 == 0 ? b : a);
                EXPECT_TRUE(a.held() && b.held());
                EXPECT_GT(a.fence(), tokens.empty() ? 0 : tokens.back());
                tokens.push_back(a.fence());
            }
        });
    }
    threads.clear();
    EXPECT_EQ(tokens.size(), 80U);
    EXPECT_TRUE(is_free("a") && is_free("b"));
}

TEST_F(MutexTest, another_object_of_the_same_name_waits_for_as_long_as_it_is_told) {
    Mutex mine(locks, "r"), other(locks, "r");
    std::unique_lock guard(mine);
    EXPECT_FALSE(std::unique_lock(other, std::try_to_lock));
    EXPECT_FALSE(std::unique_lock(other, 20ms));
    EXPECT_FALSE(std::unique_lock(other, std::chrono::seconds::min()));
    EXPECT_FALSE(std::shared_lock(other, std::chrono::system_clock::now() + 20ms));
    EXPECT_FALSE(on_another_thread([&] { return mine.held() || mine.fence() != 0; }));
    guard.unlock();
    EXPECT_TRUE(mine.lost().stop_requested());
    EXPECT_TRUE(std::unique_lock(other, std::chrono::hours::max()));
    EXPECT_TRUE(std::unique_lock(other, std::chrono::sys_seconds::max()));
}

static_assert(detail::kTimedLockMargin == protocol::kLastTry);

TEST_F(MutexTest, a_timed_call_fails_only_after_its_time_and_at_most_10_ms_later) {
    for (const auto mode : {ScriptedNode::Mode::refuse, ScriptedNode::Mode::hang}) {
        for (const Nanos limit : std::vector<Nanos>{1ns, 5ms, 10ms, 11ms, 30ms}) {
            for (const bool shared : {false, true}) {
                VirtualTime time;
                ScriptedNodes scripted(3);
                LockService service = time.open({.nodes = scripted.factories()}).value();
                scripted.set_all(mode);
                RecursiveMutex mutex(service, "r");
                const Instant began = time.now();
                EXPECT_FALSE(shared ? mutex.try_lock_shared_for(limit) : mutex.try_lock_for(limit));
                EXPECT_GE(time.now() - began, limit);
                EXPECT_LE(time.now() - began, limit + 10ms);
            }
        }
    }
}

TEST_F(MutexTest, a_timed_call_gets_a_lock_that_is_freed_at_the_last_moment) {
    for (const Nanos limit : std::vector<Nanos>{2ms, 10ms, 1s}) {
        VirtualTime time;
        ScriptedNodes scripted(3);
        LockService service = time.open({.nodes = scripted.factories()}).value();
        service.acquire("r", {.ttl = 10s}).get()->detach();
        time.advance(10s - limit + 1ms);
        Mutex mutex(service, "r");
        EXPECT_TRUE(std::unique_lock(mutex, limit)) << limit.count();
    }
}

TEST_F(MutexTest, a_timed_call_in_virtual_time_takes_no_real_time) {
    VirtualTime time;
    ScriptedNodes scripted(3);
    LockService service = time.open({.nodes = scripted.factories()}).value();
    scripted.set_all(ScriptedNode::Mode::refuse);
    Mutex mutex(service, "r");
    const Instant began = time.now();
    EXPECT_FALSE(mutex.try_lock_for(2min));
    EXPECT_FALSE(mutex.try_lock_until(std::chrono::steady_clock::now() + 2min));
    EXPECT_LT(time.now() - began, 4min + 1s);
}

struct HalfSpeedClock : std::chrono::steady_clock {
    using time_point = std::chrono::time_point<HalfSpeedClock, duration>;
    static time_point now() { return time_point(steady_clock::now().time_since_epoch() / 2); }
};

TEST_F(MutexTest, a_deadline_is_judged_by_its_own_clock) {
    Mutex holder(locks, "r"), waiter(locks, "r");
    const std::lock_guard guard(holder);
    for (const bool shared : {false, true}) {
        const auto end = HalfSpeedClock::now() + 50ms;
        EXPECT_FALSE(shared ? waiter.try_lock_shared_until(end) : waiter.try_lock_until(end));
        EXPECT_TRUE(HalfSpeedClock::now() >= end);
    }
}

TEST_F(MutexTest, a_timed_call_acquires_again_if_it_loses_the_lock_while_a_local_thread_works) {
    Mutex mutex(locks, "r");
    const auto break_it = [&] {
        while (is_free("r")) std::this_thread::yield();
        return locks.break_lock("r", locks.inspect("r").get()->holder, "a test").get().has_value();
    };
    std::unique_lock guard(mutex);
    ASSERT_TRUE(break_it());
    auto waiter = std::async(std::launch::async, [&] {
        const std::unique_lock its(mutex, 50s);
        return its && mutex.held();
    });
    EXPECT_TRUE(break_it());
    guard.unlock();
    EXPECT_TRUE(waiter.get());
}

TEST_F(MutexTest, a_scoped_lock_with_one_name_twice_gets_an_error) {
    Mutex a(locks, "r"), b(locks, "r"), other(locks, "other");
    RecursiveMutex c(locks, "r");
    EXPECT_EQ(code_of([&] { const std::scoped_lock guard(a, b); }), Errc::would_deadlock);
    EXPECT_EQ(code_of([&] { const std::scoped_lock guard(a, other, b, c); }), Errc::would_deadlock);
    EXPECT_TRUE(is_free("r") && is_free("other"));
}

TEST_F(MutexTest, a_thread_that_locks_one_name_twice_gets_an_error) {
    Mutex a(locks, "r"), b(locks, "r");
    RecursiveMutex c(locks, "r");
    for (int i = 0; i < 40; ++i) {
        const std::shared_lock first(a), second(b);
        EXPECT_FALSE(c.try_lock());
        EXPECT_EQ(code_of([&] { c.lock(); }), Errc::would_deadlock);
    }
}

TEST_F(MutexTest, a_thread_that_exits_leaves_nothing_to_the_next_one_with_its_id) {
    RecursiveMutex mutex(locks, "r");
    std::thread([&] { mutex.lock(); }).join();
    std::thread([&] {
        EXPECT_FALSE(mutex.held());
        thread_local std::unique_lock<Mutex> guard;
        guard = std::unique_lock<Mutex>(mutex, 20s);
        EXPECT_TRUE(guard);
    }).join();
    EXPECT_TRUE(is_free("r"));
}

TEST_F(MutexTest, readers_share_it) {
    Mutex mutex(locks, "r");
    const std::shared_lock reader(mutex);
    EXPECT_TRUE(
        on_another_thread([&] { return std::shared_lock(mutex, std::try_to_lock).owns_lock(); }));
    EXPECT_FALSE(on_another_thread([&] { return mutex.try_lock(); }));
    EXPECT_TRUE(mutex.held());
}

TEST_F(MutexTest, mistakes_and_errors_are_not_silent) {
    Mutex mutex(locks, "r"), bad(locks, "r", {.ttl = 1ms});
    EXPECT_EQ(code_of([&] { bad.lock(); }), Errc::invalid_argument);
    const std::lock_guard guard(mutex);
    EXPECT_FALSE(mutex.try_lock());
    EXPECT_EQ(code_of([&] { mutex.lock(); }), Errc::would_deadlock);
    ASSERT_TRUE(locks.close().get());
    EXPECT_EQ(on_another_thread([&] { return code_of([&] { mutex.lock(); }); }), Errc::closed);
}

TEST_F(MutexTest, a_thread_that_lost_the_lock_still_keeps_out_those_of_the_same_object) {
    Mutex mutex(locks, "r");
    std::unique_lock guard(mutex);
    ASSERT_TRUE(locks.break_lock("r", locks.inspect("r").get()->holder, "a test").get());
    EXPECT_FALSE(on_another_thread([&] { return mutex.try_lock_for(20ms); }));
    guard.unlock();
    EXPECT_TRUE(on_another_thread([&] { return std::unique_lock(mutex, 20s).owns_lock(); }));
}

TEST_F(MutexTest, the_last_unlock_of_the_recursive_form_releases_it) {
    RecursiveMutex mutex(locks, "r");
    {
        const std::lock_guard outer(mutex);
        const std::uint64_t token = mutex.fence();
        {
            const std::lock_guard inner(mutex);
            const std::shared_lock reader(mutex);
            EXPECT_EQ(mutex.fence(), token);
        }
        EXPECT_FALSE(is_free("r"));
        EXPECT_FALSE(on_another_thread([&] { return mutex.try_lock(); }));
    }
    EXPECT_TRUE(is_free("r"));
    const std::shared_lock reader(mutex);
    EXPECT_EQ(code_of([&] { mutex.lock(); }), Errc::would_deadlock);
}

TEST_F(MutexTest, it_is_renewed_until_it_is_lost) {
    VirtualTime time;
    ScriptedNodes scripted(3);
    LockService service = time.open({.nodes = scripted.factories()}).value();
    RecursiveMutex mutex(service, "r");
    const std::lock_guard guard(mutex);
    time.advance(1h);
    EXPECT_TRUE(mutex.held() && !mutex.lost().stop_requested());
    scripted.set_all(ScriptedNode::Mode::fail);
    time.advance(30s);
    EXPECT_TRUE(!mutex.held() && mutex.lost().stop_requested());
    EXPECT_EQ(code_of([&] { mutex.lock(); }), Errc::lost);
    Mutex other(service, "other");
    EXPECT_EQ(code_of([&] { (void)other.try_lock(); }), Errc::no_quorum);
}

}  // namespace
}  // namespace quorumlock::testing
