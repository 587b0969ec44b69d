#include "lib/env/system.h"

#include <pthread.h>
#include <signal.h>

#include <system_error>

#include <gtest/gtest.h>
#include <quorumlock/lock_service.h>

namespace quorumlock::env {
namespace {

sigset_t blocked() {
    sigset_t set;
    pthread_sigmask(SIG_SETMASK, nullptr, &set);
    return set;
}

TEST(OwnThread, leaves_the_hosts_signals_to_the_host_and_its_own_faults_to_the_crash_handler) {
    sigset_t inside;
    start_thread("ql-test", [&] { inside = blocked(); }).join();
    for (const int signal : {SIGTERM, SIGINT, SIGUSR1, SIGCHLD, SIGALRM, SIGPROF}) {
        EXPECT_EQ(sigismember(&inside, signal), 1) << signal;
    }
    for (const int signal : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT}) {
        EXPECT_EQ(sigismember(&inside, signal), 0) << signal;
    }
}

/// As long as this object exists, the process cannot create threads.
class NoThreadIsLeft {
  public:
    NoThreadIsLeft() {
        EXPECT_EQ(pthread_getattr_default_np(&normal_), 0);
        pthread_attr_t huge;
        pthread_attr_init(&huge);
        // More than the address space.
        EXPECT_EQ(pthread_attr_setstacksize(&huge, std::size_t{1} << 47), 0);
        EXPECT_EQ(pthread_setattr_default_np(&huge), 0);
    }
    ~NoThreadIsLeft() { pthread_setattr_default_np(&normal_); }

  private:
    pthread_attr_t normal_{};
};

TEST(OwnThread, is_missed_with_an_error_by_open_and_by_look_ups) {
    LockService service = LockService::open("redis://localhost:1").value();
    const NoThreadIsLeft now;
    const auto none = LockService::open("memory:");
    ASSERT_FALSE(none);
    EXPECT_NE(none.error().message().find("no more threads"), std::string::npos);
    EXPECT_FALSE(service.try_acquire("r").get());
}

TEST(OwnThread, restores_the_callers_signals_where_no_thread_is_left) {
    {
        const NoThreadIsLeft now;
        EXPECT_THROW(start_thread("ql-test", [] {}), std::system_error);
    }
    const sigset_t after = blocked();
    EXPECT_EQ(sigismember(&after, SIGTERM), 0);
}

}  // namespace
}  // namespace quorumlock::env
