#include "lib/env/openssl_use.h"

#include <pthread.h>

#include <atomic>
#include <thread>

#include <openssl/crypto.h>
#include <openssl/ssl.h>

namespace quorumlock::env {

namespace {

std::atomic<int> uses{0};
std::atomic<bool> over{false};

/// Runs before OpenSSL frees anything.
void end_uses() {
    over = true;
    while (uses != 0) std::this_thread::yield();
}

#if OPENSSL_VERSION_MAJOR >= 4
/// OpenSSL 4 frees its data in a destructor of its library, if the host called OPENSSL_cleanup().
/// This runs before that, but after the destructors of static services, which release their locks.
[[gnu::destructor(101)]] void end_uses_at_exit() { end_uses(); }

bool watch_for_cleanup() noexcept { return true; }
#else
bool watch_for_cleanup() noexcept { return OPENSSL_atexit(end_uses) == 1; }
#endif

bool initialise() noexcept {
    // A forked child does not have the threads whose uses were counted.
    pthread_atfork(nullptr, nullptr, [] { uses = 0; });
    return OPENSSL_init_ssl(OPENSSL_INIT_NO_ATEXIT, nullptr) == 1 && watch_for_cleanup();
}

}  // namespace

OpensslUse::OpensslUse() noexcept {
    static const bool initialised = initialise();
    if (!initialised || over) return;
    ++uses;
    allowed_ = !over;
    if (!allowed_) --uses;
}

OpensslUse::~OpensslUse() {
    if (allowed_) --uses;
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
