// Many runs: prints violations as they occur, and totals at the end.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/main/scenarios.h"

namespace quorumlock::sim {

class Runs {
  public:
    struct Options {
        std::vector<std::string> only;  ///< Names of scenarios. Empty: all of them.
        bool twice = false;             ///< Runs each seed twice, and expects the same trace.
        bool digests = false;           ///< Prints hashes and totals for tools/compare.
    };

    explicit Runs(Options options) : options_(std::move(options)) {}

    /// Prints what each node and client does in this seed.
    void replay(std::uint64_t seed);
    void run(std::uint64_t seed);
    /// Prints the totals, and returns the program's exit code.
    int sum_up() const;

  private:
    bool selects(const Scenario& scenario, std::uint64_t seed) const;
    void count(const Scenario& scenario, const Outcome& outcome);

    const Options options_;
    std::uint64_t seeds_ = 0, violations_ = 0, grants_ = 0, operations_ = 0, faults_ = 0;
    std::uint64_t hits_ = 0, steps_ = 0, hash_ = 0;
    std::uint64_t strict_ = 0;   ///< Seeds without a fault that could excuse two holders.
    std::uint64_t excused_ = 0;  ///< Seeds in which exclusion was not required all the time.
    Time lasted_ = 0;
};

}  // namespace quorumlock::sim
