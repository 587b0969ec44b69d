// Rule (h): a holder that asked for lost() is notified by the end of the validity by its own clock
// (rule L1), and at once if a quorum reports that the lock is gone (rule L2). It is not notified
// while it holds the lock, or if it released the lock in time. A callback may be delayed as much as
// its runner allows, plus the time for which the process could not run.
#pragma once

#include <deque>

#include "tests/sim/checkers/exclusion.h"

namespace quorumlock::sim {

class Loss;

/// A holder that wants to be notified.
struct LossWatch final : public Event {
    explicit LossWatch(Loss& o) : owner(o) {}
    void fire() override;

    Loss& owner;
    Belief* belief = nullptr;
    Time lag = 0;
    Time asked = 0;
    bool notified = false;
    bool closed = false;  ///< The holder released the lock, or the service was closed.
};

class Loss {
  public:
    Loss(World& world, Verdict& verdict) : world_(world), verdict_(verdict) {}

    LossWatch* watch(Belief& belief, Time lag);
    /// Called when code has run in this process: a belief may have ended early.
    void poll(SimProcess& process);
    /// The holder's callback runs.
    void notified(LossWatch& watch);
    /// No notification is expected any more.
    void forget(LossWatch& watch);

  private:
    friend struct LossWatch;
    void look(LossWatch& watch);
    Time due(const LossWatch& watch) const noexcept;

    World& world_;
    Verdict& verdict_;
    std::deque<LossWatch> watches_;
    std::vector<LossWatch*> open_;
};

}  // namespace quorumlock::sim
