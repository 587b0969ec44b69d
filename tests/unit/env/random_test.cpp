#include "lib/env/random.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <set>

#include <gtest/gtest.h>

namespace quorumlock::env {
namespace {

using Portion = std::array<std::uint8_t, 16>;

TEST(FastRandom, same_seed_same_numbers_and_different_seed_different_ones) {
    FastRandom one({1, 2, 3, 4});
    FastRandom same({1, 2, 3, 4});
    FastRandom other({1, 2, 3, 5});
    bool differs = false;
    for (int i = 0; i < 100; ++i) {
        const std::uint64_t drawn = one.next();
        EXPECT_EQ(drawn, same.next());
        differs |= drawn != other.next();
    }
    EXPECT_TRUE(differs);
}

TEST(FastRandom, gives_the_published_numbers_of_xoshiro256starstar) {
    FastRandom random({1, 2, 3, 4});
    EXPECT_EQ(random.next(), 11520U);
    EXPECT_EQ(random.next(), 0U);
    EXPECT_EQ(random.next(), 1509978240U);
    EXPECT_EQ(random.next(), 1215971899390074240U);
}

TEST(FastRandom, an_all_zero_seed_is_not_a_dead_end) {
    FastRandom random({0, 0, 0, 0});
    std::set<std::uint64_t> seen;
    for (int i = 0; i < 100; ++i) seen.insert(random.next());
    EXPECT_GT(seen.size(), 90U);
}

TEST(Random, never_gives_the_same_bytes_twice) {
    std::set<Portion> seen;
    for (int i = 0; i < 1000; ++i) {
        Portion portion{};
        ASSERT_TRUE(fill_random(portion));
        EXPECT_TRUE(seen.insert(portion).second);
    }
}

/// Is interrupted first, and then returns three bytes at a time.
ssize_t stutter(void* to, std::size_t size) {
    static bool interrupted = false;
    interrupted = !interrupted;
    if (interrupted) {
        errno = EINTR;
        return -1;
    }
    const std::size_t some = std::min<std::size_t>(size, 3);
    std::memset(to, 7, some);
    return static_cast<ssize_t>(some);
}

TEST(Random, goes_on_after_an_interruption_and_after_a_part) {
    Portion portion{};
    ASSERT_TRUE(fill_random(portion, stutter));
    EXPECT_EQ(std::count(portion.begin(), portion.end(), 7), 16);
}

TEST(Random, fails_where_the_kernel_gives_nothing) {
    Portion portion{};
    EXPECT_FALSE(fill_random(portion, [](void*, std::size_t) -> ssize_t {
        errno = ENOSYS;
        return -1;
    }));
    EXPECT_FALSE(fill_random(portion, [](void*, std::size_t) -> ssize_t { return 0; }));
}

}  // namespace
}  // namespace quorumlock::env
