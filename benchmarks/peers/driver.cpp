// Runs quorumlock or a plain client for the script `peers`, which describes the protocol at its
// beginning.

#include <quorumlock/c.h>
#include <quorumlock/lock_service.h>

#include <array>
#include <csignal>
#include <deque>
#include <future>
#include <iostream>
#include <optional>
#include <random>
#include <sstream>
#include <thread>

#include "plain_client.h"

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
    std::string variant;
};

struct Worker {
    std::vector<std::array<long, 4>> locks;
    std::vector<std::string> errors;
    bool awaits_release = true;

    /// Calls work() under the lock. Returns false if it was not granted.
    bool lock(LockService& service, const std::string& name, auto work) {
        auto held = service.acquire(name, {.wait = 5s, .renew = true}).get();
        if (!held) return errors.push_back(held.error().message()), false;
        work();
        if (!awaits_release) return true;
        if (auto released = held->release().get(); !released)
            errors.push_back(released.error().message());
        return true;
    }

    bool lock(PlainClient& client, const std::string& name, auto work) {
        for (const auto end = Clock::now() + 5s; !client.acquire(name);) {
            if (Clock::now() > end) return errors.emplace_back("not granted"), false;
            std::this_thread::sleep_for(100ms);
        }
        work();
        if (!client.release(name)) errors.emplace_back("not released");
        return true;
    }

    void run(auto& library, const std::string& stem, const Request& request,
             Clock::time_point start) {
        auto now = [&] { return long((Clock::now() - start) / 1us); };
        const long end = long(request.seconds * 1e6);
        const bool is_random = request.variant == "random";
        awaits_release = !request.variant.ends_with("dropped");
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
            if (!lock(library, name, work)) continue;
            locks.push_back({wanted, held, left, now()});
            std::this_thread::sleep_for(pause());
            wanted = now();
        }
    }
};

/// Calls work() with each worker's number, on the threads that the request asks for.
void run_workers(const Request& request, auto work) {
    std::vector<std::jthread> threads;
    if (!request.variant.starts_with("main")) {
        for (int i = 0; i < request.workers; ++i) threads.emplace_back(work, i);
        return;
    }
    std::promise<void> done;
    const bool is_alone = request.variant == "main" || request.variant == "main-dropped";
    if (!is_alone) threads.emplace_back([end = done.get_future()] { end.wait(); });
    if (request.variant == "main-handler") std::signal(SIGUSR1, [](int) {});
    if (request.variant == "main-trusted") ql_trust_signal_handlers();
    work(0);
    std::signal(SIGUSR1, SIG_DFL);
    done.set_value();
}

int main(int count, char** arguments) {
    const std::vector<std::string> uris(arguments + 3, arguments + count);
    std::optional<LockService> service;
    std::deque<PlainClient> plain;
    if (arguments[1] == std::string("quorumlock")) {
        auto opened = LockService::open(uris);
        if (!opened) return std::cerr << opened.error() << '\n', 1;
        service.emplace(*std::move(opened));
    }
    std::cout << "ready" << std::endl;
    for (std::string line; std::getline(std::cin, line);) {
        Request request;
        std::istringstream(line) >> request.name >> request.workers >> request.seconds >>
            request.hold_ms >> request.new_names >> request.pause_ms >> request.variant;
        std::vector<Worker> workers(request.workers);
        while (!service && std::ssize(plain) < request.workers) plain.emplace_back(uris);
        run_workers(request, [&, start = Clock::now()](int i) {
            const bool own = request.hold_ms == 0;
            const std::string stem = request.name + (own ? std::to_string(i) : "");
            if (service) return workers[i].run(*service, stem, request, start);
            workers[i].run(plain[i], stem, request, start);
        });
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
