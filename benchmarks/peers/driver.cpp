// Runs quorumlock for the script `peers`, which describes the protocol at its beginning.

#include <quorumlock/lock_service.h>

#include <array>
#include <iostream>
#include <thread>

using namespace quorumlock;
using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

struct Request {
    std::string name;
    int workers = 0;
    double seconds = 0;
    int hold_ms = 0;
    bool new_names = false;
    int pause_ms = 0;
};

struct Worker {
    std::vector<std::array<long, 4>> locks;
    std::vector<std::string> errors;

    void run(LockService& service, const std::string& stem, const Request& request,
             Clock::time_point start) {
        auto now = [&] { return long((Clock::now() - start) / 1us); };
        const long end = long(request.seconds * 1e6);
        for (long wanted = 0, cycle = 0; now() < end; ++cycle) {
            const bool is_new = request.new_names && (request.pause_ms == 0 || cycle % 10 != 9);
            const std::string name = is_new ? stem + ':' + std::to_string(cycle) : stem;
            auto lock = service.acquire(name, {.ttl = 30s, .wait = 5s}).get();
            if (!lock) {
                errors.push_back(lock.error().message());
                continue;
            }
            const long held = now();
            std::this_thread::sleep_for((request.hold_ms + request.pause_ms) * 1ms);
            const long left = now();
            if (auto released = lock->release().get(); !released)
                errors.push_back(released.error().message());
            locks.push_back({wanted, held, left, now()});
            std::this_thread::sleep_for(request.pause_ms * 1ms);
            wanted = now();
        }
    }
};

int main(int count, char** arguments) {
    auto service = LockService::open(std::vector<std::string>(arguments + 3, arguments + count));
    if (!service) return std::cerr << service.error() << '\n', 1;
    std::cout << "ready" << std::endl;
    Request request;
    while (std::cin >> request.name >> request.workers >> request.seconds >> request.hold_ms >>
           request.new_names >> request.pause_ms) {
        std::vector<Worker> workers(request.workers);
        {
            std::vector<std::jthread> threads;
            const auto start = Clock::now();
            for (int i = 0; i < request.workers; ++i)
                threads.emplace_back([&, i, start] {
                    const bool own = request.hold_ms == 0;
                    workers[i].run(*service, request.name + (own ? std::to_string(i) : ""), request,
                                   start);
                });
        }
        for (int i = 0; i < request.workers; ++i) {
            for (auto [wanted, held, left, ended] : workers[i].locks)
                std::cout << "lock " << i << ' ' << wanted << ' ' << held << ' ' << left << ' '
                          << ended << '\n';
            for (auto& error : workers[i].errors)
                std::cout << "error " << error.substr(0, error.find('\n')) << '\n';
        }
        std::cout << "done" << std::endl;
    }
}
