// The random faults and operators' procedures of a cluster world. They overlap, except where the
// manual forbids it: a shard with an open slot does not fail over, and no slot leaves a shard that
// has just lost writes.
#pragma once

#include <array>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <quorumlock/task.h>

#include "tests/sim/cluster/cluster_judge.h"
#include "tests/sim/cluster/pause.h"

namespace quorumlock::sim {

class ClusterFaults {
  public:
    ClusterFaults(const Plan& plan, Stage& stage, SimCluster& cluster, ClusterJudge& judge);

    /// Draws the faults that begin between now and `end`.
    void begin(Time end);
    bool have_healed() const noexcept { return open_ == 0; }
    /// A slot may stay without an owner until end_last_fault(), for longer than any TTL.
    bool leave_a_slot_unowned() const noexcept { return unowned_.has_value(); }
    void end_last_fault();

  private:
    struct Unowned {
        int slot, shard;
        Trouble* trouble;
    };

    detail::Unawaited strike_after(Time delay);
    Task<> draw_for(int shard);
    Task<> fail_over_as_planned(int shard);
    Task<> replace_failed_primary(int shard);
    Task<> restart(int shard);
    Task<> stall(int shard);
    Task<> disconnect(int shard);
    Task<> restart_replica(int shard);
    Task<> move_slot(int shard);
    Task<> unassign_slot(int shard);
    detail::Unawaited fail_other_node(Time from, Time length);

    Pause pause(Time least, Time most) { return {stage_, luck_.scaled(least, most)}; }
    void announce(const std::string& what, int member);
    void promote(int shard, Time synced);
    void quarantine(int shard);
    void break_connections(SimServer& server);
    std::optional<int> draw_slot(int shard);

    const Plan& plan_;
    Stage& stage_;
    SimCluster& cluster_;
    ClusterJudge& judge_;
    Troubles& troubles_ = judge_.troubles;
    Random luck_;
    std::array<bool, SimCluster::kShards> is_busy_{};  ///< With another fault.
    std::array<bool, SimCluster::kShards> has_lost_writes_{};
    std::optional<Unowned> unowned_;
    int open_ = 0;
};

}  // namespace quorumlock::sim
