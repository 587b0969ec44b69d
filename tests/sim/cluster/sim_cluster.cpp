#include "tests/sim/cluster/sim_cluster.h"

#include <algorithm>
#include <set>

namespace quorumlock::sim {

SimCluster::SimCluster(Stage& stage, Random luck)
    : stage_(stage),
      luck_(luck),
      needs_full_coverage_(luck_.chance(1, 2)),
      longest_gossip_(luck_.pick(std::array{5 * kMilli, 300 * kMilli, 2 * kSecond})) {
    for (int member = 0; member < kMembers; ++member) {
        SimServer& its = server(member);
        truth_.members.push_back({.address = Stage::address_of(its.index()),
                                  .id = its.redis().run_id(),
                                  .primary = member < kShards ? kNoMember : shard_of(member)});
        its.redis().serve_replica();
        its.redis().state.cluster.emplace().self = member;
    }
    for (int shard = 0; shard < kShards; ++shard) {
        const int first = kHashSlots * shard / kShards;
        truth_.owners.assign(first, kHashSlots * (shard + 1) / kShards - 1, shard);
    }
    for (int member = 0; member < kMembers; ++member) learn(member);
}

int SimCluster::member_of(const SimServer& server) {
    return server.index() == 0 ? 0 : server.index() > 2 ? server.index() - 2 : kNoMember;
}

int SimCluster::primary(int shard) const {
    return truth_.members.at(shard).primary == kNoMember ? shard : shard + kShards;
}

bool SimCluster::is_down() const {
    bool lacks_a_slot = false;
    truth_.owners.each_range([&](int, int, int member) {
        lacks_a_slot = lacks_a_slot || member == kNoMember || truth_.members.at(member).failed;
    });
    return lacks_a_slot && needs_full_coverage_;
}

// ---- the cluster bus ----

void SimCluster::learn(int member) {
    ClusterView& its = view(member);
    its.members = truth_.members;
    its.owners = truth_.owners;
    std::erase_if(its.migrating, [&](const auto& each) { return owner(each.first) != member; });
    its.down = is_down() || is_starting_.at(member);
    SimRedisState& state = server(member).redis().state;
    state.readonly = truth_.members.at(member).primary != kNoMember;
    state.replicas = state.readonly ? 0 : 1;
    if (!state.replicas_since) state.replicas_since = server(member).wall();
}

void SimCluster::gossip() {
    for (int member = 0; member < kMembers; ++member) {
        const Time delay = luck_.scaled(100 * kMicro, longest_gossip_);
        stage_.at(stage_.world.now() + delay, [this, member] { learn(member); });
    }
}

void SimCluster::set_failed(int member, bool failed) {
    truth_.members.at(member).failed = failed;
    gossip();
}

void SimCluster::set_starting(int member, bool starting) {
    is_starting_.at(member) = starting;
    if (!starting) return learn(member);
    view(member).down = true;
}

void SimCluster::set_owner(int slot, int member) {
    const int former = owner(slot);
    truth_.owners.assign(slot, slot, member);
    learn(member == kNoMember ? former : member);
    gossip();
}

// ---- replication ----

/// Nobody reads from a replica, so it gets its keys only when it is promoted.
void SimCluster::replicate(int member, std::string_view name, const Key* key) {
    if (member != primary(shard_of(member))) return;
    Change& change = streams_.at(shard_of(member))
                         .emplace_back(Change{stage_.world.now(), std::string(name), {}});
    if (key != nullptr) change.key = *key;
}

std::vector<std::string> SimCluster::promote(int shard, Time synced) {
    const int former = primary(shard), successor = replica(shard);
    std::vector<Change>& stream = streams_.at(shard);
    std::set<std::string> lost;
    // A primary deletes the keys of a slot that has left it, and the slot's new owner has them.
    const auto has_left = [&](const Change& change) {
        const int slot_owner = owner(hash_slot(change.name));
        return slot_owner != former && slot_owner != kNoMember;
    };
    for (; !stream.empty() && stream.back().at > synced; stream.pop_back()) {
        if (!has_left(stream.back())) lost.insert(stream.back().name);
    }

    SimServer& its = server(successor);
    learn(successor);
    is_copying_ = true;
    its.sync();
    for (const Change& change : stream) {
        if (has_left(change)) continue;
        if (change.key) {
            its.redis().put_key(*change.key, its.wall());
        } else {
            its.redis().delete_key(change.name, its.wall());
        }
    }
    is_copying_ = false;
    its.redis().promote();
    truth_.members.at(successor).primary = kNoMember;
    truth_.members.at(former).primary = successor;
    truth_.owners.replace(former, successor);
    learn(successor);
    gossip();
    return {lost.begin(), lost.end()};
}

// ---- resharding ----

void SimCluster::open_slot(int slot, int to_shard) {
    const int from = owner(slot), to = primary(to_shard);
    learn(from);
    learn(to);
    view(to).importing[slot] = from;
    view(from).migrating[slot] = to;
}

bool SimCluster::move_a_key(int slot) {
    SimServer& from = server(owner(slot));
    SimServer& to = server(view(owner(slot)).migrating.at(slot));
    std::vector<std::string> names = from.redis().key_names(from.wall());
    std::erase_if(names, [slot](const std::string& name) { return hash_slot(name) != slot; });
    if (names.empty()) return false;
    const std::string& name = names.at(luck_.below(names.size()));
    const Key& key = *from.redis().key(name, from.wall());
    replicate(member_of(to), name, &key);
    replicate(member_of(from), name, nullptr);
    is_copying_ = true;
    to.redis().put_key(key, to.wall());
    from.redis().delete_key(name, from.wall());
    is_copying_ = false;
    from.touch(name);  // Sends the notifications of that deletion.
    return true;
}

/// The sender replies ASK until it learns of the new owner.
void SimCluster::close_slot(int slot) {
    const int to = view(owner(slot)).migrating.at(slot);
    view(to).importing.erase(slot);
    set_owner(slot, to);
}

}  // namespace quorumlock::sim
