// Semaphores, and several names at once, with memory nodes and several threads. Rules S1 and S2.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <set>
#include <thread>

#include <quorumlock/lock_service.h>

#include "tests/support/service_world.h"

namespace quorumlock {
namespace {

using namespace std::chrono_literals;
using ::testing::StartsWith;

class Several : public ::testing::Test {
  protected:
    LockService locks = LockService::open("memory:?name=a,memory:?name=b,memory:?name=c").value();
};

TEST_F(Several, as_many_hold_a_slot_as_there_are) {
    std::vector<Lock> held;
    std::set<std::string> places;
    for (int i = 0; i < 3; ++i) {
        held.push_back(locks.acquire_slot("orders", 3).get().value());
        places.emplace(held.back().resource());
    }
    EXPECT_EQ(places, (std::set<std::string>{"{orders}:0", "{orders}:1", "{orders}:2"}));
    EXPECT_EQ(locks.acquire_slot("orders", 3).get().error().code(), Errc::contended);
    EXPECT_TRUE(locks.acquire_slot("orders", 4).get()) << "more are possible at any time";
    auto waiting = locks.acquire_slot("orders", 3, {.wait = 60s});
    std::this_thread::sleep_for(10ms);
    EXPECT_FALSE(waiting.done());
    const std::string freed(held[1].resource());
    EXPECT_TRUE(held[1].release().get());
    const Lock next = waiting.get().value();
    EXPECT_EQ(next.resource(), freed);
}

TEST(SeveralNames, max_hold_counts_from_the_last_one) {
    testing::ServiceWorld world(3);
    world.open();
    auto other = world.try_acquire("b", 10s);
    auto both =
        world.locks->acquire_all({"a", "b"}, {.ttl = 1s, .wait = 60s, .renew = Renewal(100ms, 2s)});
    world.env.advance(2500ms);  // "a" alone would end within the next second
    EXPECT_FALSE(both.done());
    ASSERT_TRUE(world.after(Nanos{0}, other->release()));
    world.env.advance(500ms);
    ASSERT_TRUE(both.done());
    const auto result = both.get();
    ASSERT_TRUE(result);
    const std::vector<Lock>& held = *result;
    world.env.advance(1s);
    EXPECT_TRUE(held[0].held() && held[1].held());
    world.env.advance(2s);
    EXPECT_FALSE(held[0].held() || held[1].held()) << "the rest of the wait is not added";
}

// Rule U7
TEST(SeveralNames, a_caller_that_is_cut_off_keeps_none_while_it_waits) {
    using Mode = testing::ScriptedNode::Mode;
    testing::ServiceWorld world(3);
    world.open();
    world.nodes[0]->mode = Mode::fail;
    world.nodes[1]->keys["b"] = {std::string(32, 'f'), world.env.now() + 1h};
    auto both = world.locks->acquire_all({"a", "b"}, {.wait = 60s});
    world.env.advance(1s);
    EXPECT_FALSE(both.done());
    EXPECT_EQ(world.holding("a"), 0);
    world.nodes[0]->mode = Mode::normal;
    world.env.advance(1s);
    ASSERT_TRUE(both.done());
    EXPECT_EQ(both.get().value().size(), 2U);
}

TEST_F(Several, names_of_places_have_to_fit) {
    EXPECT_TRUE(locks.acquire_slot(std::string(4092, 'a'), 10).get());
    EXPECT_EQ(locks.acquire_slot(std::string(4092, 'a'), 11).get().error().code(),
              Errc::invalid_argument);
}

TEST_F(Several, a_cancelled_search_leaves_nothing) {
    const Lock one = locks.acquire_slot("r", 2).get().value();
    Lock two = locks.acquire_slot("r", 2).get().value();
    std::stop_source stop;
    auto waiting = locks.acquire_slot("r", 2, {.wait = 60s}, stop.get_token());
    std::this_thread::sleep_for(10ms);
    stop.request_stop();
    EXPECT_FALSE(waiting.get());
    EXPECT_TRUE(two.release().get());
    EXPECT_TRUE(locks.acquire_slot("r", 2, {.wait = 60s}).get());
}

TEST_F(Several, never_more_than_the_slots_by_many_threads) {
    constexpr int kSlots = 3;
    std::atomic<int> inside = 0, most = 0, turns = 0;
    {
        std::vector<std::jthread> threads;
        for (int i = 0; i < 8; ++i) {
            threads.emplace_back([&] {
                for (int turn = 0; turn < 25; ++turn) {
                    auto lock = locks.acquire_slot("r", kSlots, {.wait = 60s}).get();
                    ASSERT_TRUE(lock) << lock.error();
                    const int now = ++inside;
                    int before = most;
                    while (now > before && !most.compare_exchange_weak(before, now)) {
                    }
                    std::this_thread::yield();
                    --inside;
                    ++turns;
                }
            });
        }
    }
    EXPECT_EQ(turns, 200);
    EXPECT_LE(most, kSlots);
}

TEST_F(Several, all_names_or_none) {
    {
        const auto all = locks.acquire_all({"b", "a"}).get().value();
        ASSERT_EQ(all.size(), 2U);
        EXPECT_EQ(all[0].resource(), "b") << "in the order of the call";
        EXPECT_TRUE(all[0].held() && all[1].held());
    }
    const Lock b = locks.acquire("b", {.wait = 60s}).get().value();
    const auto refused = locks.acquire_all({"c", "b", "a"}).get();
    ASSERT_FALSE(refused);
    EXPECT_EQ(refused.error().code(), Errc::contended);
    EXPECT_THAT(refused.error().message(), StartsWith("b: "));
    EXPECT_TRUE(locks.acquire("a", {.wait = 60s}).get()) << "it was given back";
}

TEST_F(Several, names_in_any_order_do_not_block_each_other) {
    std::atomic<int> turns = 0;
    {
        std::vector<std::jthread> threads;
        for (int i = 0; i < 4; ++i) {
            threads.emplace_back([&, i] {
                std::vector<std::string> names{"a", "b", "c"};
                std::rotate(names.begin(), names.begin() + i % 3, names.end());
                for (int turn = 0; turn < 25; ++turn) {
                    auto all = locks.acquire_all(names, {.wait = 60s}).get();
                    ASSERT_TRUE(all) << all.error();
                    ++turns;
                }
            });
        }
    }
    EXPECT_EQ(turns, 100);
}

TEST_F(Several, a_caller_that_does_not_wait_finds_the_only_free_place) {
    std::vector<Lock> held;
    for (int i = 0; i < 8; ++i) held.push_back(locks.acquire_slot("r", 8).get().value());
    for (Lock& each : held) {
        const int slot = each.slot();
        EXPECT_TRUE(each.release().get());
        each = locks.acquire_slot("r", 8).get().value();
        EXPECT_EQ(each.slot(), slot);
    }
}

TEST_F(Several, a_refusal_says_how_many_places_there_are) {
    const Lock one = locks.acquire_slot("r", 2).get().value();
    const Lock two = locks.acquire_slot("r", 2).get().value();
    EXPECT_THAT(locks.acquire_slot("r", 2).get().error().message(),
                ::testing::HasSubstr(": all 2 slots are taken; this program has one of them"));
}

TEST(SeveralInTime, names_that_are_lost_while_another_is_awaited_are_acquired_again) {
    testing::ServiceWorld world(3);
    LockService& locks = world.open();
    Lock b = world.after(0s, locks.acquire("b", {.renew = true})).value();
    auto both = locks.acquire_all({"b", "a"}, {.ttl = 1s, .wait = 60s});
    world.env.advance(1s);
    world.scripted.forget("a");  // its next renewal notices this
    world.env.advance(1s);
    EXPECT_EQ(world.holding("a"), 0);
    EXPECT_FALSE(both.done());
    b = Lock();
    const auto result = world.after(1s, std::move(both));
    ASSERT_TRUE(result);
    const std::vector<Lock>& held = *result;
    EXPECT_TRUE(held[0].held() && held[1].held());
    EXPECT_EQ(world.holding("a"), 3);
}

TEST(SeveralInTime, names_that_ended_before_they_could_be_used_are_acquired_again_or_fail) {
    testing::ServiceWorld world(3);
    world.open();
    world.locks->acquire("busy").then([&](auto) { world.env.skip(2s); });
    auto all = world.locks->acquire_all({"a", "b"}, {.ttl = 1s, .wait = 10s});
    world.env.run();
    ASSERT_TRUE(all.done());
    world.env.skip(2s);
    EXPECT_EQ(all.get().error().code(), Errc::expired);
}

TEST(SeveralInTime, an_operation_that_is_dropped_is_cancelled) {
    testing::ServiceWorld world(3);
    LockService& locks = world.open();
    const Lock place = world.after(0s, locks.acquire_slot("s", 1, {.renew = true})).value();
    const Lock b = world.after(0s, locks.acquire("b", {.renew = true})).value();
    {
        const auto waits = locks.acquire_slot("s", 1, {.wait = 1h});
        const auto has_one = locks.acquire_all({"a", "b"}, {.wait = 1h});
        world.env.advance(10s);
        EXPECT_EQ(world.holding("a"), 3);
    }
    world.env.advance(1s);
    EXPECT_EQ(world.holding("a"), 0);
    EXPECT_EQ(world.state->stats().operations, 0U);
}

TEST(SeveralInTime, a_wait_for_a_place_ends_in_time) {
    testing::ServiceWorld world(3);
    LockService& locks = world.open();
    const Lock only = world.after(0s, locks.acquire_slot("r", 1, {.renew = true})).value();
    auto waiting = locks.acquire_slot("r", 1, {.wait = 5s});
    world.env.advance(4s);
    EXPECT_FALSE(waiting.done());
    EXPECT_EQ(world.after(1s, std::move(waiting)).error().code(), Errc::contended);
}

TEST(SeveralInTime, a_waiter_gets_whichever_place_becomes_free) {
    for (std::size_t freed = 0; freed < 3; ++freed) {
        testing::ServiceWorld world(3);
        LockService& locks = world.open();
        std::vector<Lock> held;
        for (int i = 0; i < 3; ++i) {
            held.push_back(world.after(0s, locks.acquire_slot("r", 3, {.renew = true})).value());
        }
        auto waiting = locks.acquire_slot("r", 3, {.wait = 60s});
        world.env.advance(10s);
        EXPECT_FALSE(waiting.done());
        const int slot = held[freed].slot();
        held[freed] = Lock();
        const Lock next = world.after(1s, std::move(waiting)).value();
        EXPECT_EQ(next.slot(), slot);
        EXPECT_EQ(world.state->stats().leases, 3U) << "nothing else is waited for";
    }
}

TEST_F(Several, times_beyond_their_bounds_are_refused) {
    for (const Nanos wait : {Nanos(-1), Nanos::min()}) {
        EXPECT_EQ(locks.acquire_slot("r", 2, {.wait = wait}).get().error().code(),
                  Errc::invalid_argument);
        EXPECT_EQ(locks.acquire_all({"a"}, {.wait = wait}).get().error().code(),
                  Errc::invalid_argument);
    }
}

TEST_F(Several, a_place_knows_its_number) {
    const Lock place = locks.acquire_slot("with {tag}", 1).get().value();
    EXPECT_EQ(place.slot(), 0);
    EXPECT_EQ(place.resource(), "with {tag}:0");
    std::vector<Lock> all;
    for (int i = 0; i < 12; ++i) all.push_back(locks.acquire_slot("many", 12).get().value());
    std::set<int> numbers;
    for (const Lock& each : all) numbers.insert(each.slot());
    EXPECT_EQ(numbers.size(), 12U);
    EXPECT_EQ(*numbers.rbegin(), 11);
}

TEST_F(Several, wrong_arguments_are_named) {
    EXPECT_THAT(locks.acquire_slot("r", 0).get().error().message(), StartsWith("slots is 0"));
    EXPECT_THAT(locks.acquire_all({"a", "b", "a"}).get().error().message(),
                StartsWith("the name a was given twice"));
    EXPECT_THAT(locks.acquire_all({}).get().error().message(), StartsWith("0 names"));
    LockService closed = std::move(locks);
    EXPECT_TRUE(closed.close().get());
    EXPECT_EQ(closed.acquire_slot("r", 2).get().error().code(), Errc::closed);
    EXPECT_EQ(closed.acquire_all({"a", "b"}).get().error().code(), Errc::closed);
    EXPECT_EQ(locks.acquire_slot("r", 2).get().error().code(), Errc::closed);
}

}  // namespace
}  // namespace quorumlock
