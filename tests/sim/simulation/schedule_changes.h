// The second part of a schedule: the machines call another job in turn, at any time. The calls
// change their period, use `again` and a run key, and fail. One server's clock goes back by several
// periods, any one server misses some runs, and all but one fail between an acquire and its read.
// tests/sim/checkers/jobs.h says what must hold.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <quorumlock/detail/job_turn.h>

#include "tests/sim/checkers/jobs.h"
#include "tests/sim/plan/schedule_plan.h"
#include "tests/sim/simulation/stage.h"

namespace quorumlock::sim {

class ScheduleChanges {
  public:
    ScheduleChanges(const SchedulePlan& plan, Stage& stage, Verdict& verdict);

    void run(std::span<const int> processes);

  private:
    Time now() const { return stage_.world.now(); }
    void note(const std::string& what);
    void pass(Time time);
    void set_away(int server);
    void on_read(SimServer& server, std::string_view record);
    void invoke(SimService& service, const Jobs::Call& call);
    template <class T>
    std::optional<T> result_of(SimService& service, Operation<T> operation);

    Stage& stage_;
    Verdict& verdict_;
    Random luck_;
    Jobs jobs_;
    int away_ = -1;  ///< The server that refuses all commands, if any.
    bool outage_at_read_ = false;
};

}  // namespace quorumlock::sim
