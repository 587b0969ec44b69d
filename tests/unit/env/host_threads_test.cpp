// A service leaves no trace in the threads that open it and borrow its loop.
#include <gtest/gtest.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <utility>

#include <quorumlock/lock_service.h>

#include "tests/support/first_start.h"
#include "tests/support/redis_server.h"

namespace quorumlock::testing {
namespace {

#ifndef QUORUMLOCK_PORTABLE  // Only Linux's own calls keep libuv from making an io_uring.
TEST(HostThreads, closing_a_service_interrupts_no_system_call) {
    RedisServer server;
    record_first_start({server.uri()});
    std::array<int, 2> ends{};
    ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
    // The kernel never restarts a recv() that has a time limit.
    const timeval limit{.tv_sec = 0, .tv_usec = 500'000};
    ASSERT_EQ(setsockopt(ends[0], SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit), 0);
    {
        auto service = LockService::open({server.uri()});
        ASSERT_TRUE(service);
        for (int i = 0; i < 20; ++i) {
            auto lock = service->acquire("r", {.wait = std::chrono::seconds(40)}).get();
            ASSERT_TRUE(lock);
            (void)lock->release().get();
            // The caller may then be the thread that connects again.
            if (i == 10) server.command({"CLIENT", "KILL", "TYPE", "normal"});
        }
    }
    char byte = 0;
    EXPECT_EQ(recv(ends[0], &byte, 1, 0) < 0 ? errno : 0, EAGAIN);
    for (const int end : ends) close(end);
}
#endif

TEST(HostThreads, opening_a_service_does_not_restrict_the_caller) {
    const auto restrictions = [] {
        return std::pair(prctl(PR_GET_NO_NEW_PRIVS, 0L, 0L, 0L, 0L), prctl(PR_GET_SECCOMP));
    };
    const auto before = restrictions();
    const auto service = LockService::open({"memory:"});
    ASSERT_TRUE(service);
    EXPECT_EQ(restrictions(), before);
}

}  // namespace
}  // namespace quorumlock::testing
