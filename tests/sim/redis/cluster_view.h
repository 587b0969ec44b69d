// What one member of a Redis Cluster believes about the cluster. Members learn of a change at
// different times, so each has a view of its own.
#pragma once

#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace quorumlock::sim {

inline constexpr int kHashSlots = 16384;
inline constexpr int kNoMember = -1;

/// The result of CLUSTER KEYSLOT.
int hash_slot(std::string_view key) noexcept;

struct ClusterMember {
    std::string address, id;
    std::uint16_t port = 6379;
    int primary = kNoMember;  ///< The member that it replicates.
    bool failed = false;      ///< The map leaves out a replica that has failed.
};

/// The owner of each slot.
class SlotOwners {
  public:
    int of(int slot) const { return std::prev(by_first_slot_.upper_bound(slot))->second; }
    void assign(int first, int last, int member);
    void replace(int member, int successor);
    /// Calls `visit(first, last, member)` for each longest range that has one owner, or none.
    template <class Visit>
    void each_range(Visit visit) const {
        for (auto it = by_first_slot_.begin(); it != by_first_slot_.end();) {
            const auto [first, member] = *it;
            while (it != by_first_slot_.end() && it->second == member) ++it;
            visit(first, (it == by_first_slot_.end() ? kHashSlots : it->first) - 1, member);
        }
    }

  private:
    std::map<int, int> by_first_slot_{{0, kNoMember}};
};

struct ClusterView {
    std::vector<ClusterMember> members;
    SlotOwners owners;
    bool down = false;  ///< cluster_state:fail

    // Only this member knows the rest.
    int self = 0;
    std::map<int, int> migrating;  ///< By slot: the member that receives it.
    std::map<int, int> importing;  ///< By slot: the member that sends it.
};

}  // namespace quorumlock::sim
