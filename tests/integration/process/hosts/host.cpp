// host STOP WAY: holds a lock in this way until SIGTERM. For test_shutdown.py, which fills in the
// recipes.
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <mutex>
#include <optional>
#include <string_view>
#include <thread>
#include <utility>

#include <quorumlock/election.h>
#include <quorumlock/mutex.h>

#ifdef QUORUMLOCK_STANDALONE_ASIO
#include <asio.hpp>

#include <quorumlock/asio.h>
#endif

namespace {

using namespace quorumlock;
using namespace std::chrono_literals;

std::string_view how, way;
const AcquireOptions kPatient{.wait = 1min, .renew = true};

/// Returns false when the work is done.
bool step() {
    static int left = 40;
    const std::chrono::duration<double> now = std::chrono::system_clock::now().time_since_epoch();
    std::printf("%.6f\n", now.count());
    if (how == "exits" || ::access("signalled", F_OK) != 0 || --left > 0) return true;
    std::puts("done");
    return false;
}

void work() {
    while (step()) std::this_thread::sleep_for(20ms);
}

void write_next_order(LockService& locks) {
    if (way == "block") {
        locks.with_lock("r", kPatient, [](Lock&) { work(); }).value();
    } else if (way == "handle") {
        if (const auto lock = locks.acquire("r", kPatient).get()) work();
    } else if (way == "mutex") {
        Mutex mutex(locks, "r");
        const std::scoped_lock guard(mutex);
        work();
    } else if (way == "job") {
        (void)locks.once("r", 1min, [](Lock&) { work(); }, {.again = true}).value();
    } else {
        static const Election election(locks, "r", {.on_term = [](auto, const auto&) { work(); }});
        std::this_thread::sleep_for(20ms);
    }
}

/// Takes its second lock after the signal.
void process_order(LockService& locks) {
    std::puts("charged");
    while (::access("signalled", F_OK) != 0) std::this_thread::sleep_for(20ms);
    locks.with_lock("stock", kPatient, [](Lock&) { std::puts("shipped"); }).value();
}

void run_recipe(LockService& locks) {
    [[maybe_unused]] const auto process_next_order = [&](auto&) { process_order(locks); };
    // RECIPE
}

void run_recipe_with_mutex(LockService& locks) {
    [[maybe_unused]] const auto process_next_order = [&](auto&) { process_order(locks); };
    // MUTEX
}

#ifdef QUORUMLOCK_STANDALONE_ASIO
asio::awaitable<void> work_in_asio(const Lock& /*lock*/) {
    asio::steady_timer timer(co_await asio::this_coro::executor);
    while (step()) {
        timer.expires_after(20ms);
        co_await timer.async_wait(asio::use_awaitable);
    }
}

asio::awaitable<void> hold_in_asio(AsioLocks locks) {
    if (way == "block") co_return (co_await locks.with_lock("r", kPatient, work_in_asio)).value();
    const auto lock = co_await locks.async_acquire("r", kPatient, asio::use_awaitable);
    co_await work_in_asio(lock.value());
}

int run_asio(LockService& service) {
    asio::io_context io;
    const AsioLocks locks(io.get_executor(), service);
    if (way == "orders") {
        [[maybe_unused]] const auto process_next_order = [&](Lock&) -> asio::awaitable<void> {
            std::puts("charged");
            asio::steady_timer timer(io);
            while (::access("signalled", F_OK) != 0) {
                timer.expires_after(20ms);
                co_await timer.async_wait(asio::use_awaitable);
            }
            const auto stock = co_await locks.async_acquire("stock", kPatient, asio::use_awaitable);
            if (stock) std::puts("shipped");
        };
        // ASIO
        return 0;
    }
    asio::co_spawn(io, hold_in_asio(locks), asio::detached);
    asio::signal_set signals(io, SIGTERM);
    signals.async_wait([&](auto, int) { locks.async_get(service.shutdown(), [](auto) {}); });
    io.run();
    return 0;
}
#endif

/// A static destructor that takes its time, after that of the service.
const struct Flush {
    ~Flush() { std::this_thread::sleep_for(how == "exits" ? 700ms : 0ms); }
} flush;
std::optional<LockService> service;
std::atomic<bool> terminated = false;

}  // namespace

int main(int /*argc*/, char** argv) {
    how = argv[1];
    way = argv[2];
    (void)std::setvbuf(stdout, nullptr, _IOLBF, 0);
    LockService& locks = service.emplace(LockService::open().value());
    std::puts("ready");
#ifdef QUORUMLOCK_STANDALONE_ASIO
    if (how == "asio") return run_asio(locks);
#endif
    if (how == "recipe") {
        way == "mutex" ? run_recipe_with_mutex(locks) : run_recipe(locks);
        std::_Exit(0);  // Nothing is left for the destructors.
    }
    (void)std::signal(SIGTERM, [](int) { terminated = true; });
    std::thread worker([&] { write_next_order(locks); });
    while (!terminated) std::this_thread::sleep_for(5ms);
    if (how == "shutdown") std::_Exit(locks.shutdown().get() ? 0 : 1);
    if (how == "exits") {
        worker.detach();
        return 0;
    }
    service.reset();
    worker.join();
}
