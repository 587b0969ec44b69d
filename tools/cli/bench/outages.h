// The times in which too few servers could vote, and how long recovery took.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tools/cli/bench/record.h"

namespace quorumlock::cli {

/// Times are nanoseconds since the counting began.
struct Outage {
    std::int64_t from = 0, until = 0;
    std::uint64_t failed = 0;  ///< Cycles.
    bool ended = true;         ///< False: it lasted until the end of the run.
    /// From its end until no cycle failed and latency was normal. nullopt: that did not happen.
    std::optional<std::int64_t> recovery{};
    std::vector<std::string> servers{};  ///< Those that could not vote.

    std::int64_t length() const noexcept { return until - from; }
};

/// The outages after the warm-up, in order.
std::vector<Outage> find_outages(const BenchRecord& record);
/// The total length of the outages in the warm-up.
std::int64_t warmup_outage_time(const BenchRecord& record);
std::int64_t total_length(const std::vector<Outage>& outages);

}  // namespace quorumlock::cli
