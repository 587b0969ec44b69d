// What the C++ drivers share. The script `peers` describes their protocol at its beginning.
#pragma once

#include <array>
#include <chrono>
#include <iostream>
#include <random>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

using Clock = std::chrono::steady_clock;

struct Request {
    std::string name;
    int workers = 0;
    double seconds = 0;
    int hold_ms = 0;
    bool new_names = false;
    int pause_ms = 0;
    std::string variant;
};

struct Worker {
    std::vector<std::array<long, 4>> locks;
    std::vector<std::string> errors;

    /// lock(name, work) calls work() under the lock, and returns false if it was not granted.
    void run(int number, const Request& request, Clock::time_point start, auto lock) {
        using namespace std::chrono_literals;
        auto now = [&] { return long((Clock::now() - start) / 1us); };
        const long end = long(request.seconds * 1e6);
        const bool is_random = request.variant == "random";
        const bool own = request.hold_ms == 0;
        const std::string stem = request.name + (own ? std::to_string(number) : "");
        std::minstd_rand random(std::hash<std::string>()(stem));
        std::uniform_int_distribution random_us(0, 2000 * request.pause_ms);
        const auto pause = [&] {
            return (is_random ? random_us(random) : 1000 * request.pause_ms) * 1us;
        };
        if (is_random) std::this_thread::sleep_for(pause());  // Otherwise all would begin at once.
        for (long wanted = is_random ? now() : 0, cycle = 0; now() < end; ++cycle) {
            const bool is_new = request.new_names && (request.pause_ms == 0 || cycle % 10 != 9);
            const std::string name = is_new ? stem + ':' + std::to_string(cycle) : stem;
            long held = 0, left = 0;
            const auto work = [&] {
                held = now();
                std::this_thread::sleep_for(request.hold_ms * 1ms + pause());
                left = now();
            };
            if (!lock(name, work)) continue;
            locks.push_back({wanted, held, left, now()});
            std::this_thread::sleep_for(pause());
            wanted = now();
        }
    }
};

/// Calls run(request, workers) for each request, and prints what the workers have recorded.
void serve(auto run) {
    std::cout << "ready" << std::endl;
    for (std::string line; std::getline(std::cin, line);) {
        Request request;
        std::istringstream(line) >> request.name >> request.workers >> request.seconds >>
            request.hold_ms >> request.new_names >> request.pause_ms >> request.variant;
        std::vector<Worker> workers(request.workers);
        run(request, workers);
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
