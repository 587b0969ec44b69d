// Rule (c): every operation ends by its deadline plus a bound that depends on its kind. The
// process's own clock decides. Only the time for which the process could not run is added.
#pragma once

#include <deque>
#include <optional>
#include <string>

#include "tests/sim/checkers/verdict.h"
#include "tests/sim/world/sim_process.h"

namespace quorumlock::sim {

/// An operation that has begun.
struct Watch {
    SimProcess* process = nullptr;
    const char* what = "";
    std::int64_t due = 0;  ///< By the process's clock.
    Time stolen = 0;       ///< Time for which the process could not run, when `due` was set.
    bool open = false;
    bool has_lock = false;  ///< It is a call on a lock that the program has, or a release.
    Nanos lingers{0};       ///< Rule R6: for how long its work may outlast a close.
    /// For a call without a deadline: when it began. It may wait for new connections for 2 s after
    /// a pause of its process (rule A13).
    std::optional<Time> may_recheck_from{};
};

class Deadlines {
  public:
    explicit Deadlines(Verdict& verdict) : verdict_(verdict) {}

    Watch* begin(SimProcess& process, const char* what, Nanos bound);
    /// From now on the operation has only `bound` left, because it was cancelled or its service is
    /// closing.
    void cut(Watch& watch, Nanos bound);
    void end(Watch& watch);
    /// The operation need not be checked any more.
    void forget(Watch& watch) noexcept { watch.open = false; }
    /// The process has died, so its operations need not end.
    void forget(SimProcess& process);
    void cut_all(SimProcess& process, Nanos bound, bool spares_locks);
    /// The run is over.
    void finish();

    int operations() const noexcept { return operations_; }

  private:
    std::string late_by(const Watch& watch, std::int64_t late) const;

    Verdict& verdict_;
    std::deque<Watch> watches_;
    int operations_ = 0;
};

}  // namespace quorumlock::sim
