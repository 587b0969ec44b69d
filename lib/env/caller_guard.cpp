#include "lib/env/caller_guard.h"

#include <pthread.h>

#include <cstdint>
#include <initializer_list>

#include "lib/env/os/stack.h"

namespace quorumlock::env {

namespace {

constexpr std::uintptr_t kStackForATurn = 256 * 1024;

}  // namespace

SignalsBlocked::SignalsBlocked() noexcept {
    sigset_t blocked;
    sigfillset(&blocked);
    for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT}) {
        sigdelset(&blocked, fault);
    }
    pthread_sigmask(SIG_SETMASK, &blocked, &before_);
}

SignalsBlocked::~SignalsBlocked() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

CallerGuard::CallerGuard() noexcept {
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state_);
}

CallerGuard::~CallerGuard() { pthread_setcancelstate(cancel_state_, &cancel_state_); }

bool CallerGuard::has_room() noexcept {
    thread_local const auto stack = os::thread_stack();
    const auto here = reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0));
    return here >= stack.low + kStackForATurn && here < stack.high;
}

}  // namespace quorumlock::env
