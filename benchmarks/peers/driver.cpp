// Runs quorumlock or a plain client for the script `peers`, which describes the protocol at its
// beginning.

#include <quorumlock/c.h>
#include <quorumlock/lock_service.h>

#include <csignal>
#include <deque>
#include <future>
#include <iostream>
#include <optional>
#include <thread>

#include "plain_client.h"
#include "workers.h"

using namespace quorumlock;
using namespace std::chrono_literals;

/// Calls work() under the lock. Returns false if it was not granted.
bool lock(Worker& worker, LockService& service, const std::string& name, auto work,
          bool awaits_release) {
    auto held = service.acquire(name, {.wait = 5s, .renew = true}).get();
    if (!held) return worker.errors.push_back(held.error().message()), false;
    work();
    if (!awaits_release) return true;
    if (auto released = held->release().get(); !released)
        worker.errors.push_back(released.error().message());
    return true;
}

bool lock(Worker& worker, PlainClient& client, const std::string& name, auto work) {
    for (const auto end = Clock::now() + 5s; !client.acquire(name);) {
        if (Clock::now() > end) return worker.errors.emplace_back("not granted"), false;
        std::this_thread::sleep_for(100ms);
    }
    work();
    if (!client.release(name)) worker.errors.emplace_back("not released");
    return true;
}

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
    serve([&](const Request& request, std::vector<Worker>& workers) {
        const bool awaits_release = !request.variant.ends_with("dropped");
        while (!service && std::ssize(plain) < request.workers) plain.emplace_back(uris);
        run_workers(request, [&, start = Clock::now()](int i) {
            workers[i].run(i, request, start, [&](const std::string& name, auto work) {
                return service ? lock(workers[i], *service, name, work, awaits_release)
                               : lock(workers[i], plain[i], name, work);
            });
        });
    });
}
