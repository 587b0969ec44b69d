// A plug-in that contains the library. Each function returns true if it did its work.
#include <quorumlock/c.h>
#include <quorumlock/lock_service.h>
#include <quorumlock/mutex.h>
#include <quorumlock/observer.h>

#include <future>
#include <memory>
#include <mutex>
#include <thread>

using namespace std::chrono_literals;
using quorumlock::Lock;
using quorumlock::LockService;
using quorumlock::Result;

namespace {

/// Its service is destroyed while the work still runs.
struct Worker {
    bool start() {
        thread = std::jthread([this](const std::stop_token& stop) {
            const auto work = [&](Lock&) {
                began.set_value();
                while (!stop.stop_requested()) std::this_thread::sleep_for(1ms);
            };
            (void)locks.with_lock("plugged", {.wait = 20s}, work);
        });
        return began.get_future().wait_for(30s) == std::future_status::ready;
    }

    std::promise<void> began;
    std::jthread thread;
    LockService locks = LockService::open().value();
};

}  // namespace

extern "C" {

bool use_a_lock() {
    LockService locks = LockService::open().value();
    const Result<Lock> lock = locks.acquire("plugged", {.wait = 20s}).get();
    return lock.has_value();
}

bool use_a_static_lock() {
    static LockService locks = LockService::open().value();
    static const Result<Lock> lock = locks.acquire("plugged", {.wait = 20s, .renew = true}).get();
    return lock.has_value();
}

bool use_a_worker() { return Worker().start(); }

bool use_a_static_worker() {
    static Worker worker;
    return worker.start();
}

bool use_a_mutex() {
    LockService locks = LockService::open().value();
    quorumlock::Mutex mutex(locks, "plugged");
    const std::scoped_lock guard(mutex);
    return mutex.held();
}

bool use_callbacks() {
    quorumlock::ServiceOptions options;
    options.on_warning = [](auto) {};
    options.observer = std::make_shared<quorumlock::Observer>();
    LockService locks = LockService::open("memory:", options).value();
    static const LockService until_unloaded = LockService::open("memory:", options).value();
    return locks.with_lock("plugged", {.wait = 20s}, [](Lock&) {}).has_value();
}

bool use_the_c_interface() {
    ql_service* const service = ql_open("memory:", nullptr, nullptr);
    const bool opened = service != nullptr;
    ql_service_free(service);
    return opened;
}

bool use_a_warning() {
    LockService locks = LockService::open("memory:").value();
    const Result<Lock> unread = locks.acquire("plugged", {.ttl = -1s}).get();
    return true;
}

bool use_a_static_warning() {
    static LockService locks = LockService::open("memory:").value();
    static const bool has_warned = [] {
        { const Result<Lock> unread = locks.acquire("plugged", {.ttl = -1s}).get(); }
        std::this_thread::sleep_for(3s);
        return true;
    }();
    return has_warned;
}

bool use_a_slow_resolver() {
    LockService locks = LockService::open("redis://slow.test", {.connect_timeout = 10ms}).value();
    const Result<Lock> lock = locks.acquire("plugged", {.wait = 10ms}).get();
    return !lock.has_value();
}

bool use_a_service_forever() {
    static auto* const locks = new LockService(LockService::open().value());
    return locks->with_lock("plugged", {.wait = 20s}, [](Lock&) {}).has_value();
}
}
