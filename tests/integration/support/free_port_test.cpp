// Tests that run at the same time never get each other's ports.
#include "tests/support/free_port.h"

#include <sys/wait.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <set>

#include <gtest/gtest.h>

namespace quorumlock::testing {
namespace {

/// Asks in a child that has forgotten its parent's claims, as another test program would.
bool another_process_can_claim(std::uint16_t port) {
    const pid_t child = ::fork();
    if (child == 0) {
        for (std::size_t i = 0; i < kClaimedPorts; ++i) free_port();
        ::_exit(claim_port(port) ? 0 : 1);
    }
    int status = 0;
    return ::waitpid(child, &status, 0) == child && status == 0;
}

TEST(FreePort, stays_claimed_while_nobody_listens) {
    const std::uint16_t port = free_port();
    EXPECT_FALSE(claim_port(port));
    EXPECT_FALSE(another_process_can_claim(port));
}

TEST(FreePort, an_old_claim_ends) {
    // Below the range of free_port(), so that no other test takes it in between.
    const auto port = static_cast<std::uint16_t>(1 + ::getpid() % 9'999);
    ASSERT_TRUE(claim_port(port));
    for (std::size_t i = 0; i < kClaimedPorts; ++i) free_port();
    EXPECT_TRUE(another_process_can_claim(port));
}

TEST(FreePort, does_not_return_soon_after_its_claim_has_ended) {
    std::set<std::uint16_t> ports;
    for (std::size_t i = 0; i < 3 * kClaimedPorts; ++i) ports.insert(free_port());
    EXPECT_EQ(ports.size(), 3 * kClaimedPorts);
}

}  // namespace
}  // namespace quorumlock::testing
