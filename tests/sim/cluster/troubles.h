// When which part of a cluster was unable to serve. The faults write it, and the checkers read it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>

#include "tests/sim/cluster/sim_cluster.h"

namespace quorumlock::sim {

struct Trouble {
    enum class Of : std::uint8_t { cluster, shard, slot, other_node };

    Of of = Of::cluster;
    int which = 0;  ///< The shard or the slot.
    /// It is an outage that calls must outlast, if nothing else goes wrong (rule A10).
    bool is_short = false;
    Time from = 0;
    Time until = kNever;
    bool spares_holders = false;  ///< It is a quarantine of the only node (rule G7).
};

inline bool is_of_other_node(const Trouble& trouble) {
    return trouble.of == Trouble::Of::other_node;
}

class Troubles {
  public:
    explicit Troubles(World& world) : world_(world) {}

    Trouble& begin(Trouble::Of of, int which = 0, bool is_short = false) {
        return all_.emplace_back(Trouble{of, which, is_short, world_.now()});
    }
    void end(Trouble& trouble) { trouble.until = world_.now(); }
    /// A program may ask this shard for the slot, if only because its map is stale.
    void add_owner(int slot, int shard) { later_owners_.emplace(slot, shard); }

    /// Counts the troubles since this time that `matters` accepts.
    template <class F>
    int count_since(Time since, F matters) const {
        return static_cast<int>(std::ranges::count_if(
            all_, [&](const Trouble& each) { return each.until >= since && matters(each); }));
    }
    bool concerns(const Trouble& trouble, int slot) const {
        if (trouble.of == Trouble::Of::slot) return trouble.which == slot;
        if (trouble.of != Trouble::Of::shard) return trouble.of == Trouble::Of::cluster;
        const auto [first, last] = later_owners_.equal_range(slot);
        return trouble.which == (SimCluster::kShards * (slot + 1) - 1) / kHashSlots ||
               std::any_of(first, last, [&](auto& each) { return each.second == trouble.which; });
    }

  private:
    World& world_;
    std::deque<Trouble> all_;
    std::multimap<int, int> later_owners_;
};

}  // namespace quorumlock::sim
