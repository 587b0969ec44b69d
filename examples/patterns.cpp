// Six everyday uses of locks by name. Each thread plays one instance of a program, and all
// instances compete for the same work. The snippets of docs/guides/patterns.md.
#include <atomic>
#include <barrier>
#include <chrono>
#include <cstdio>
#include <string_view>
#include <thread>
#include <vector>

#include <quorumlock/named_locks.h>

#include "nodes.h"

using namespace std::chrono_literals;
using quorumlock::LockService;
using quorumlock::NamedLocks;

namespace {

constexpr int kInstances = 8;

/// Stands for work whose result goes into a database. It is slow, so without a lock several
/// instances would do it.
class Work {
  public:
    bool done() const { return times_ > 0; }
    void run() {
        if (++running_ > 1) overlapped_ = true;
        std::this_thread::sleep_for(30ms);
        ++times_;
        --running_;
    }
    /// Prints how often it was done. Returns true if that is as expected.
    bool check(const char* what, int expected) const {
        std::printf("%s: %d%s\n", what, times_.load(), overlapped_ ? ", two at a time" : "");
        return times_ == expected && !overlapped_;
    }

  private:
    std::atomic<int> times_{0}, running_{0};
    std::atomic<bool> overlapped_{false};
};

Work order, stock_update, payment, report, clean_up, cache_fill;
std::atomic<int> cache_readers{0}, errors{0};
thread_local bool retry_queued = false;

void queue_retry() { retry_queued = true; }

void fail(const quorumlock::Error& error) {
    std::fprintf(stderr, "%s\n", error.to_string().c_str());
    ++errors;
}

void process_order(NamedLocks& locks) {
    auto acquired = locks.try_acquire("orders:42", 30s).get();
    if (!acquired.has_value()) return fail(acquired.error());
    if (!*acquired) return;  // Another instance has the order.
    if (!order.done()) order.run();
    auto released = locks.release("orders:42").get();
    if (!released.has_value()) fail(released.error());
}

void update_stock(NamedLocks& locks) {
    const auto update = [] { stock_update.run(); };
    auto result = locks.execute("stock:7", update, 60s);
    if (!result || !result->ran()) queue_retry();
}

void pay_once(NamedLocks& locks) {
    const auto pay = [](quorumlock::Lock& lock) {
        if (!payment.done() && lock.held()) payment.run();
    };
    auto result = locks.execute("payments:4711", pay, 120s);
    if (!result) return fail(result.error());
    if (!result->ran() || !result->held()) queue_retry();
}

void write_daily_report(NamedLocks& locks) {
    const auto write = [] {
        if (!report.done()) report.run();
    };
    auto result = locks.execute("reports:2026-03-01", write, 300s);
    if (!result) return fail(result.error());  // Perhaps nobody writes it.
    if (!result->ran()) std::puts("another instance writes the report");
}

void clean_up_on_one_instance(NamedLocks& locks) {
    const auto clean = [](const std::stop_token& lost) {
        while (!clean_up.done() && !lost.stop_requested()) clean_up.run();
    };
    auto result = locks.execute("clean-up", clean, 600s);
    if (!result) return fail(result.error());
    if (!result->ran()) std::puts("another instance cleans up");
}

void read_through_cache(NamedLocks& locks) {
    const auto fill = [] {
        if (!cache_fill.done()) cache_fill.run();  // Look again: you may have waited.
    };
    if (!cache_fill.done()) {
        auto result = locks.execute("cache:prices", fill, {.expiry = 10s, .wait = 15s});
        if (!result) return fail(result.error());
        if (!result->ran()) return queue_retry();
    }
    if (cache_fill.done()) ++cache_readers;
}

void run_instance(NamedLocks locks, std::barrier<>& together) {
    for (const auto pattern : {process_order, update_stock, pay_once, write_daily_report,
                               clean_up_on_one_instance, read_through_cache}) {
        together.arrive_and_wait();
        for (int tries = 0; tries < 400 && errors == 0; ++tries) {
            retry_queued = false;
            pattern(locks);
            if (!retry_queued) break;
            std::this_thread::sleep_for(50ms);
        }
    }
}

}  // namespace

int main() {
    // Each instance has its own connections. But `memory:` exists only inside one service.
    const bool in_memory = std::string_view(node_uris()).starts_with("memory:");
    std::vector<LockService> services;
    for (int i = 0; i < (in_memory ? 1 : kInstances); ++i) {
        auto service = LockService::open(node_uris());
        if (!service) return fail(service.error()), 1;
        services.push_back(*std::move(service));
    }

    std::barrier<> together(kInstances);
    std::vector<std::thread> instances(kInstances);
    for (std::size_t i = 0; i < instances.size(); ++i) {
        instances[i] = std::thread(run_instance, NamedLocks::over(services[i % services.size()]),
                                   std::ref(together));
    }
    for (std::thread& instance : instances) instance.join();

    bool right = order.check("orders processed", 1);
    right &= stock_update.check("stock updates", kInstances);
    right &= payment.check("payments", 1);
    right &= report.check("reports", 1);
    right &= clean_up.check("clean-ups", 1);
    right &= cache_fill.check("cache fills", 1);
    std::printf("instances that got the cached value: %d\n", cache_readers.load());
    return right && cache_readers == kInstances && errors == 0 ? 0 : 1;
}
