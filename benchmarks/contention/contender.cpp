// A process whose workers contend for one lock or semaphore. fleet.py describes the protocol.

#include <quorumlock/lock_service.h>

#include <unistd.h>

#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <mutex>
#include <string>
#include <thread>

namespace {

using namespace quorumlock;
using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

constexpr AcquireOptions kOptions{.wait = 1h, .renew = true};

void report(int worker, const std::string& event) {
    static const std::string process = std::to_string(getpid()) + '.';
    const std::string line = process + std::to_string(worker) + ' ' +
                             std::to_string(Clock::now().time_since_epoch() / 1ns) + ' ' +
                             event.substr(0, event.find('\n')) + '\n';
    if (write(STDOUT_FILENO, line.data(), line.size()) < 0) std::_Exit(1);
}

/// Returns whether the worker goes on.
bool report_failure(int worker, const Error& error) {
    if (error.code() == Errc::closed) return false;
    report(worker, "error " + error.message());
    return true;
}

struct Work {
    LockService& service;
    int slots;
    std::chrono::milliseconds hold, rest;
};

void lock_in_a_loop(const Work& work, int worker) {
    for (;;) {
        report(worker, "called");
        auto lock = work.slots > 0
                        ? work.service.acquire_slot("contended", work.slots, kOptions).get()
                        : work.service.acquire("contended", kOptions).get();
        if (!lock) {
            if (report_failure(worker, lock.error())) continue;
            return;
        }
        report(worker, "granted");
        std::this_thread::sleep_for(work.hold);
        report(worker, "left");
        if (auto released = lock->release().get(); !released)
            report_failure(worker, released.error());
        std::this_thread::sleep_for(work.rest);
    }
}

/// Workers of a semaphore that never rest. They share one thread, so that stacks don't count as
/// memory.
class Tasks {
  public:
    explicit Tasks(const Work& work) : work_(work) {}

    void call(int worker) {
        report(worker, "called");
        work_.service.acquire_slot("contended", work_.slots, kOptions)
            .then([this, worker](Result<Lock> slot) {
                if (!slot) {
                    if (report_failure(worker, slot.error())) call(worker);
                    return;
                }
                report(worker, "granted");
                const std::lock_guard guard(mutex_);
                held_.push_back({worker, Clock::now() + work_.hold, std::move(*slot)});
                granted_.notify_one();
            });
    }

    void release_in_a_loop() {
        for (;;) {
            Held next = oldest();
            std::this_thread::sleep_until(next.until);
            report(next.worker, "left");
            next.slot.release().then([this, worker = next.worker](Result<void> released) {
                if (released || report_failure(worker, released.error())) call(worker);
            });
        }
    }

  private:
    struct Held {
        int worker;
        Clock::time_point until;
        Lock slot;
    };

    Held oldest() {
        std::unique_lock guard(mutex_);
        granted_.wait(guard, [this] { return !held_.empty(); });
        Held first = std::move(held_.front());
        held_.pop_front();
        return first;
    }

    Work work_;
    std::mutex mutex_;
    std::condition_variable granted_;
    std::deque<Held> held_;
};

}  // namespace

int main(int count, char** arguments) {
    if (count != 6) {
        std::cerr << "usage: quorumlock_contender NODES WORKERS HOLD_MS REST_MS SLOTS\n";
        return 2;
    }
    auto service = LockService::open(arguments[1]);
    if (!service) return std::cerr << service.error() << '\n', 1;
    const int workers = std::atoi(arguments[2]);
    const Work work{*service, std::atoi(arguments[5]), std::atoi(arguments[3]) * 1ms,
                    std::atoi(arguments[4]) * 1ms};
    (void)service->nodes().get();
    report(0, "ready");
    if (std::cin.get() != '\n') return 0;

    Tasks tasks(work);
    const bool has_tasks = work.slots > 0 && work.rest == 0ms;
    if (has_tasks) std::thread([&] { tasks.release_in_a_loop(); }).detach();
    for (int worker = 0; worker < workers; ++worker) {
        if (has_tasks)
            tasks.call(worker);
        else
            std::thread(lock_in_a_loop, work, worker).detach();
    }
    std::cin.get();
    (void)service->close().get();
    std::_Exit(0);  // Workers may still sleep.
}
