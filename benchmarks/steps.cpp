// quorumlock_steps NODES: performs each line of its input, and prints how many seconds that took.
// The lines are `acquire NAME`, `release`, and `drop`, which releases without waiting.

#include <quorumlock/lock_service.h>

#include <chrono>
#include <iostream>
#include <string>

int main(int count, char** arguments) {
    using namespace std::chrono_literals;
    using Clock = std::chrono::steady_clock;
    if (count != 2) return std::cerr << "usage: quorumlock_steps NODES\n", 2;
    auto service = quorumlock::LockService::open(arguments[1], {.on_warning = [](const auto&) {}});
    if (!service) return std::cerr << service.error() << '\n', 1;
    quorumlock::Lock held;
    for (std::string line; std::getline(std::cin, line);) {
        const Clock::time_point start = Clock::now();
        if (line == "drop") {
            held.release();
        } else if (line == "release") {
            const auto released = held.release().get();
            if (!released) return std::cerr << released.error() << '\n', 1;
        } else {
            auto lock = service->acquire(line.substr(line.find(' ') + 1), {.wait = 1min}).get();
            if (!lock) return std::cerr << lock.error() << '\n', 1;
            held = std::move(*lock);
        }
        const std::chrono::duration<double> took = Clock::now() - start;
        std::cout << took.count() << '\n' << std::flush;
    }
}
