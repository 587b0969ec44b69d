// Latencies over time: a histogram for each tenth of a second. A long run has longer slices, so
// that a day takes no more memory than a minute.
#pragma once

#include <cstdint>
#include <map>

#include "tools/cli/bench/histogram.h"

namespace quorumlock::cli {

/// Times are nanoseconds since the counting began.
class Timeline {
  public:
    using Slices = std::map<std::int64_t, PackedLatencies>;  ///< By start time.

    /// Adds something that took `nanos` and ended `at` that time.
    void add(std::int64_t at, std::int64_t nanos, std::uint64_t times = 1) {
        if (at >= end_) begin_slice(at);
        open_.add(nanos, times);
    }
    /// Adds the slices of another thread or process that began at the same time.
    void merge(const Slices& slices);

    const Slices& slices() const;
    /// The same, with all slices as long as the last one in a run of this length.
    Slices even_slices(std::int64_t run) const;
    LatencyHistogram total() const;

    /// The length of the slice that contains this time.
    static std::int64_t length_at(std::int64_t at) noexcept;
    /// The start of that slice.
    static std::int64_t begin_at(std::int64_t at) noexcept { return at - at % length_at(at); }

  private:
    void begin_slice(std::int64_t at);
    void end_slice() const;

    mutable Slices slices_;  ///< All except `open_`, which a reader adds first.
    mutable LatencyHistogram open_;
    std::int64_t begin_ = 0, end_ = 0;
};

LatencyHistogram unpacked(const PackedLatencies& slice);

}  // namespace quorumlock::cli
