// Each tick of a schedule has exactly one successful run. Judged by what the jobs did, not by what
// the servers recorded. tests/sim/plan/schedule_plan.h has the assumptions.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "tests/sim/checkers/verdict.h"

namespace quorumlock::sim {

class Ticks {
  public:
    Ticks(Verdict& verdict, int count)
        : verdict_(verdict), done_(static_cast<std::size_t>(count), false) {}

    bool done(int tick) const { return done_[static_cast<std::size_t>(tick)]; }

    /// Only parallel runs of different ticks may overlap.
    void started(int tick, bool parallel) {
        for (const auto& [other, is_parallel] : running_) {
            if (other != tick && parallel && is_parallel) continue;
            report(tick, "starts while another run is under way");
        }
        if (done(tick)) report(tick, "runs again after it has succeeded");
        running_[tick] = parallel;
    }
    /// The job has ended, or its machine was killed.
    void ended(int tick, bool succeeded) {
        running_.erase(tick);
        if (succeeded) done_[static_cast<std::size_t>(tick)] = true;
    }
    void skipped(int tick) {
        if (!done(tick)) report(tick, "is skipped although it has not succeeded");
    }
    void gave_up(int tick, const std::string& why) { report(tick, "ends with an error: " + why); }
    void at_the_end() {
        for (int tick = 0; tick < static_cast<int>(done_.size()); ++tick) {
            if (!done(tick)) report(tick, "has no successful run");
        }
    }

  private:
    void report(int tick, const std::string& what) {
        verdict_.report("ticks", "tick " + std::to_string(tick) + " " + what);
    }

    Verdict& verdict_;
    std::vector<bool> done_;
    std::map<int, bool> running_;  ///< By tick: whether the run is parallel.
};

}  // namespace quorumlock::sim
