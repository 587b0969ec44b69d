// When `bench` ends a run because of a server's memory.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tools/cli/bench/hold.h"
#include "tools/cli/bench/memory_guard.h"

namespace quorumlock::cli {
namespace {

class BenchMemory : public ::testing::Test {
  protected:
    BenchMemory() {
        context_.print_error = [this](const std::string& text) { said_ += text; };
    }
    bool ends_at(const ServerMemory& memory) {
        (void)guard_.on_reading(memory);
        return window_.is_over(bench_now());
    }

    std::string said_;
    Context context_;
    BenchPlan plan_;
    BenchWindow& window_ = BenchWindow::make_shared(1, 1, 0);
    MemoryGuard guard_{context_, plan_, window_};
};

TEST_F(BenchMemory, a_run_may_take_nine_tenths_of_what_each_server_has_free) {
    EXPECT_FALSE(ends_at({"large", 900'000'000}));
    EXPECT_FALSE(ends_at({"small", 10'000'000}));
    EXPECT_FALSE(ends_at({"small", 1'000'000}));
    EXPECT_TRUE(ends_at({"small", 500'000}));
    EXPECT_THAT(guard_.finish().text, ::testing::HasSubstr("small is near its maxmemory"));
}

TEST_F(BenchMemory, the_next_run_does_not_take_the_rest) { EXPECT_TRUE(ends_at({"a", 50'000})); }

TEST_F(BenchMemory, the_cycles_in_flight_must_fit) {
    plan_.workers = 2000;
    EXPECT_TRUE(ends_at({"a", 300'000}));
}

TEST_F(BenchMemory, a_server_that_was_full_before_ends_no_run_unless_it_evicts) {
    EXPECT_FALSE(ends_at({"full", -10}));
    EXPECT_TRUE(ends_at({"cache", -10, /*evicts=*/true}));
    EXPECT_THAT(guard_.finish().text, ::testing::HasSubstr("would evict"));
}

TEST_F(BenchMemory, a_run_ends_when_it_has_used_most_of_the_room_of_a_cache) {
    for (const int free : {900'000'000, 100'000'000})
        EXPECT_FALSE(ends_at({"cache", free, /*evicts=*/true}));
    EXPECT_TRUE(ends_at({"cache", 50'000'000, /*evicts=*/true}));
}

TEST_F(BenchMemory, a_cache_keeps_the_room_to_double_its_hash_tables) {
    EXPECT_FALSE(ends_at({"cache", 20'000'000, /*evicts=*/true, /*tables=*/{100'000, 100'000}}));
    EXPECT_TRUE(ends_at({"cache", 20'000'000, /*evicts=*/true, {1'000'000, 1'000'000}}));
}

TEST_F(BenchMemory, a_table_needs_no_room_if_the_memory_runs_out_before_it_doubles) {
    EXPECT_FALSE(ends_at({"cache", 5'000'000, /*evicts=*/true, {300'000, 300'000}}));
    EXPECT_TRUE(ends_at({"cache", 5'000'000, /*evicts=*/true, {300'000, 260'000}}));
}

TEST_F(BenchMemory, a_table_needs_no_room_if_the_run_is_too_short_to_double_it) {
    const ServerMemory cache{"cache", 5'000'000, /*evicts=*/true, {(1 << 20) - 2000}};
    plan_.cycles = 1000;
    EXPECT_FALSE(ends_at(cache));
    plan_.cycles = 0;
    plan_.rate = 100;
    EXPECT_FALSE(ends_at(cache));
    plan_.hold = 1000;
    EXPECT_TRUE(ends_at(cache));
}

TEST_F(BenchMemory, a_run_that_cannot_grow_needs_only_the_room_for_its_cycles_in_a_cache) {
    plan_.reuse_names = true;
    EXPECT_FALSE(ends_at({"cache", 500'000, /*evicts=*/true, /*tables=*/{1 << 20}}));
    EXPECT_TRUE(ends_at({"cache", 10'000, /*evicts=*/true}));
}

TEST_F(BenchMemory, readings_are_frequent_only_if_the_run_could_soon_fill_the_server) {
    EXPECT_EQ(guard_.on_reading({"large", 900'000'000}), std::chrono::seconds(1));
    EXPECT_LT(guard_.on_reading({"small", 1'000'000}).value_or(Nanos::max()),
              std::chrono::milliseconds(20));
    plan_.rate = 100;
    EXPECT_EQ(guard_.on_reading({"small", 1'000'000}), std::chrono::seconds(1));
}

TEST_F(BenchMemory, pauses_set_the_pace_once_the_locks_are_held) {
    plan_.threads = 1;
    plan_.pause = std::chrono::milliseconds(100);
    plan_.hold = 10;
    EXPECT_NE(guard_.on_reading({"a", 1'000'000}), std::chrono::seconds(1));
    guard_.on_locks_held();
    EXPECT_EQ(guard_.on_reading({"a", 1'000'000}), std::chrono::seconds(1));
}

TEST_F(BenchMemory, a_run_that_cannot_grow_is_not_watched) {
    plan_.reuse_names = true;
    plan_.hold = 10;
    guard_.on_locks_held();
    EXPECT_EQ(guard_.on_reading({"a", 1'000'000}), std::nullopt);
    EXPECT_FALSE(ends_at({"a", 10}));
}

TEST_F(BenchMemory, a_full_server_ends_the_run_only_if_the_run_may_have_filled_it) {
    plan_.rate = 50;
    for (const int free : {900'000'000, -10, -10, 100'000}) EXPECT_FALSE(ends_at({"a", free}));
    EXPECT_TRUE(ends_at({"a", -10}));
}

TEST_F(BenchMemory, a_batch_of_held_locks_from_each_process_must_fit) {
    plan_.hold = 1000;
    plan_.processes = 4;
    EXPECT_TRUE(ends_at({"a", 400'000}));
}

TEST_F(BenchMemory, locks_that_are_already_requested_need_no_reserve) {
    plan_.hold = 256;
    plan_.processes = 8;
    window_.requested_holds = 7 * plan_.hold;
    EXPECT_FALSE(ends_at({"a", 400'000}));
    EXPECT_FALSE(window_.ended_for_memory);
    EXPECT_TRUE(ends_at({"a", 150'000}));
    EXPECT_TRUE(window_.ended_for_memory);
}

TEST(BenchHold, a_batch_that_waits_for_long_is_polled_rarely) {
    EXPECT_EQ(batch_poll_interval(Nanos{0}), std::chrono::microseconds(100));
    EXPECT_EQ(batch_poll_interval(std::chrono::milliseconds(160)), std::chrono::milliseconds(10));
    EXPECT_EQ(batch_poll_interval(std::chrono::hours(1)), std::chrono::milliseconds(50));
}

}  // namespace
}  // namespace quorumlock::cli
