// Is compiled twice: for Boost.Asio and for standalone Asio.
#include <quorumlock/asio.h>

#include <optional>
#include <stdexcept>
#include <thread>

#include <gtest/gtest.h>

#if defined(QUORUMLOCK_STANDALONE_ASIO) && QUORUMLOCK_ASIO_CANCELS
#include <asio/experimental/awaitable_operators.hpp>
#endif

namespace quorumlock {
namespace {

namespace net = QUORUMLOCK_ASIO;
using namespace std::chrono_literals;

class Asio : public ::testing::Test {
  protected:
    Lock take(std::string_view name) { return service.acquire(name, {.wait = 20s}).get().value(); }
    /// Everything that the service was asked before is done after this.
    void settle() { (void)service.nodes().get(); }

    LockService service = LockService::open("memory:", {.node_timeout = 20s}).value();
    std::optional<net::io_context> io{std::in_place};
    std::optional<AsioLocks> locks{std::in_place, io->get_executor(), service};
};

TEST_F(Asio, a_callback_runs_in_run_which_waits_for_it) {
    Lock other = take("r");
    std::thread::id thread;
    locks->async_acquire("r", {.wait = 20s}, [&](Result<Lock> lock) {
        EXPECT_TRUE(lock && lock->held());
        thread = std::this_thread::get_id();
    });
    EXPECT_EQ(io->poll(), 0U);
    net::post(*io, [&] { other = Lock(); });
    io->run();
    EXPECT_EQ(thread, std::this_thread::get_id());
}

TEST_F(Asio, an_error_that_is_known_at_once_comes_later_on_the_handlers_executor) {
    const auto strand = net::make_strand(*io);
    std::optional<Errc> code;
    locks->async_acquire("", {}, net::bind_executor(strand, [&](Result<Lock> lock) {
                             EXPECT_TRUE(strand.running_in_this_thread());
                             code = lock.error().code();
                         }));
    settle();
    EXPECT_FALSE(code);
    io->run();
    EXPECT_EQ(code, Errc::invalid_argument);
}

TEST_F(Asio, a_future_gets_several_locks_and_a_slot) {
    std::vector<std::string> names{"a", "b"};
    auto both = locks->async_acquire_all(names, {}, net::use_future);
    auto slot = locks->async_acquire_slot("s", 1, {}, net::use_future);
    auto permits = locks->async_acquire_slots("p", 3, 2, {}, net::use_future);
    io->run();
    EXPECT_EQ(both.get().value().size(), 2U);
    EXPECT_EQ(slot.get().value().slot(), 0);
    EXPECT_EQ(permits.get().value().size(), 2U);
}

TEST_F(Asio, a_lock_that_expired_in_the_queue_is_an_error) {
    std::optional<Errc> code;
    locks->async_acquire("r", {.ttl = 1s, .renew = false},
                         [&](Result<Lock> lock) { code = lock.error().code(); });
    settle();
    const Lock next = take("r");
    io->run();
    EXPECT_EQ(code, Errc::expired);
}

TEST_F(Asio, destroying_the_context_cancels_a_waiter) {
    const Lock other = take("r");
    const auto captured = std::make_shared<int>();
    locks->async_acquire("r", {.wait = 1h}, [captured](Result<Lock>) { ADD_FAILURE(); });
    locks->async_lost(other, [captured](Result<void>) { ADD_FAILURE(); });
    locks.reset();
    io.reset();
    EXPECT_EQ(captured.use_count(), 1);
    while (service.stats().operations > 0) settle();
}

// With libstdc++, Asio before 1.19 finds the coroutines of gcc only.
#if defined(ASIO_HAS_CO_AWAIT) || defined(BOOST_ASIO_HAS_CO_AWAIT)
net::awaitable<void> count_under_lock(AsioLocks locks, int& counter) {
    const auto thread = std::this_thread::get_id();
    Result<Lock> lock = co_await locks.async_acquire("r", {.wait = 20s}, net::use_awaitable);
    const int before = counter;
    const auto extended = co_await locks.async_get(lock->extend(40s), net::use_awaitable);
    counter = before + 1;
    const auto released = co_await locks.async_get(lock->release(), net::use_awaitable);
    EXPECT_TRUE(extended && released);
    EXPECT_EQ(thread, std::this_thread::get_id());
}

TEST_F(Asio, coroutines_take_turns_on_one_thread) {
    int counter = 0;
    for (int i = 0; i < 20; ++i)
        net::co_spawn(*io, count_under_lock(*locks, counter), net::detached);
    io->run();
    EXPECT_EQ(counter, 20);
}

/// Returns the work's value, or the name of the error.
net::awaitable<std::string> run_with_lock(AsioLocks locks, Nanos ttl, Nanos time, bool throws) {
    const auto work = [&](const Lock& lock) -> net::awaitable<std::string> {
        net::steady_timer timer(locks.get_executor(), time);
        co_await timer.async_wait(net::use_awaitable);
        if (throws) throw std::domain_error("the database is down");
        co_return std::string(lock.resource());
    };
    const auto result =
        co_await locks.with_lock("r", {.ttl = ttl, .wait = 20s, .renew = false}, work);
    if (result) co_return *result;
    co_return errc_name(result.error().code());
}

TEST_F(Asio, with_lock_releases_after_a_value_an_exception_and_a_loss) {
    const auto run = [&](Nanos ttl, Nanos time, bool throws) {
        auto outcome =
            net::co_spawn(*io, run_with_lock(*locks, ttl, time, throws), net::use_future);
        io->restart();
        io->run();
        EXPECT_EQ(service.inspect("r").get()->holder, "");
        return outcome.get();
    };
    EXPECT_EQ(run(60s, 1ms, false), "r");
    EXPECT_THROW(run(60s, 1ms, true), std::domain_error);
    EXPECT_EQ(run(1ms, 1ms, true), "invalid_argument");
    EXPECT_EQ(run(500ms, QUORUMLOCK_ASIO_CANCELS ? 3600s : 1s, false), "lost");
}

net::awaitable<int> count_orders(Lock&) { co_return 7; }

TEST_F(Asio, co_spawn_takes_a_coroutine_that_returns_a_result) {
    auto count = net::co_spawn(*io, locks->with_lock("r", {}, &count_orders), net::use_future);
    io->run();
    EXPECT_EQ(count.get().value(), 7);
}
#endif

#if QUORUMLOCK_ASIO_CANCELS
TEST_F(Asio, a_cancelled_waiter_does_not_take_the_lock_later) {
    Lock other = take("r");
    net::cancellation_signal signal;
    std::optional<Errc> code;
    locks->async_acquire("r", {.wait = 1h},
                         net::bind_cancellation_slot(signal.slot(), [&](Result<Lock> lock) {
                             code = lock.error().code();
                         }));
    signal.emit(net::cancellation_type::total);
    io->run();
    EXPECT_EQ(code, Errc::cancelled);
    while (service.stats().operations > 0) settle();
    ASSERT_TRUE(other.release().get());
    EXPECT_EQ(service.inspect("r").get()->holder, "");
}
#else
TEST_F(Asio, a_cancelled_waiter_does_not_take_the_lock_later) {
    GTEST_SKIP() << "this test needs Asio 1.19 or Boost 1.77";
}
#endif

#if defined(QUORUMLOCK_STANDALONE_ASIO) && QUORUMLOCK_ASIO_CANCELS && defined(ASIO_HAS_CO_AWAIT)
/// `ended` is 0 if the work ended first, and 1 if the lock did.
net::awaitable<void> work_until_lost(AsioLocks locks, Nanos ttl, Nanos work, std::size_t& ended) {
    using namespace net::experimental::awaitable_operators;
    const Lock lock =
        locks.service().acquire("r", {.ttl = ttl, .wait = 20s, .renew = false}).get().value();
    net::steady_timer timer(locks.get_executor(), work);
    const auto first = co_await (timer.async_wait(net::use_awaitable) ||
                                 locks.async_lost(lock, net::use_awaitable));
    ended = first.index();
}

TEST_F(Asio, the_loss_of_the_lock_and_the_work_cancel_each_other) {
    std::size_t short_work = 2, long_work = 2;
    net::co_spawn(*io, work_until_lost(*locks, 60s, 1ms, short_work), net::detached);
    io->run();
    io->restart();
    net::co_spawn(*io, work_until_lost(*locks, 500ms, 1h, long_work), net::detached);
    io->run();
    EXPECT_EQ(short_work, 0U);
    EXPECT_EQ(long_work, 1U);
}

/// A request that times out while its work commits.
struct LateRequest {
    net::awaitable<std::string> work() {
        co_await net::this_coro::reset_cancellation_state(net::disable_cancellation());
        co_await net::post(locks.get_executor(), net::use_awaitable);
        timeout.emit(net::cancellation_type::terminal);
        if (is_declined) throw std::domain_error("declined");
        co_return "paid";
    }
    net::awaitable<void> serve() {
        const auto commit = [this](Lock&) { return work(); };
        try {
            const auto result = co_await locks.with_lock("r", {.wait = 20s}, commit);
            reply = result.value_or_throw();
        } catch (const std::exception& error) {
            reply = error.what();
        }
        co_await net::post(locks.get_executor(), net::use_awaitable);
        ADD_FAILURE() << "the request is no longer cancelled";
    }
    std::string run(net::io_context& io) {
        net::co_spawn(io, serve(), net::bind_cancellation_slot(timeout.slot(), net::detached));
        io.restart();
        io.run();
        return reply;
    }

    AsioLocks locks;
    bool is_declined = false;
    net::cancellation_signal timeout{};
    std::string reply{};
};

TEST_F(Asio, with_lock_returns_the_value_or_exception_of_work_that_was_cancelled) {
    EXPECT_EQ(LateRequest{*locks}.run(*io), "paid");
    EXPECT_EQ((LateRequest{.locks = *locks, .is_declined = true}.run(*io)), "declined");
    EXPECT_EQ(service.inspect("r").get()->holder, "");
}
#endif

}  // namespace
}  // namespace quorumlock
