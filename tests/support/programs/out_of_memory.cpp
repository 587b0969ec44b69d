// Memory runs out on the service's own thread: at its first allocation, at its second, and so on.
// The program lives on, every call returns, and another service can be opened. Exit code 0: so it
// was.
#include <pthread.h>

#include <atomic>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <new>
#include <string>
#include <vector>

#include <quorumlock/lock_service.h>

namespace {

std::atomic<int> until_failure{0};  ///< 0: none fails.

bool on_the_loop() noexcept {
    thread_local const bool there = [] {
        char name[16] = "";
        pthread_getname_np(pthread_self(), name, sizeof name);
        return std::strcmp(name, "ql-loop") == 0;
    }();
    return there;
}

}  // namespace

[[gnu::noinline]] void* operator new(std::size_t size) {
    if (until_failure != 0 && on_the_loop() && --until_failure == 0) throw std::bad_alloc();
    if (void* const memory = std::malloc(size)) return memory;
    throw std::bad_alloc();
}
[[gnu::noinline]] void operator delete(void* memory) noexcept { std::free(memory); }
[[gnu::noinline]] void operator delete(void* memory, std::size_t) noexcept { std::free(memory); }

namespace {

using namespace quorumlock;
using namespace std::chrono_literals;

/// Returns how it ended.
std::string work(LockService& locks, const std::string& name) {
    auto held = locks.acquire(name, {.ttl = 10s, .renew = Renewal(1ms)}).get();
    if (!held) return held.error().to_string();
    auto waiting = locks.acquire(name, {.ttl = 10s, .wait = 10s});
    if (auto extended = held->extend(10s).get(); !extended) return extended.error().to_string();
    if (auto released = held->release().get(); !released) return released.error().to_string();
    const auto next = waiting.get();
    return next ? "ok" : next.error().to_string();
}

}  // namespace

int main(int count, char** words) {
    std::vector<std::string> nodes(words + 1, words + count);
    const char* const port = std::getenv("QUORUMLOCK_DATA");  // support/redis_servers.py
    if (port != nullptr) nodes = {std::string("redis://127.0.0.1:") + port};
    if (nodes.empty()) nodes = {"memory:?name=a", "memory:?name=b", "memory:?name=c"};
    int closed = 0;
    for (int failing = 1; failing <= 260; ++failing) {
        LockService locks = LockService::open(nodes).value();
        until_failure = failing;
        std::string end;
        // Longer than what any string keeps in place, so that each round allocates.
        for (int i = 0; i < 5 && (end.empty() || end == "ok"); ++i) {
            end = work(locks, std::string(100, 'n') + std::to_string(100 * failing + i));
        }
        const bool failed = until_failure.exchange(0) == 0;
        if (failed && end.find("memory ran out") != std::string::npos) ++closed;
        if (!failed && end != "ok") {
            std::printf("nothing failed, and yet: %s\n", end.c_str());
            return 1;
        }
    }
    std::printf("%d services closed themselves\n", closed);
    return closed > 0 ? 0 : 1;
}
