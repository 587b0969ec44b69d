// The report of a benchmark run, in the same form for `quorumlock bench` and the floor.
#pragma once

#include <sys/resource.h>
#include <unistd.h>

#include <cstdint>
#include <cstdio>
#include <string>
#include <vector>

#include "tools/cli/bench/histogram.h"
#include "tools/cli/bench/latency_text.h"

namespace quorumlock::cli {

/// User and system time this process has used so far, in microseconds.
inline double process_cpu_us() {
    rusage usage{};
    getrusage(RUSAGE_SELF, &usage);
    const auto us = [](const timeval& t) {
        return static_cast<double>(t.tv_sec) * 1e6 + static_cast<double>(t.tv_usec);
    };
    return us(usage.ru_utime) + us(usage.ru_stime);
}

/// The resident memory of this process in KiB; 0 if /proc cannot be read.
inline long resident_kib() {
    long pages = 0;
    if (std::FILE* file = std::fopen("/proc/self/statm", "r")) {
        if (std::fscanf(file, "%*s %ld", &pages) != 1) pages = 0;
        std::fclose(file);
    }
    return pages * (sysconf(_SC_PAGESIZE) / 1024);
}

struct BenchReport {
    std::string mode;
    std::uint64_t cycles = 0;  ///< Whole acquire+release cycles without an error.
    std::uint64_t errors = 0;
    double seconds = 0;
    double cpu_us = 0;
    long rss_kib = 0;
    std::uint64_t held = 0;          ///< Locks held during the whole run (--hold).
    double bytes_per_held_lock = 0;  ///< The memory of each in this process.
    LatencyHistogram latency;

    // Only for a contended run:
    bool contended = false;
    LatencyHistogram wait;  ///< From the call of an acquire to its grant.
    /// The cycles of the process with the fewest, divided by the mean of all processes.
    double fair_share_min = 1;
    std::vector<double> shares;  ///< The same for each process, smallest first.
    std::uint64_t commands = 0;  ///< Sent to all nodes that count them.
    int nodes = 0;               ///< The number of these nodes.

    double throughput() const { return seconds > 0 ? static_cast<double>(cycles) / seconds : 0; }
    double cpu_us_per_cycle() const {
        return cycles > 0 ? cpu_us / static_cast<double>(cycles) : 0;
    }

    double commands_per_node_per_acquisition() const {
        return cycles > 0 && nodes > 0
                   ? static_cast<double>(commands) / nodes / static_cast<double>(cycles)
                   : 0;
    }

    /// One JSON object on one line, to `out`.
    void print_json(std::FILE* out) const {
        std::fprintf(out,
                     "{\"mode\":\"%s\",\"cycles\":%llu,\"seconds\":%.3f,\"throughput\":%.1f,"
                     "\"p50_us\":%.1f,\"p99_us\":%.1f,\"p999_us\":%.1f,\"max_us\":%.1f,"
                     "\"cpu_us_per_cycle\":%.3f,\"errors\":%llu,\"clean\":%s,\"rss_kib\":%ld",
                     mode.c_str(), number(cycles), seconds, throughput(), us(latency, 0.5),
                     us(latency, 0.99), us(latency, 0.999), us(latency.max()), cpu_us_per_cycle(),
                     number(errors), errors == 0 ? "true" : "false", rss_kib);
        if (held > 0) {
            std::fprintf(out, ",\"held\":%llu,\"bytes_per_held_lock\":%.0f", number(held),
                         bytes_per_held_lock);
        }
        if (contended) {
            std::fprintf(out,
                         ",\"wait_p50_us\":%.1f,\"wait_p99_us\":%.1f,\"wait_p999_us\":%.1f,"
                         "\"wait_max_us\":%.1f,\"fair_share_min\":%.3f,"
                         "\"commands_per_node_per_acquisition\":%.3f",
                         us(wait, 0.5), us(wait, 0.99), us(wait, 0.999), us(wait.max()),
                         fair_share_min, commands_per_node_per_acquisition());
            print_shares(out, ",\"fair_shares\":[", ",", "]");
        }
        std::fputs("}\n", out);
    }
    /// The same for people.
    void print_text(std::FILE* out) const {
        std::fprintf(out,
                     "%s: %llu cycles in %.2f s, %.*f cycles/s\n"
                     "latency of one cycle: %s\n"
                     "cpu of this process:  %s per cycle; memory %ld KiB; errors %llu\n",
                     mode.c_str(), number(cycles), seconds, throughput() < 9.95 ? 1 : 0,
                     throughput(), percentiles(latency).c_str(),
                     latency_text(static_cast<std::uint64_t>(cpu_us_per_cycle() * 1e3)).c_str(),
                     rss_kib, number(errors));
        if (contended) {
            std::fprintf(
                out,
                "wait for the lock:    %s\n"
                "fairness:             the process with the fewest locks got %.2f of the mean\n"
                "commands:             %.2f per node and acquisition\n",
                percentiles(wait).c_str(), fair_share_min, commands_per_node_per_acquisition());
            if (!shares.empty()) print_shares(out, "share of each process: ", ", ", "\n");
        }
        if (held > 0) {
            std::fprintf(out, "held locks:           %llu, %.0f bytes each\n", number(held),
                         bytes_per_held_lock);
        }
    }
    static std::string percentiles(const LatencyHistogram& of) {
        return "p50 " + latency_text(of.quantile(0.5)) + ", p99 " +
               latency_text(of.quantile(0.99)) + ", p99.9 " + latency_text(of.quantile(0.999)) +
               ", max " + latency_text(of.max());
    }

  private:
    void print_shares(std::FILE* out, const char* begin, const char* between,
                      const char* end) const {
        std::fputs(begin, out);
        for (std::size_t i = 0; i < shares.size(); ++i) {
            std::fprintf(out, "%s%.2f", i == 0 ? "" : between, shares[i]);
        }
        std::fputs(end, out);
    }
    static unsigned long long number(std::uint64_t value) { return value; }
    static double us(std::uint64_t nanos) { return static_cast<double>(nanos) / 1e3; }
    static double us(const LatencyHistogram& of, double share) { return us(of.quantile(share)); }
};

}  // namespace quorumlock::cli
