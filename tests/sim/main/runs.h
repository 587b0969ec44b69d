// Many runs: prints violations as they occur, and totals at the end.
#pragma once

#include <cstdint>

#include "tests/sim/simulation/simulation.h"

namespace quorumlock::sim {

class Runs {
  public:
    enum class Only : std::uint8_t { all, crowds, partitions, hiccups, fleets };

    /// `twice`: runs each seed twice, and expects the same trace.
    Runs(bool twice, Only only) : twice_(twice), only_(only) {}

    void run(std::uint64_t seed);
    /// Prints the totals, and returns the program's exit code.
    int sum_up() const;

  private:
    void run_beside(Outcome (*part)(std::uint64_t, bool), std::uint64_t seed);
    void add_trace(const Outcome& outcome);

    bool twice_;
    Only only_;
    std::uint64_t seeds_ = 0, violations_ = 0, grants_ = 0, operations_ = 0, faults_ = 0;
    std::uint64_t hits_ = 0, steps_ = 0, hash_ = 0;
    std::uint64_t strict_ = 0;   ///< Seeds without a fault that could excuse two holders.
    std::uint64_t excused_ = 0;  ///< Seeds in which exclusion was not required all the time.
    Time lasted_ = 0;
};

/// Prints what each node and client does in this seed, and returns the program's exit code.
int replay(std::uint64_t seed);

}  // namespace quorumlock::sim
