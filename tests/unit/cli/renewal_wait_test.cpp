// When `run` gives up on a renewal. The tests `service_outage` show that one comes before that.
#include "tools/cli/run/renewal_wait.h"

#include <gtest/gtest.h>

#include <chrono>

namespace quorumlock::cli {
namespace {

using namespace std::chrono_literals;

TEST(RenewalWait, lasts_until_the_command_needs_the_rest_of_the_lease) {
    RenewalWait wait(5s);
    Instant now{};
    const Instant end = now + 30s;
    for (int looks = 0; !wait.is_over(now, end); now = wait.next_look(end)) {
        ASSERT_LT(++looks, 5);
    }
    EXPECT_EQ(end - now, 5s);
}

TEST(RenewalWait, a_lease_that_is_short_after_a_pause_may_still_be_renewed) {
    RenewalWait wait(4s);
    const Instant end = Instant{} + 30s;
    EXPECT_FALSE(wait.is_over(end - 3s, end));
    EXPECT_EQ(end - wait.next_look(end), 2s);
    EXPECT_TRUE(RenewalWait(wait).is_over(end - 2s, end));
    EXPECT_FALSE(wait.is_over(end - 2s, end + 27s));
    EXPECT_GT(wait.next_look(end + 27s), end);
}

TEST(RenewalWait, the_command_keeps_half_of_what_a_pause_has_left) {
    RenewalWait wait(4s);
    const Instant end = Instant{} + 30s;
    EXPECT_FALSE(wait.is_over(end - 200ms, end));
    EXPECT_TRUE(wait.is_over(end - 100ms, end));
}

}  // namespace
}  // namespace quorumlock::cli
