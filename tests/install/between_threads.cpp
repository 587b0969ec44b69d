// A correct program that passes results, locks and data between threads in each way that the
// library offers. Its argument names one way; without one, it lists them. "race" has a real race.
#include <atomic>
#include <cstdlib>
#include <future>
#include <iostream>
#include <map>
#include <mutex>
#include <shared_mutex>
#include <thread>

#include <quorumlock/c.h>
#include <quorumlock/election.h>
#include <quorumlock/handover.h>
#include <quorumlock/lock_service.h>
#include <quorumlock/mutex.h>
#include <quorumlock/named_locks.h>
#include <quorumlock/task.h>
#include <quorumlock/telemetry/prometheus.h>

namespace {

using namespace quorumlock;
using namespace std::chrono_literals;

constexpr AcquireOptions kWait{.wait = 1min};
const std::string kLong(100, 'n');  // The sanitizer watches the heap.

void expect(bool good) {
    if (!good) std::abort();
}

template <class F>
void in_threads(F f) {
    const std::jthread one(f), two(f), three(f);
}

Task<Lock> awaited(LockService& locks) {
    auto lock = co_await locks.acquire(kLong, kWait);
    co_return std::move(lock).value();
}

void results(LockService& locks) {
    const Lock held = sync_wait(awaited(locks));
    in_threads([&] {
        expect(!locks.acquire(kLong).get().error().message().empty());
        expect(!locks.acquire(kLong).as_future().get().error().message().empty());
        auto polled = locks.inspect(kLong);
        while (!polled.done()) std::this_thread::yield();
        expect(!polled.get().value().nodes.empty() && held.resource() == kLong);
        expect(locks.nodes().get().value().front().kind == "redis");
        (void)locks.acquire(kLong, kWait);
    });
}

void guarded_data(LockService& locks) {
    std::string data;
    in_threads([&] {
        const auto add = [&](Lock&) { data += kLong; };
        locks.with_lock("data", kWait, add).value();
        LockService::open().value().with_lock("data", kWait, add).value();
        add(locks.acquire_all({"data", "more"}, kWait).get().value().front());
    });
    in_threads([&] {
        const Lock slot = locks.acquire_slot("slots", 1, kWait).get().value();
        data += kLong;
    });
}

void mutexes(LockService& locks) {
    Mutex mutex(locks, "mutex");
    std::string data;
    in_threads([&] {
        {
            const std::lock_guard writer(mutex);
            data += kLong;
        }
        const std::shared_lock reader(mutex);
        expect(!data.empty());
    });
}

void loss(LockService& locks) {
    Lock lock = locks.acquire("loss", kWait).get().value();
    const std::stop_token lost = lock.lost();
    (void)lock.extend(30s).get().has_value();
    locks.release("loss", lock.token()).get().value();
    auto extended = lock.extend(30s);
    std::string data = kLong;
    {
        std::atomic<bool> called = false;
        const std::stop_callback callback(lost, [&] {
            data += kLong;
            called.store(true, std::memory_order_relaxed);
        });
        while (!called.load(std::memory_order_relaxed)) std::this_thread::yield();
    }
    expect(data.size() == 200 && !extended.get());
}

void cancellation(LockService& locks) {
    const Lock held = locks.acquire("taken", kWait).get().value();
    const std::jthread waiter([&](const std::stop_token& stop) {
        auto all = locks.acquire_all({"taken", "free"}, kWait, stop);
        expect(locks.acquire("taken", kWait, stop).get().error().code() == Errc::cancelled);
        expect(all.get().error().code() == Errc::cancelled);
    });
    std::this_thread::sleep_for(20ms);
}

void recipes(LockService& locks) {
    NamedLocks named = NamedLocks::over(locks);
    in_threads([&] {
        auto done = named.execute_async("named", [text = kLong] { return text; }).get().value();
        expect(!done.ran() || *done == kLong);
        expect(locks.once("job", 1s, [](Lock&) { return true; }).has_value());
        Lock lock = locks.acquire("handed", kWait).get().value();
        adopt(locks, hand_over(lock).value()).get().value().release().get().value();
    });
}

void elections(LockService& locks) {
    std::string data;
    in_threads([&] {
        std::promise<void> elected;
        const Election election(locks, "leader", {.on_elected = [&](std::uint64_t) {
                                    data += kLong;
                                    elected.set_value();
                                }});
        elected.get_future().get();
    });
}

void outliving(LockService&) {
    ServiceOptions options;
    const auto metrics = std::make_shared<PrometheusMetrics>();
    options.observer = metrics;
    std::jthread other;
    LockService locks = LockService::open(std::getenv("QUORUMLOCK_NODES"), options).value();
    other = std::jthread([metrics, lock = locks.acquire("late", kWait).get().value()] {
        while (lock.held()) expect(!metrics->text().empty());
    });
}

void c_tickets(LockService&) {
    ql_service* const service = ql_open(std::getenv("QUORUMLOCK_NODES"), nullptr, nullptr);
    in_threads([&] {
        ql_ticket* const ticket = ql_acquire(service, "c", nullptr);
        while (ql_wait(ticket, 0) == 0) std::this_thread::yield();
        if (ql_result(ticket) == QL_OK) ql_lock_free(ql_take_lock(ticket));
        ql_ticket_free(ticket);
    });
    ql_service_free(service);
}

void race(LockService& locks) {
    static volatile int unguarded = 0;
    const Lock lock = locks.acquire("race", kWait).get().value();
    in_threads([&] { unguarded = lock.held(); });
    expect(unguarded == 1);
}

}  // namespace

int main(int argc, char** argv) {
    const std::map<std::string, void (*)(LockService&)> ways{
        {"results", results},           {"guarded_data", guarded_data},
        {"mutexes", mutexes},           {"loss", loss},
        {"cancellation", cancellation}, {"recipes", recipes},
        {"elections", elections},       {"outliving", outliving},
        {"c_tickets", c_tickets},       {"race", race}};
    if (argc < 2) {
        for (const auto& way : ways) std::cout << way.first << '\n';
        return 0;
    }
    LockService locks = LockService::open().value();
    for (int i = 0; i < 10; ++i) ways.at(argv[1])(locks);
}
