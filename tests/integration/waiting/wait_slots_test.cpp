// Several services want the slots of a semaphore, on real servers and with default options.
#include <algorithm>
#include <atomic>
#include <barrier>
#include <latch>
#include <memory>
#include <thread>

#include "lib/service/line_key.h"
#include "tests/integration/waiting/wait_support.h"

namespace quorumlock::testing {

using namespace std::chrono_literals;

namespace {

class WaitSlotsTest : public WaitFixture {
  protected:
    using Slots = Result<std::vector<Lock>>;

    /// Each of `count` services calls turn(its number, service, round) at the same time as the
    /// others.
    template <class Turn>
    void together(int count, int rounds, Turn turn) {
        std::barrier start(count);
        std::vector<std::jthread> threads;
        threads.reserve(static_cast<std::size_t>(count));
        for (int who = 0; who < count; ++who) {
            threads.emplace_back([&, who] {
                LockService service = service_on(uris());
                (void)service.nodes().get();
                for (int round = 0; round < rounds; ++round) {
                    start.arrive_and_wait();
                    turn(who, service, round);
                }
                start.arrive_and_wait();
            });
        }
    }
    ::testing::AssertionResult are_waiting(LockService& service, int slots, int number) {
        if (eventually([&] { return service.inspect_slots("r", slots).get()->waiting == number; }))
            return ::testing::AssertionSuccess();
        return ::testing::AssertionFailure() << "not " << number << " wait";
    }
    long tracked() { return info(0, "stats", "tracking_total_keys:"); }
};

TEST_F(WaitSlotsTest, callers_of_one_two_and_all_slots_all_get_them) {
    together(4, 25, [](int who, LockService& service, int round) {
        const int permits = std::array{8, 2, 1, 1}.at(static_cast<std::size_t>(who));
        const std::string name = std::to_string(round);
        // Each call releases at once. A thread that held slots while it waited could deadlock.
        const auto done = std::make_shared<std::latch>(who + 1);
        for (int call = 0; call <= who; ++call) {
            service.acquire_slots(name, 8, call % 2 == 0 ? permits : 1, waiting())
                .then([done](const Slots& got) {
                    EXPECT_TRUE(is_ok(got));
                    done->count_down();
                });
        }
        done->wait();
    });
}

TEST_F(WaitSlotsTest, one_of_two_tries_for_all_slots_or_the_same_names_wins) {
    constexpr int kRounds = 40;
    std::array<std::atomic<int>, kRounds> winners{};
    together(2, kRounds, [&](int /*who*/, LockService& service, int round) {
        const std::string name = std::to_string(round);
        Slots got = round % 2 == 0
                        ? service.acquire_slots(name, 8, 8).get()
                        : service.acquire_all({name + "a", name + "b", name + "c"}).get();
        if (!got) return;
        ++winners.at(static_cast<std::size_t>(round));
        for (Lock& lock : *got) lock.detach();
    });
    for (const auto& count : winners) EXPECT_EQ(count, 1);
}

TEST_F(WaitSlotsTest, a_try_leaves_alone_what_a_large_waiter_needs) {
    LockService holders = service_on(uris()), large = service_on(uris());
    Lock one = holders.acquire_slot("r", 4).get().value();
    auto all = large.acquire_slots("r", 4, 4, waiting());
    ASSERT_TRUE(are_waiting(holders, 4, 1));
    EXPECT_TRUE(eventually([&] { return !holders.acquire_slot("r", 4).get(); }));
    one = Lock();
    EXPECT_TRUE(is_ok(all.get()));
}

TEST_F(WaitSlotsTest, a_try_sees_a_large_waiter_behind_a_newcomer_unless_it_has_more_slots) {
    std::string line;
    detail::make_slots_line_key(line, "", "{r}:");
    // Two servers have missed both waiters.
    for (int i = 2; i < kNodes; ++i) {
        (void)server(i).command({"ZADD", line, "1", "1/4-1-0", "2", "4/4-2-0"});
        (void)server(i).command({"PEXPIRE", line, "600000"});
    }
    ServiceOptions options;
    options.node_timeout = 10s;  // All of the other three must reply.
    LockService service = service_on(uris(), options);
    ASSERT_TRUE(eventually(
        [&] { return std::ranges::all_of(service.nodes().get().value(), &NodeInfo::ready); }));
    for (int turn = 0; turn < 20; ++turn) ASSERT_FALSE(service.acquire_slots("r", 4, 2).get());
    EXPECT_TRUE(is_ok(service.acquire_slots("r", 5, 2).get()));
}

TEST_F(WaitSlotsTest, a_raised_limit_is_used_while_others_wait_under_the_old_one) {
    LockService old = service_on(uris()), second = service_on(uris()), raised = service_on(uris());
    const Slots held = old.acquire_slots("r", 2, 2, {.renew = true}).get();
    const auto waits = old.acquire_slots("r", 2, 2, waiting());
    const auto follows = second.acquire_slot("r", 2, waiting());
    ASSERT_TRUE(are_waiting(raised, 2, 2));
    auto slot = raised.acquire_slot("r", 3, waiting()).get();
    ASSERT_TRUE(is_ok(slot));
    EXPECT_EQ(slot->slot(), 2);
}

TEST_F(WaitSlotsTest, a_waiter_is_notified_of_any_slot_and_leaves_no_subscription) {
    LockService holders = service_on(uris()), waiters = service_on(uris(), by_notification());
    ASSERT_TRUE(is_ok(holders.nodes().get()));
    std::vector<Lock> held = holders.acquire_slots("r", 20, 20, {.ttl = 10min}).get().value();
    ASSERT_TRUE(eventually([&] { return count(0, "{r}:*") == 20; }));
    auto waiter = waiters.acquire_slot("r", 20, waiting()).as_future();
    ASSERT_TRUE(eventually([&] { return tracked() >= 20; }));
    ASSERT_TRUE(is_ok(held[7].release().get()));
    expect_granted(waiter);
    // A server that lags refuses the waiter, and Redis 7.0 tracks that counter until it changes.
    const std::string counter = "quorumlock:fence:" + std::string(held[7].resource());
    held.clear();
    EXPECT_TRUE(eventually([&] {
        (void)server(0).command({"INCR", counter});
        return tracked() == 0;
    })) << tracked();
}

TEST_F(WaitSlotsTest, waiters_that_give_up_leave_no_subscription) {
    LockService holders = service_on(uris()), waiters = service_on(uris());
    for (const int kind : {0, 1, 2}) {
        Lock lock = holders.acquire("{r}:0").get().value();
        const AcquireOptions options{.wait = 1s, .shared = kind == 1};
        EXPECT_FALSE(kind == 2 ? waiters.acquire_slots("r", 5, 5, options).get().has_value()
                               : waiters.acquire("{r}:0", options).get().has_value());
        ASSERT_TRUE(is_ok(lock.release().get()));
        // Redis 7.0 remembers a refused writer's counter until the next grant or its expiry. A
        // slot is refused too, if the survey has overtaken the holder's key on one server.
        if (kind != 1) (void)holders.acquire("{r}:0").get()->release().get();
        EXPECT_TRUE(eventually([&] { return tracked() == 0; })) << kind << ": " << tracked();
    }
}

TEST_F(WaitSlotsTest, a_set_may_be_larger_than_the_backlog) {
    ServiceOptions options;
    options.max_backlog = 32;
    LockService service = service_on(uris(), options);
    EXPECT_EQ(service.acquire_slots("r", 1000, 300, waiting()).get().value().size(), 300U);
}

}  // namespace
}  // namespace quorumlock::testing
