// Holds many locks, which the service renews: whether any is lost, and what each costs.
#pragma once

#include <cstdint>
#include <cstdio>

#include "tools/cli/bench/plan.h"

namespace quorumlock::cli {

class MemoryGuard;

struct RenewReport {
    std::uint64_t locks = 0;  ///< How many were acquired.
    std::uint64_t lost = 0;   ///< How many of these were lost by the end.
    std::uint64_t errors = 0;
    double acquire_seconds = 0;  ///< From the first acquire to the last reply.
    double seconds = 0;          ///< How long they were held after that.
    double cpu_us = 0;           ///< Of this process, while holding.
    /// Resident memory: before the first acquire; when all locks are held and each was renewed once
    /// (at the latest at the end); at the end.
    long rss_open_kib = 0, rss_held_kib = 0, rss_end_kib = 0;

    /// Includes handles, timers and pools.
    double bytes_per_lock() const {
        return locks > 0 ? static_cast<double>(rss_held_kib - rss_open_kib) * 1024 /
                               static_cast<double>(locks)
                         : 0;
    }
    /// Of one core.
    double cpu_percent() const { return seconds > 0 ? cpu_us / seconds / 1e4 : 0; }

    /// One JSON object on one line, to `out`.
    void print_json(std::FILE* out) const;
    /// The same for people.
    void print_text(std::FILE* out) const;
};

/// Acquires plan.hold locks, holds them for plan.seconds and releases them. plan.acquire makes the
/// service renew them. Call this from a thread of your own.
RenewReport run_renewed(LockService& service, const BenchPlan& plan, BenchWindow& window,
                        BenchErrors& errors, MemoryGuard& memory);

}  // namespace quorumlock::cli
