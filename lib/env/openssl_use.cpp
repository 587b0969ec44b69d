#include "lib/env/openssl_use.h"

#include <pthread.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <thread>

#include <openssl/crypto.h>
#include <openssl/ssl.h>

#include "lib/env/caller_guard.h"
#include "lib/env/os/plug_in.h"

namespace quorumlock::env {

namespace {

std::atomic<int> uses{0};
std::atomic<bool> over{false};
std::atomic<int> forks{0};
thread_local int own_uses = 0;

// A child would inherit the mutexes of OpenSSL that a use holds, and hang in its first handshake.
// So forks and uses exclude each other: each side counts itself first, and then looks for the
// other.

constexpr auto kLongestForkDelay = std::chrono::seconds(5);
constexpr auto kForkPoll = std::chrono::microseconds(100);

[[maybe_unused]] void before_fork() noexcept {
    const CancellationDeferred deferred;
    ++forks;
    const auto end = std::chrono::steady_clock::now() + kLongestForkDelay;
    while (uses != own_uses && std::chrono::steady_clock::now() < end)
        std::this_thread::sleep_for(kForkPoll);
}

[[maybe_unused]] void after_fork_in_parent() noexcept { --forks; }

[[maybe_unused]] void after_fork_in_child() noexcept {
    forks = 0;
    uses = 0;  // It does not have the threads whose uses were counted.
}

// Without fork(), this is a macro that ignores its arguments.
[[maybe_unused]] const int fork_handlers =
    pthread_atfork(before_fork, after_fork_in_parent, after_fork_in_child);

void begin_use() noexcept {
    ++uses;
    while (own_uses == 0 && forks != 0) {
        --uses;
        std::this_thread::sleep_for(kForkPoll);
        ++uses;
    }
    ++own_uses;
}

void end_use() noexcept {
    --own_uses;
    --uses;
}

/// Runs before OpenSSL frees anything.
void end_uses() {
    over = true;
    while (uses != 0) std::this_thread::yield();
}

bool is_cleaned_up() noexcept { return OPENSSL_init_crypto(0, nullptr) != 1; }

#if OPENSSL_VERSION_MAJOR >= 4
/// OpenSSL 4 frees its data in a destructor of its library, if the host called OPENSSL_cleanup().
/// This runs before that, but after the destructors of static services, which release their locks.
[[gnu::destructor(101)]] void end_uses_at_exit() { end_uses(); }

bool watch_for_cleanup() noexcept { return true; }
#else
/// OpenSSL cannot forget a handler, so a plug-in adds its own only when the process exits.
bool watch_for_cleanup() noexcept {
    const auto watch = [] {
        if (plug_in::stay_if_exiting() && !is_cleaned_up()) OPENSSL_atexit(end_uses);
    };
    return plug_in::is_this() ? std::atexit(watch) == 0 : OPENSSL_atexit(end_uses) == 1;
}
#endif

bool initialise() noexcept {
    return OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, nullptr) == 1 && watch_for_cleanup();
}

}  // namespace

OpensslUse::OpensslUse() noexcept {
    if (over) return;
    begin_use();
    static const bool initialised = initialise();
    allowed_ = initialised && !over && !(plug_in::is_this() && is_cleaned_up());
    if (!allowed_) end_use();
}

OpensslUse::~OpensslUse() {
    if (allowed_) end_use();
}

void leave_to_exit(void* what) noexcept {
    struct Left {
        void* what;
        Left* next;
    };
    static std::atomic<Left*> first{nullptr};
    auto* const left = new Left{what, first};
    while (!first.compare_exchange_weak(left->next, left)) {
    }
}

}  // namespace quorumlock::env
