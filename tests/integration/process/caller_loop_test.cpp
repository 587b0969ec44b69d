// A service in a libuv loop of the caller. No other thread runs, and the loop continues until the
// service is closed.
#include <uv.h>

#include <atomic>
#include <functional>
#include <optional>
#include <stop_token>
#include <thread>
#include <utility>

#include "tests/integration/support/five_redis.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

class CallerLoopTest : public FiveRedis {
  protected:
    void SetUp() override {
        FiveRedis::SetUp();
        ASSERT_EQ(uv_loop_init(&loop_), 0);
    }
    void TearDown() override {
        if (service_) {
            bool closed = false;
            service_->close().then([&](Result<void> result) { closed = result.has_value(); });
            service_.reset();
            run();
            EXPECT_TRUE(closed);
        }
        EXPECT_EQ(uv_loop_close(&loop_), 0) << "handles of ours are left in the caller's loop";
    }
    void open(ServiceOptions options = {}) {
        options.loop = &loop_;
        service_.emplace(service_on(uris(), std::move(options)));
    }
    /// Runs the loop until the service is closed. If the loop never ends, the test times out.
    void run() { EXPECT_EQ(uv_run(&loop_, UV_RUN_DEFAULT), 0); }
    template <class F>
    void run_until(F holds) {
        while (!holds()) uv_run(&loop_, UV_RUN_ONCE);
    }
    /// Acquires a lock in the loop, and returns it.
    std::optional<Lock> acquire(const std::string& name, AcquireOptions options) {
        std::optional<Result<Lock>> answer;
        service_->acquire(name, std::move(options)).then([&](Result<Lock> lock) {
            answer.emplace(std::move(lock));
        });
        run_until([&] { return answer.has_value(); });
        if (!is_ok(*answer)) return std::nullopt;
        return std::move(**answer);
    }

    uv_loop_t loop_{};
    std::optional<LockService> service_;
};

}  // namespace

TEST_F(CallerLoopTest, on_warning_hears_of_no_lock_after_the_destructor) {
    int warnings = 0;
    open({.on_warning = [&](std::string_view text) {
        warnings += text.starts_with("the lock ") ? 1 : 0;
    }});
    const std::optional<Lock> outliving = acquire("r", {.ttl = 1s, .wait = 20s, .renew = false});
    ASSERT_TRUE(outliving);
    service_.reset();
    run();
    EXPECT_EQ(warnings, 0);
}

TEST_F(CallerLoopTest, a_cycle_by_callbacks_runs_in_the_loop) {
    open();
    const auto here = std::this_thread::get_id();
    bool released = false;
    std::optional<Lock> kept;
    service_->acquire("r", {.ttl = kLongTtl}).then([&](Result<Lock> lock) {
        ASSERT_TRUE(is_ok(lock));
        EXPECT_EQ(std::this_thread::get_id(), here) << "callbacks run in the caller's loop";
        kept.emplace(std::move(lock).value());
        EXPECT_TRUE(kept->held());
        kept->release().then([&](Result<void> result) {
            EXPECT_TRUE(is_ok(result));
            released = true;
        });
    });
    EXPECT_FALSE(released) << "nothing happens before the caller runs the loop";
    run_until([&] { return released; });
    EXPECT_TRUE(clean("r"));
}

TEST_F(CallerLoopTest, the_loop_renews_a_lock_until_the_service_is_closed) {
    open(for_short_ttls());
    std::optional<Lock> kept = acquire("r", {.ttl = 1s, .renew = true});
    ASSERT_TRUE(kept.has_value());
    uv_timer_t timer;
    uv_timer_init(&loop_, &timer);
    timer.data = &*service_;
    uv_timer_start(
        &timer,
        [](uv_timer_t* later) {
            static_cast<LockService*>(later->data)->close_now().then([](Result<void>) {});
            uv_close(reinterpret_cast<uv_handle_t*>(later), nullptr);
        },
        2000, 0);
    const Instant first_end = kept->validity_end();
    run();
    EXPECT_GT(kept->validity_end(), first_end + 1s);
    EXPECT_FALSE(kept->held());
}

TEST_F(CallerLoopTest, waiting_and_contention_work_in_the_loop) {
    open(for_short_ttls());
    std::optional<Lock> first = acquire("r", {.ttl = 1s, .renew = false});
    std::optional<Lock> second = acquire("r", {.ttl = kLongTtl, .wait = 60s});
    ASSERT_TRUE(first && second);
    EXPECT_FALSE(first->held());
    EXPECT_TRUE(second->held());
}

TEST_F(CallerLoopTest, get_inside_the_loop_answers_would_deadlock) {
    open();
    std::optional<Result<Inspection>> got;
    service_->inspect("r").then(
        [&](Result<Inspection>) { got.emplace(service_->inspect("r").get()); });
    run_until([&] { return got.has_value(); });
    EXPECT_TRUE(fails_with(Errc::would_deadlock, *got));
}

TEST_F(CallerLoopTest, get_where_nobody_runs_the_loop_answers_would_deadlock) {
    open();
    EXPECT_TRUE(fails_with(Errc::would_deadlock, service_->inspect("r").get()));
}

// Even if this includes the thread that opened the service, and the loop has nothing else to do.
TEST_F(CallerLoopTest, other_threads_may_block_while_one_runs_the_loop) {
    open();
    std::thread runs([this] { run(); });
    std::atomic<int> cycles{0};
    const auto work = [&](const std::string& name) {
        for (int i = 0; i < 20; ++i) {
            auto lock = service_->acquire(name, {.ttl = kLongTtl}).get();
            EXPECT_TRUE(is_ok(lock));
            if (!lock) break;
            EXPECT_TRUE(is_ok(lock->release().get()));
            ++cycles;
        }
    };
    std::thread other([&] { work("other"); });
    work("opener");
    other.join();
    EXPECT_EQ(cycles, 40);
    EXPECT_TRUE(is_ok(service_->close().get()));
    runs.join();
}

TEST_F(CallerLoopTest, close_does_not_block_and_completes_in_the_loop) {
    open();
    std::optional<Lock> kept = acquire("r", {.ttl = kLongTtl});
    ASSERT_TRUE(kept.has_value());
    bool waiter_closed = false, closed = false;
    service_->acquire("r", {.ttl = kLongTtl, .wait = 60s}).then([&](Result<Lock> lock) {
        waiter_closed = bool(fails_with(Errc::closed, lock));
    });
    service_->close_now().then([&](Result<void> result) { closed = result.has_value(); });
    EXPECT_FALSE(closed);
    run();
    EXPECT_TRUE(closed);
    EXPECT_TRUE(waiter_closed);
    EXPECT_FALSE(kept->held());
    EXPECT_TRUE(clean("r"));
    kept.reset();
    service_.reset();
    run();
}

TEST_F(CallerLoopTest, after_close_every_call_answers_closed_without_the_loop) {
    open();
    std::optional<Lock> kept = acquire("r", {.ttl = kLongTtl});
    ASSERT_TRUE(kept.has_value());
    service_->close_now().then([](Result<void> result) { EXPECT_TRUE(is_ok(result)); });
    run();
    EXPECT_TRUE(fails_with(Errc::closed, service_->acquire("x").get()));
    EXPECT_TRUE(is_ok(service_->close().get()));
    bool reported = false;
    service_->inspect("r").then(
        [&](Result<Inspection> seen) { reported = bool(fails_with(Errc::closed, seen)); });
    EXPECT_TRUE(reported);
    // The last reference to the service is destroyed in a callback of its own lock.
    service_.reset();
    reported = false;
    kept->release().then([&](Result<void> released) {
        EXPECT_FALSE(released.has_value());
        kept.reset();
        reported = true;
    });
    EXPECT_TRUE(reported);
}

// Hazard 27.
TEST_F(CallerLoopTest, a_service_destroyed_without_close_still_gives_the_loop_back) {
    ServiceOptions options;
    options.drain_timeout = 60s;  // So that waiting for it cannot be mistaken for a slow machine.
    open(options);
    std::optional<Lock> kept = acquire("r", {.ttl = kLongTtl});
    for (int i = 0; i < kNodes; ++i) server(i).freeze();
    const Stopwatch watch;
    service_.reset();
    EXPECT_LT(watch.elapsed(), 20s);
    for (int i = 0; i < kNodes; ++i) server(i).resume();
    uv_run(&loop_, UV_RUN_NOWAIT);
    EXPECT_TRUE(kept->held());
    kept.reset();
    run();
    EXPECT_TRUE(clean("r"));
}

TEST_F(CallerLoopTest, loss_is_reported_in_the_loop) {
    open(for_short_ttls());
    std::optional<Lock> kept = acquire("r", {.ttl = 1s, .renew = Renewal(50ms, 600ms)});
    ASSERT_TRUE(kept.has_value());
    bool lost = false;
    const std::stop_callback on_loss(kept->lost(), [&] {
        EXPECT_FALSE(kept->held());
        lost = true;
    });
    run_until([&] { return lost; });
}

}  // namespace quorumlock::testing
