// Tries free locks with default options. workload.py describes the protocol.

#include <quorumlock/lock_service.h>

#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

namespace {

using namespace std::chrono_literals;
using quorumlock::LockService;
using quorumlock::Result;
using Clock = std::chrono::steady_clock;

void call(LockService& service, std::size_t index, std::size_t number) {
    const auto report = [index, number](const std::string& event) {
        const std::string line = std::to_string(index) + ' ' + std::to_string(number) + ' ' +
                                 std::to_string(Clock::now().time_since_epoch() / 1ns) + ' ' +
                                 event.substr(0, event.find('\n')) + '\n';
        if (write(STDOUT_FILENO, line.data(), line.size()) < 0) std::_Exit(1);
    };
    report("called");
    const std::string name = std::to_string(getpid()) + ':' + std::to_string(number);
    service.acquire(name).then([report](Result<quorumlock::Lock> lock) {
        if (!lock) return report("error " + lock.error().message());
        lock->release().then([report](const Result<void>& released) {
            report(released ? "done" : "error " + released.error().message());
        });
    });
}

void call_forever(std::vector<LockService>& clients) {
    Clock::time_point next = Clock::now();
    for (std::size_t number = 0;; ++number) {
        const std::size_t index = number % clients.size();
        call(clients[index], index, number);
        std::this_thread::sleep_until(next += 200'000us / std::ssize(clients));
    }
}

}  // namespace

int main(int count, char** arguments) {
    if (count < 3) return std::cerr << "usage: quorumlock_caller (ROUTE NODES)...\n", 2;
    std::vector<LockService> clients;
    for (int i = 2; i < count; i += 2) {
        auto service = LockService::open(arguments[i]);
        if (!service) return std::cerr << service.error() << '\n', 1;
        clients.push_back(std::move(*service));
    }
    std::thread(call_forever, std::ref(clients)).detach();
    std::cin.get();
    std::_Exit(0);  // Calls may still be open.
}
