// The user's callbacks may block for as long as they like, and no lock is lost.
#include <quorumlock/lock_service.h>

#include <atomic>
#include <chrono>
#include <future>
#include <list>
#include <memory>
#include <optional>
#include <stop_token>
#include <thread>
#include <vector>

#include <gtest/gtest.h>

#include <quorumlock/observer.h>

namespace quorumlock {
namespace {

using namespace std::chrono_literals;

/// Blocks in its first event until the test sets `leave`.
class StuckObserver final : public Observer {
  public:
    void on_acquire(const AcquireEvent&) noexcept override {
        if (++acquires > 1) return;
        entered.set_value();
        leave.get_future().wait();
    }
    void on_hold_end(const HoldEvent& event) noexcept override {
        if (event.end == HoldEnd::lost) ++losses;
    }
    void on_dropped(std::size_t count) noexcept override { dropped += count; }
    std::promise<void> entered;
    std::promise<void> leave;
    int acquires = 0;
    int losses = 0;
    std::size_t dropped = 0;
};

Lock acquired(LockService& locks, const char* name, AcquireOptions options) {
    return locks.try_acquire(name, std::move(options)).get().value();
}

TEST(SlowCallback, cannot_start_blocking_work_although_its_lock_has_arrived) {
    LockService locks = LockService::open({"memory:"}).value();
    Operation<Lock> asked = locks.acquire("r", {.ttl = 1h});
    while (!asked.done()) std::this_thread::yield();
    std::promise<Result<Lock>> got;
    locks.nodes().then([&](const auto&) { got.set_value(detail::get_outside_callback(asked)); });
    const Result<Lock> lock = got.get_future().get();
    ASSERT_FALSE(lock.has_value());
    EXPECT_EQ(lock.error().code(), Errc::would_deadlock);
    EXPECT_TRUE(locks.acquire("r", {.wait = 30s}).get().has_value());
}

/// Waits until the service has renewed the lock three times, or lost it.
bool outlives_its_lease(const Lock& lock) {
    const Instant goal = lock.validity_end() + 3 * 30ms;
    while (lock.held() && lock.validity_end() < goal) std::this_thread::sleep_for(1ms);
    return lock.held();
}

bool stops(const std::stop_token& token) {
    const auto end = std::chrono::steady_clock::now() + 10s;
    while (!token.stop_requested() && std::chrono::steady_clock::now() < end) {
        std::this_thread::sleep_for(1ms);
    }
    return token.stop_requested();
}

constexpr AcquireOptions renewed() { return {.ttl = 2s, .renew = Renewal(30ms)}; }

TEST(SlowCallback, of_an_observer_stops_no_renewal) {
    const auto observer = std::make_shared<StuckObserver>();
    LockService locks = LockService::open({"memory:"}, {.observer = observer}).value();
    const Lock lock = acquired(locks, "r", renewed());
    observer->entered.get_future().wait();
    EXPECT_TRUE(outlives_its_lease(lock));
    observer->leave.set_value();
}

TEST(SlowCallback, of_an_observer_hides_no_loss) {
    const auto observer = std::make_shared<StuckObserver>();
    LockService locks = LockService::open({"memory:"}, {.observer = observer}).value();
    Lock lock = acquired(locks, "r", {.ttl = 50s});
    const std::stop_token lost = lock.lost();
    observer->entered.get_future().wait();
    EXPECT_TRUE(locks.release("r", lock.token()).get());
    EXPECT_FALSE(lock.extend(50s).get());
    EXPECT_TRUE(stops(lost));
    observer->leave.set_value();
}

// Closing releases the locks. Each callback blocks until all of them have begun.
TEST(SlowCallback, of_many_lost_locks_do_not_wait_for_each_other_when_the_service_ends) {
    constexpr int kLocks = 8;
    std::optional<LockService> locks = LockService::open({"memory:"}).value();
    std::vector<Lock> held;
    std::atomic<int> begun = 0, ended = 0;
    std::stop_source all_begun;
    const auto block = [&] {
        if (++begun == kLocks) all_begun.request_stop();
        if (stops(all_begun.get_token())) ++ended;
    };
    std::list<std::stop_callback<decltype(block)>> callbacks;
    for (int i = 0; i < kLocks; ++i) {
        held.push_back(acquired(*locks, std::to_string(i).c_str(), {.ttl = 50s}));
        callbacks.emplace_back(held.back().lost(), block);
    }
    (void)locks->close_now();
    locks.reset();
    EXPECT_EQ(ended, kLocks) << "the destructor waits for them";
}

TEST(SlowCallback, a_loss_that_overtakes_it_may_destroy_the_service) {
    const auto observer = std::make_shared<StuckObserver>();
    std::optional<LockService> locks =
        LockService::open({"memory:"}, {.observer = observer}).value();
    Lock lock = acquired(*locks, "r", {.ttl = 50s});
    std::stop_source destroyed;
    std::promise<void> may_destroy;
    const std::stop_callback destroy(lock.lost(), [&] {
        may_destroy.get_future().wait();
        EXPECT_EQ(locks->acquire_all({"a"}).get().error().code(), Errc::would_deadlock);
        locks.reset();
        destroyed.request_stop();
    });
    observer->entered.get_future().wait();
    EXPECT_TRUE(locks->release("r", lock.token()).get());
    EXPECT_FALSE(lock.extend(50s).get());
    may_destroy.set_value();
    EXPECT_TRUE(stops(destroyed.get_token()));
    observer->leave.set_value();
}

TEST(SlowCallback, of_one_lost_lock_neither_loses_another_nor_hides_its_loss) {
    LockService locks = LockService::open({"memory:"}).value();
    const Lock brief = acquired(locks, "brief", {.ttl = 200ms, .renew = false});
    const Lock lasting = acquired(locks, "lasting", renewed());
    const Lock next = acquired(locks, "next", {.ttl = 250ms, .renew = false});
    const std::stop_token next_lost = next.lost();
    std::promise<void> entered;
    std::promise<void> leave;
    const std::stop_callback stuck(brief.lost(), [&] {
        entered.set_value();
        leave.get_future().wait();
    });
    entered.get_future().wait();
    EXPECT_TRUE(outlives_its_lease(lasting));
    EXPECT_TRUE(stops(next_lost));
    EXPECT_FALSE(next.held());
    EXPECT_FALSE(locks.extend("next", next.token(), 1s).get().has_value());
    leave.set_value();
}

TEST(SlowCallback, a_full_queue_of_events_drops_no_loss) {
    const auto observer = std::make_shared<StuckObserver>();
    {
        LockService locks =
            LockService::open({"memory:"}, {.drain_timeout = 50s, .observer = observer}).value();
        Lock lock = acquired(locks, "r", {.ttl = 50s});
        observer->entered.get_future().wait();
        for (int i = 0; i < 9000; ++i) (void)locks.release("other", lock.token());
        EXPECT_TRUE(locks.break_lock("r", lock.token(), "operator").get());
        EXPECT_FALSE(lock.extend(50s).get());
        observer->leave.set_value();
    }
    EXPECT_GT(observer->dropped, 0U);
    EXPECT_EQ(observer->losses, 1);
}

TEST(SlowCallback, destruction_drops_the_events_that_a_slow_observer_has_left) {
    struct Destroyer final : Observer {
        void on_acquire(const AcquireEvent&) noexcept override {
            ++acquires;
            go.get_future().wait();
            locks.reset();  // with a drain_timeout of 0
            done.set_value();
        }
        std::optional<LockService> locks;
        std::promise<void> go;
        std::promise<void> done;
        int acquires = 0;
    };
    const auto observer = std::make_shared<Destroyer>();
    observer->locks.emplace(
        LockService::open({"memory:"}, {.drain_timeout = 0ns, .observer = observer}).value());
    for (int i = 0; i < 20; ++i) {
        (void)acquired(*observer->locks, std::to_string(i).c_str(), {.ttl = 2s});
    }
    observer->go.set_value();
    observer->done.get_future().wait();
    EXPECT_EQ(observer->acquires, 1);
}

}  // namespace
}  // namespace quorumlock
