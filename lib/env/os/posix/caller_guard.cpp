#include "lib/env/caller_guard.h"

#include <pthread.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>

#include "lib/env/os/posix/stack.h"
#include "lib/env/os/sentry.h"

namespace quorumlock::env {

namespace {

constexpr std::uintptr_t kStackForATurn = 256 * 1024;
constexpr std::array kFaults{SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGTRAP, SIGSYS, SIGABRT};

std::atomic<bool> handlers_are_trusted{false};
std::atomic<long> own_threads{0};
[[maybe_unused]] const int own_threads_handler =
    pthread_atfork(nullptr, nullptr, []() noexcept { own_threads = 0; });

bool handles_a_blocked_signal() noexcept {
    for (int number = 1; number < NSIG; ++number) {
        if (std::ranges::find(kFaults, number) != kFaults.end()) continue;
        struct sigaction action {};
        if (sigaction(number, nullptr, &action) != 0) continue;
        if (action.sa_handler != SIG_DFL && action.sa_handler != SIG_IGN) return true;
    }
    return false;
}

}  // namespace

SignalsBlocked::SignalsBlocked() noexcept {
    sigset_t blocked;
    sigfillset(&blocked);
    for (const int fault : kFaults) {
        sigdelset(&blocked, fault);
    }
    pthread_sigmask(SIG_SETMASK, &blocked, &before_);
}

SignalsBlocked::~SignalsBlocked() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

OwnThreadMark::OwnThreadMark() noexcept { ++own_threads; }

OwnThreadMark::~OwnThreadMark() { --own_threads; }

CallerGuard::CallerGuard() noexcept {
    if (!handlers_are_trusted || !os::on_main_thread()) signals_.emplace();
}

CallerGuard::~CallerGuard() = default;

CancellationDeferred::CancellationDeferred() noexcept {
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &before_);
}

CancellationDeferred::~CancellationDeferred() { pthread_setcancelstate(before_, &before_); }

bool CallerGuard::has_room() noexcept {
    thread_local const auto stack = os::thread_stack();
    const auto here = reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0));
    return here >= stack.low + kStackForATurn && here < stack.high;
}

/// The kernel delivers a signal for the process to the main thread, unless that thread blocks it.
/// So only a guard on the main thread changes where a handler runs, and only if the program has a
/// handler and another thread.
bool CallerGuard::diverts_signals() noexcept {
    if (handlers_are_trusted || !os::on_main_thread()) return false;
    return os::count_threads() != own_threads + 1 && handles_a_blocked_signal();
}

void CallerGuard::trust_handlers() noexcept { handlers_are_trusted = true; }

}  // namespace quorumlock::env
