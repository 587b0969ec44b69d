#include "lib/base/bounds.h"

#include <gtest/gtest.h>

#include <limits>

namespace quorumlock {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST(Clamped, a_time_is_what_was_said) {
    EXPECT_EQ(clamped<milliseconds>(1500), milliseconds(1500));
    EXPECT_EQ(clamped<seconds>(-7), seconds(-7));
    EXPECT_EQ(clamped<microseconds>(0), Nanos{0});
}

TEST(Clamped, no_number_is_too_large) {
    constexpr auto kLargest = std::numeric_limits<std::int64_t>::max();
    constexpr auto kLeast = std::numeric_limits<std::int64_t>::min();
    EXPECT_EQ(clamped<milliseconds>(kLargest), kLongestTime);
    EXPECT_EQ(clamped<seconds>(kLargest), kLongestTime);
    EXPECT_EQ(clamped<microseconds>(kLeast), -kLongestTime);
    // The sum of two limits and today's date must not overflow. quorumlock doctor calculates this
    // from TIME.
    constexpr Nanos kToday = seconds(1'800'000'000);
    EXPECT_LT(clamped<seconds>(kLeast) + clamped<microseconds>(kLeast) - kToday, Nanos{0});
    EXPECT_GT(clamped<seconds>(kLargest) + clamped<microseconds>(kLargest), Nanos{0});
}

}  // namespace
}  // namespace quorumlock
