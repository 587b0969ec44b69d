// The pieces of code that the pages about C++ show, each in a function.
#include <chrono>
#include <cstdint>
#include <future>
#include <iostream>
#include <memory>

#include <uv.h>

#include <quorumlock/election.h>
#include <quorumlock/lock_service.h>
#include <quorumlock/named_locks.h>
#include <quorumlock/task.h>
#include <quorumlock/telemetry/prometheus.h>

using namespace quorumlock;
using namespace std::chrono_literals;

namespace {

int shipped_orders = 0;
void ship_order() { ++shipped_orders; }
int count_orders() { return shipped_orders; }

struct Scheduler {
    void start(std::uint64_t term) { std::cout << "term " << term << '\n'; }
    void stop() {}
} scheduler;

void acquire(LockService& locks) {
    auto lock = locks.try_acquire("orders:42", {.ttl = 30s}).get();
    if (lock) {
        ship_order();
    } else if (lock.error().code() == Errc::contended) {
        std::cout << "somebody else ships it\n";
    } else {
        std::cerr << lock.error() << '\n';  // too few servers replied: one line for each
    }
}

void run_a_function(LockService& locks) {
    auto total = locks.with_lock("orders", {}, [](Lock&) { return count_orders(); });
    if (!total) std::cerr << total.error() << '\n';
}

void do_not_block(LockService& locks) {
    locks.acquire("mail").then([](Result<Lock> lock) {
        if (lock) std::cout << "sending the mail\n";
    });

    std::future<Result<Lock>> later = locks.acquire("report").as_future();
    if (const auto lock = later.get()) std::cout << "writing the report\n";
}

Task<bool> ship(LockService& locks) {
    auto lock = co_await locks.acquire("orders:42", {.wait = 5s});
    if (lock) ship_order();
    co_return lock.has_value();
}

int run(uv_loop_t& loop) {
    auto locks = LockService::open("memory:", {.loop = &loop});
    if (!locks) return 1;
    locks->acquire("orders:42").then([&](Result<Lock> lock) {
        if (lock) {
            ship_order();
            lock->release();
        }
        locks->close();  // an open service keeps the loop running
    });
    return uv_run(&loop, UV_RUN_DEFAULT);
}

void by_name(LockService& locks) {
    NamedLocks orders = NamedLocks::over(locks);
    auto shipped = orders.execute("orders:42", [] { ship_order(); });
    if (!shipped) {
        std::cerr << shipped.error() << '\n';
    } else if (!shipped->ran()) {
        std::cout << "somebody else ships it\n";
    }
}

void lead(LockService& locks) {
    const auto start = [](std::uint64_t term) { scheduler.start(term); };
    const auto stop = [] { scheduler.stop(); };
    Election election(locks, "scheduler", {.on_elected = start, .on_lost = stop});
}

void watch() {
    auto metrics = std::make_shared<PrometheusMetrics>();
    auto watched = LockService::open("memory:", {.observer = metrics});
    std::cout << metrics->text();
}

}  // namespace

int main() {
    auto locks = LockService::open("memory:");
    if (!locks) return 1;
    acquire(*locks);
    run_a_function(*locks);
    do_not_block(*locks);
    const bool awaited = sync_wait(ship(*locks));
    by_name(*locks);
    lead(*locks);
    watch();
    uv_loop_t loop;
    uv_loop_init(&loop);
    const int ended = run(loop);
    const bool closed = uv_loop_close(&loop) == 0;
    return awaited && ended == 0 && closed && shipped_orders == 4 ? 0 : 1;
}
