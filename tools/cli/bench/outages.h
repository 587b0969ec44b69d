// The times in which a run got no lock.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorumlock::cli {

/// Times are nanoseconds since the counting began.
struct Outage {
    std::int64_t from = 0, until = 0;
    std::uint64_t failed = 0;  ///< Cycles.
    bool ended = true;         ///< False: it lasted until the end of the run.
    /// From its end until no cycle failed and latency was normal. nullopt: that did not happen.
    std::optional<std::int64_t> recovery{};
    std::vector<std::string> servers{};  ///< Those that failed or stalled meanwhile.
};

/// Finds the gaps between the grants of all threads and processes. It is in shared memory, and has
/// no mutex, because a process may be killed. Times are on bench_now()'s clock. `idle` is the time
/// that the workload itself leaves between two grants.
class OutageWatch {
  public:
    /// A gap counts from this length, or from the second one if a cycle failed in it.
    static constexpr std::int64_t kShortest = 500'000'000, kShortestWithFailure = 10'000'000;

    /// A process is about to start its first cycle.
    void start(std::int64_t now) noexcept;
    void granted(std::int64_t now, std::int64_t idle) noexcept;
    void failed() noexcept { failed_.fetch_add(1, std::memory_order_relaxed); }
    /// 0 before the first grant.
    std::int64_t last_grant() const noexcept { return last_.load(std::memory_order_relaxed); }

    /// The outages between these times, in order. Call it after all cycles have ended.
    std::vector<Outage> between(std::int64_t began, std::int64_t ended, std::int64_t idle) const;
    /// How much of the outages lies before `began`.
    std::int64_t time_before(std::int64_t began, std::int64_t idle) const;

  private:
    struct Gap {
        std::int64_t from = 0, until = 0;
        std::uint64_t failed = 0;
        bool counts() const noexcept {
            return until - from >= (failed > 0 ? kShortestWithFailure : kShortest);
        }
    };

    std::atomic<std::int64_t> started_{0}, last_{0};
    std::atomic<std::uint64_t> failed_{0};  ///< Since the last grant.
    std::atomic<std::size_t> count_{0};
    std::array<Gap, 4096> gaps_{};  ///< Later ones show only as failed or slow cycles.
};

}  // namespace quorumlock::cli
