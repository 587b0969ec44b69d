// Await an acquire, an extension and a release in a coroutine.
#include <chrono>
#include <cstdio>
#include <stop_token>

#include <quorumlock/lock_service.h>
#include <quorumlock/task.h>

using namespace std::chrono_literals;
using quorumlock::Task;

namespace {

/// Task is for programs that have no coroutine type. An Operation can be awaited in any coroutine.
Task<bool> update(quorumlock::LockService& locks, std::stop_token stop) {
    auto lock = co_await locks.acquire("accounts:7", {.ttl = 30s, .wait = 5s}, stop);
    // Under sync_wait(), this continues on the waiting thread, so it may block.
    if (!lock) {
        std::printf("not acquired: %s\n", lock.error().message().c_str());
        co_return false;
    }
    auto extended = co_await lock->extend(60s);
    if (extended) std::printf("held until a minute from now\n");

    auto released = co_await lock->release();
    co_return extended&& released;
}

}  // namespace

int main() {
    auto locks = quorumlock::LockService::open("memory:");
    if (!locks) return 1;
    std::stop_source stop;  // request_stop() cancels the acquire
    return quorumlock::sync_wait(update(*locks, stop.get_token())) ? 0 : 1;
}
