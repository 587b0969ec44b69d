#include "tools/cli/bench/renew.h"

#include <algorithm>
#include <atomic>

#include "tools/cli/bench/hold.h"
#include "tools/cli/bench/memory_guard.h"
#include "tools/cli/bench/progress.h"

namespace quorumlock::cli {

namespace {

unsigned long long number(std::uint64_t value) { return value; }

double seconds_since(std::int64_t start) { return static_cast<double>(bench_now() - start) / 1e9; }

void hold(const HeldLocks& locks, const BenchPlan& plan, const BenchWindow& window,
          RenewReport& report) {
    const std::int64_t start = bench_now();
    const double cpu = process_cpu_us();
    const auto length = static_cast<std::int64_t>(plan.seconds * 1e9);
    // By then the lock that was acquired last has been renewed too.
    window.wait_until(start + std::min<std::int64_t>(length, plan.acquire.ttl.count() / 3));
    report.rss_held_kib = resident_kib();
    window.wait_until(start + length);
    report.cpu_us = process_cpu_us() - cpu;
    report.seconds = seconds_since(start);
    report.rss_end_kib = resident_kib();
    report.lost = locks.lost();
}

}  // namespace

RenewReport run_renewed(LockService& service, const BenchPlan& plan, BenchWindow& window,
                        BenchErrors& errors, MemoryGuard& memory) {
    RenewReport report;
    report.rss_open_kib = resident_kib();
    std::atomic<std::uint64_t> taken{0};
    const Progress progress(taken, "locks held");
    HeldLocks locks(service, plan, window, &taken);
    const std::int64_t start = bench_now();
    auto answer = locks.take();
    report.acquire_seconds = seconds_since(start);
    report.locks = locks.count();
    // Renewals take no more memory on the servers.
    const bool nearly_full = !memory.finish().text.empty();
    if (answer) {
        hold(locks, plan, window, report);
    } else {
        if (!nearly_full || answer.error().code() != Errc::cancelled) errors.add(answer.error());
        report.rss_held_kib = report.rss_end_kib = resident_kib();
    }
    locks.give_back(errors);
    report.errors = errors.count() + (nearly_full ? 1 : 0);
    return report;
}

void RenewReport::print_json(std::FILE* out) const {
    std::fprintf(out,
                 "{\"mode\":\"renewed\",\"locks\":%llu,\"lost\":%llu,\"errors\":%llu,\"clean\":%s,"
                 "\"acquire_seconds\":%.3f,\"seconds\":%.3f,\"bytes_per_lock\":%.0f,"
                 "\"cpu_percent\":%.2f,\"rss_open_kib\":%ld,\"rss_held_kib\":%ld,"
                 "\"rss_end_kib\":%ld}\n",
                 number(locks), number(lost), number(errors), errors == 0 ? "true" : "false",
                 acquire_seconds, seconds, bytes_per_lock(), cpu_percent(), rss_open_kib,
                 rss_held_kib, rss_end_kib);
}

void RenewReport::print_text(std::FILE* out) const {
    std::fprintf(out,
                 "renewed: %llu locks, acquired in %.2f s and held for %.2f s: %llu lost\n"
                 "memory of one lock:   %.0f bytes; of this process %ld KiB, at the end %ld\n"
                 "cpu of this process:  %.2f %% of one core; errors %llu\n",
                 number(locks), acquire_seconds, seconds, number(lost), bytes_per_lock(),
                 rss_held_kib, rss_end_kib, cpu_percent(), number(errors));
}

}  // namespace quorumlock::cli
