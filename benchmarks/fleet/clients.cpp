// A fleet of services with default options. workload.py describes the protocol.

#include <quorumlock/lock_service.h>

#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>

namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

void report(int index, const char* event) {
    const std::string line = std::to_string(index) + ' ' +
                             std::to_string(Clock::now().time_since_epoch() / 1ns) + ' ' + event +
                             '\n';
    if (write(STDOUT_FILENO, line.data(), line.size()) < 0) std::_Exit(1);
}

void run_client(const std::string& nodes, int index) {
    auto service = quorumlock::LockService::open(nodes).value_or_throw();
    const std::string name = std::to_string(index);
    const auto held =
        service.acquire("held:" + name, {.wait = 30s, .renew = true}).get().value_or_throw();
    for (int number = 0;; ++number) {
        auto lock = service.acquire(name + ':' + std::to_string(number)).get();
        report(index, lock && lock->release().get() ? "done" : "failed");
        if (!held.held()) report(index, "lost");
        std::this_thread::sleep_for(1s);
    }
}

}  // namespace

int main(int count, char** arguments) {
    if (count != 4) return std::cerr << "usage: quorumlock_fleet ROUTE NODES CLIENTS\n", 2;
    const int clients = std::stoi(arguments[3]);
    for (int index = 0; index < clients; ++index) {
        std::thread(run_client, std::string(arguments[2]), index).detach();
        std::this_thread::sleep_for(10'000ms / clients);
    }
    std::cin.get();
    std::_Exit(0);  // Calls may still be open.
}
