// A Redis Cluster of three shards, each with a primary and a replica. This class plays the cluster
// bus and the replication streams: it knows the true state, and each member learns it a little
// later. tests/sim/truth/cluster_test.cpp compares the members' replies with real ones.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/simulation/stage.h"

namespace quorumlock::sim {

class SimCluster {
  public:
    static constexpr int kShards = 3;
    static constexpr int kMembers = 2 * kShards;
    /// The stage's servers 1 and 2 are not members, but the other nodes of a service with three.
    static constexpr int kServers = kMembers + 2;

    SimCluster(Stage& stage, Random luck);

    static int shard_of(int member) { return member % kShards; }
    /// kNoMember for the other nodes.
    static int member_of(const SimServer& server);
    SimServer& server(int member) { return *stage_.servers.at(member == 0 ? 0 : member + 2); }
    int primary(int shard) const;
    int replica(int shard) const { return (primary(shard) + kShards) % kMembers; }
    /// The member that has this slot, or kNoMember.
    int owner(int slot) const { return truth_.owners.of(slot); }
    /// No member serves any key, at least once it has learned the true state.
    bool is_down() const;
    /// True while keys change only because they are copied to another member.
    bool is_copying() const noexcept { return is_copying_; }

    /// Adds a change on a primary to its replication stream. `key` is null after a deletion.
    void replicate(int member, std::string_view name, const Key* key);
    /// The replica takes over, without the changes since `synced`. Returns the keys of those.
    std::vector<std::string> promote(int shard, Time synced);
    /// The other members have agreed that this one has failed, or that it is back.
    void set_failed(int member, bool failed);
    /// A primary that has just started refuses all keys.
    void set_starting(int member, bool starting);
    /// The member learns the true state now. A former primary keeps its connections.
    void learn(int member);

    // A slot moves as with redis-cli.
    void open_slot(int slot, int to_shard);
    /// Returns false if no key was left.
    bool move_a_key(int slot);
    void close_slot(int slot);
    /// Like CLUSTER DELSLOTS and ADDSLOTS. The keys stay where they are.
    void set_owner(int slot, int member);

  private:
    struct Change {
        Time at;
        std::string name;
        std::optional<Key> key;
    };

    ClusterView& view(int member) { return *server(member).redis().state.cluster; }
    void gossip();

    Stage& stage_;
    Random luck_;
    const bool needs_full_coverage_;  ///< cluster-require-full-coverage
    const Time longest_gossip_;
    ClusterView truth_;
    std::array<bool, kMembers> is_starting_{};
    std::array<std::vector<Change>, kShards> streams_;
    bool is_copying_ = false;
};

}  // namespace quorumlock::sim
