#include "lib/env/os/plug_in.h"

#ifdef __GLIBC__
#include <dlfcn.h>
#include <semaphore.h>

#include <atomic>
#include <chrono>
#include <cstdlib>

#include "lib/env/caller_guard.h"
#include "lib/env/stderr_writer.h"
#include "lib/env/system.h"

namespace quorumlock::env::plug_in {

namespace {

constexpr auto kLongestUnload = std::chrono::seconds(30);  // A name look-up may take this long.

const char* file = nullptr;
bool exiting = false, unloading = false;
std::atomic<long> threads{0};
sem_t ended;
pthread_key_t end_key;

void forget_threads() noexcept {
    threads = 0;
    sem_init(&ended, 0, 0);
}

long running_threads() noexcept {
    while (sem_trywait(&ended) == 0) --threads;
    return threads;
}

/// Returns true if no more than `left` threads run within the limit.
bool await_threads_down_to(long left, Nanos limit) noexcept {
    const CancellationDeferred deferred;
    const auto end = std::chrono::steady_clock::now() + limit;
    while (running_threads() > left && std::chrono::steady_clock::now() < end)
        std::this_thread::sleep_for(std::chrono::microseconds(200));
    return threads <= left;
}

void stay_loaded() noexcept { dlopen(file, RTLD_LAZY | RTLD_NOLOAD | RTLD_NODELETE); }

[[gnu::constructor(101)]] void on_load() {
    Dl_info info{};
    void *self = nullptr, *thread_locals = nullptr;
    if (dladdr1(&ended, &info, &self, RTLD_DL_LINKMAP) == 0) return;
    // Code that is loaded with the program has its thread-local storage from the start. Code from
    // dlopen() has none yet, which identifies a plug-in.
    if (dlinfo(self, RTLD_DI_TLS_DATA, &thread_locals) != 0 || thread_locals != nullptr) return;
    // sem_post() is the key's destructor, so the C library itself reports that a thread has ended.
    // A function of ours could be unmapped between its report and its return.
    auto* const post = reinterpret_cast<void (*)(void*)>(reinterpret_cast<void (*)()>(sem_post));
    if (pthread_key_create(&end_key, post) != 0) return;
    file = info.dli_fname;
    forget_threads();
    pthread_atfork(nullptr, nullptr, forget_threads);
    exiting = std::atexit([] { stay_if_exiting(); }) != 0;
}

/// dlclose() runs this before the exit handlers and static destructors, and exit() after them.
[[gnu::destructor]] void note_unloading() { unloading = is_this() && !exiting; }

/// This runs last, when static and lingering services have been closed.
[[gnu::destructor(101)]] void await_threads() {
    if (!unloading) return;
    if (!await_threads_down_to(0, kLongestUnload)) {
        const long left = threads;
        warn_on_stderr("a plug-in is unloaded while its threads run; destroy its services first");
        await_threads_down_to(left, kStderrStall);  // The warning has a thread too.
    }
    pthread_key_delete(end_key);
}

}  // namespace

bool is_this() noexcept { return file != nullptr; }

bool stay_if_exiting() noexcept {
    if (unloading) return false;
    if (is_this() && !exiting) stay_loaded();
    return exiting = true;
}

void stay_if_stderr_stalls(bool may_wait) noexcept {
    if (!is_this() || await_stderr(may_wait ? kStderrStall : Nanos{0})) return;
    if (!unloading && !exiting) stay_loaded();
}

void count_thread() noexcept {
    ++threads;
    if (is_this()) running_threads();  // The semaphore must not overflow.
}

void report_end_of_this_thread() noexcept {
    if (is_this()) pthread_setspecific(end_key, &ended);
}

}  // namespace quorumlock::env::plug_in
#endif
