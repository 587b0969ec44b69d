// host WAY: works under a lock until SIGTERM. For test_shutdown.py.
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdio>
#include <iostream>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include <quorumlock/mutex.h>

namespace {

using namespace quorumlock;
using namespace std::chrono_literals;

void write_order(std::uint64_t /*fence*/) {
    for (int i = 0; i < 100; ++i) {
        const std::chrono::duration<double> now =
            std::chrono::system_clock::now().time_since_epoch();
        std::printf("%.6f\n", now.count());
        (void)std::fflush(stdout);
        std::this_thread::sleep_for(20ms);
    }
}

/// A static destructor that takes its time, after that of the service.
const struct Flush {
    ~Flush() { std::this_thread::sleep_for(700ms); }
} flush;
std::optional<LockService> service;
std::atomic<bool> terminated = false;

}  // namespace

int main(int /*argc*/, char** argv) {
    const std::string way = argv[1];
    [[maybe_unused]] LockService& locks = service.emplace(LockService::open().value());
    if (way == "recipe") {
        // The test puts the recipe of the manual here.
        return 0;
    }
    (void)std::signal(SIGTERM, [](int) { terminated = true; });
    std::thread worker([exits = way == "exits"] {
        Mutex orders(*service, "orders");
        const std::scoped_lock guard(orders);
        for (;;) {
            write_order(orders.fence());
            if (!exits) return;
        }
    });
    while (!terminated) std::this_thread::sleep_for(5ms);
    if (way == "exits") {
        worker.detach();
        return 0;
    }
    service.reset();
    worker.join();
}
