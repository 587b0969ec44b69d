// The servers of the scenario `losses`, and how they lose their locks.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

class LossyServers {
  public:
    /// Each node has a primary, and a spare server that can take its address.
    static Plan draw_plan(std::uint64_t seed, int processes);
    LossyServers(const Plan& plan, Drill& drill);

    /// Something that must cause no quarantine. Returns true if it allows a probation.
    bool disturb();
    /// The servers keep what they have now.
    void take_snapshot();
    /// Takes the servers down, and brings back what replaces them.
    void strike();
    /// The servers that were struck restart with the data that they have now.
    void restart_again();

    /// Returns true if a program can tell by the servers alone that they may have lost locks.
    bool show_loss() const;
    /// Returns true if they also show since when.
    bool show_date() const;
    /// The excuse for two holders if they show no loss, and no former client reports one.
    std::string_view why_unnoticed() const;
    bool have_failed_over() const { return event_ == Event::failover; }
    /// When the servers accept writes again.
    Time writable_at() const noexcept { return writable_at_; }
    std::string describe() const;

  private:
    enum class Event : std::uint8_t { restart, clean_restart, failover, older_copy };

    SimServer& successor(int node);
    void bring_back(int node);
    void refuse_writes(SimServer& server);

    Drill& drill_;
    Random& luck_ = drill_.luck;
    const int nodes_;
    const int struck_ = nodes_ == 1 ? 1 : luck_.number(2, 3);
    const Event event_ =
        luck_.pick(std::array{Event::restart, Event::restart, Event::clean_restart, Event::failover,
                              Event::failover, Event::older_copy});
    const bool has_snapshot_ = luck_.chance(1, 2);
    const bool has_replica_ = luck_.chance(2, 3);  ///< After a failover.
    const bool hides_replicas_ = luck_.chance(1, 3);
    const Time refusal_ = luck_.chance(1, 4) ? luck_.between(100 * kMilli, 3 * kSecond) : 0;
    Time writable_at_ = 0;
};

}  // namespace quorumlock::sim
