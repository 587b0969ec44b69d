#include "tests/sim/cluster/cluster_faults.h"

#include <string_view>
#include <utility>

namespace quorumlock::sim {

namespace {

/// How long Redis lets a primary refuse all keys after its start.
constexpr Time kStarting = 2 * kSecond;
/// A quarantine, and the time until every program has noticed its cause (rule G1).
constexpr Time kQuarantined = 100 * kSecond;

}  // namespace

ClusterFaults::ClusterFaults(const Plan& plan, Stage& stage, SimCluster& cluster,
                             ClusterJudge& judge)
    : plan_(plan),
      stage_(stage),
      cluster_(cluster),
      judge_(judge),
      luck_(plan.seed, Luck::faults) {}

void ClusterFaults::begin(Time end) {
    const Time length = end - stage_.world.now();
    for (auto left = luck_.scaled(1, 12); left > 0; --left) strike_after(luck_.between(0, length));
    if (plan_.voters() == 1 || luck_.chance(1, 3)) return;
    const Time from = luck_.between(0, length / 2);
    fail_other_node(from, luck_.between(length / 4, length));
}

detail::Unawaited ClusterFaults::strike_after(Time delay) {
    ++open_;
    co_await Pause{stage_, delay};
    const int shard = luck_.number(0, SimCluster::kShards - 1);
    if (!std::exchange(is_busy_.at(shard), true)) {
        Task<> fault = draw_for(shard);
        co_await std::move(fault);
        is_busy_.at(shard) = false;
    } else if (luck_.chance(1, 2)) {
        announce("SCRIPT FLUSH", cluster_.primary(shard));
        cluster_.server(cluster_.primary(shard)).redis().flush_scripts();
    } else {
        announce("CLIENT KILL", cluster_.primary(shard));
        troubles_.end(troubles_.begin(Trouble::Of::shard, shard));
        break_connections(cluster_.server(cluster_.primary(shard)));
    }
    --open_;
}

Task<> ClusterFaults::draw_for(int shard) {
    const int drawn = luck_.number(0, 15);
    if (drawn < 4) return fail_over_as_planned(shard);
    if (drawn < 6) return replace_failed_primary(shard);
    if (drawn < 10) return move_slot(shard);
    if (drawn < 12) return disconnect(shard);
    if (drawn == 12) return restart(shard);
    if (drawn == 13) return stall(shard);
    return drawn == 14 ? unassign_slot(shard) : restart_replica(shard);
}

void ClusterFaults::announce(const std::string& what, int member) {
    stage_.trace.note(stage_.world.now(), Mark::fault, static_cast<std::uint64_t>(member),
                      std::string_view(what),
                      [&] { return "FAULT " + cluster_.server(member).name() + ": " + what; });
}

/// What was sent may still arrive.
void ClusterFaults::break_connections(SimServer& server) {
    for (const auto& link : stage_.network.links()) {
        if (link->node() == server.index() && link->has_client())
            link->break_for_client(luck_.scaled(kMilli, 200 * kMilli));
    }
}

// ---- failovers ----

void ClusterFaults::quarantine(int shard) {
    Trouble& trouble = troubles_.begin(Trouble::Of::shard, shard);
    trouble.until = stage_.world.now() + kQuarantined;
    trouble.spares_holders = plan_.trusts_holders();
}

void ClusterFaults::promote(int shard, Time synced) {
    const int former = cluster_.primary(shard), successor = cluster_.replica(shard);
    announce("is promoted", successor);
    const std::vector<std::string> lost = cluster_.promote(shard, synced);
    if (!lost.empty()) has_lost_writes_.at(shard) = true;
    judge_.promoted(former, successor, lost);
    quarantine(shard);
}

/// CLUSTER FAILOVER. The primary pauses its writes until it has learned of its successor.
Task<> ClusterFaults::fail_over_as_planned(int shard) {
    const int former = cluster_.primary(shard);
    SimServer& server = cluster_.server(former);
    announce("pauses its writes for a failover", former);
    Trouble& trouble = troubles_.begin(Trouble::Of::shard, shard, /*is_short=*/true);
    cluster_.learn(former);
    server.redis().state.pauses_writes = true;
    co_await (luck_.chance(1, 2) ? pause(kMilli, 2 * kSecond) : pause(kSecond, 2 * kSecond));
    promote(shard, stage_.world.now());
    co_await pause(100 * kMicro, 200 * kMilli);
    cluster_.learn(former);
    server.resume_writes();
    troubles_.end(trouble);
}

/// The replica lags. The former primary returns as a replica, and a frozen one has its connections.
Task<> ClusterFaults::replace_failed_primary(int shard) {
    const int former = cluster_.primary(shard);
    SimServer& server = cluster_.server(former);
    const bool freezes = luck_.chance(1, 3);
    const Time synced =
        stage_.world.now() - (luck_.chance(1, 2) ? 0 : luck_.scaled(kMilli, kSecond));
    announce(freezes ? "freezes for long" : "crashes", former);
    Trouble& trouble = troubles_.begin(Trouble::Of::shard, shard);
    freezes ? server.freeze() : server.crash(/*host=*/luck_.chance(1, 3));
    co_await pause(kSecond, 4 * kSecond);  // cluster-node-timeout
    cluster_.set_failed(former, true);
    Trouble* const outage = cluster_.is_down() ? &troubles_.begin(Trouble::Of::cluster) : nullptr;
    co_await pause(500 * kMilli, kSecond);  // The election.
    promote(shard, synced);
    if (outage != nullptr) troubles_.end(*outage);
    troubles_.end(trouble);
    co_await pause(100 * kMilli, 3 * kSecond);
    announce("returns as a replica", former);
    cluster_.learn(former);
    freezes ? server.thaw() : server.start_again(/*keep_data=*/true);
    cluster_.set_failed(former, false);
}

// ---- short outages ----

Task<> ClusterFaults::restart(int shard) {
    const int member = cluster_.primary(shard);
    announce("restarts with its data", member);
    Trouble& trouble = troubles_.begin(Trouble::Of::shard, shard, /*is_short=*/true);
    cluster_.server(member).crash(/*host=*/false);
    co_await pause(20 * kMilli, kSecond);
    cluster_.set_starting(member, true);
    cluster_.server(member).start_again(/*keep_data=*/true);
    quarantine(shard);
    co_await Pause{stage_, kStarting};
    cluster_.set_starting(member, false);
    troubles_.end(trouble);
}

Task<> ClusterFaults::stall(int shard) {
    SimServer& server = cluster_.server(cluster_.primary(shard));
    announce("stalls", cluster_.primary(shard));
    Trouble& trouble = troubles_.begin(Trouble::Of::shard, shard, /*is_short=*/true);
    server.freeze();
    co_await pause(100 * kMilli, 3 * kSecond);
    server.thaw();
    troubles_.end(trouble);
}

Task<> ClusterFaults::disconnect(int shard) {
    SimServer& server = cluster_.server(cluster_.primary(shard));
    const std::string address = Stage::address_of(server.index());
    announce("drops and refuses connections", cluster_.primary(shard));
    Trouble& trouble = troubles_.begin(Trouble::Of::shard, shard, /*is_short=*/true);
    break_connections(server);
    stage_.network.add_address(address, 6379, nullptr, false);
    co_await pause(100 * kMilli, 3 * kSecond);
    stage_.network.add_address(address, 6379, &server, false);
    troubles_.end(trouble);
}

Task<> ClusterFaults::restart_replica(int shard) {
    const int member = cluster_.replica(shard);
    announce("is a replica, and restarts", member);
    cluster_.server(member).crash(/*host=*/false);
    co_await pause(20 * kMilli, 2 * kSecond);
    cluster_.server(member).start_again(/*keep_data=*/true);
}

/// Without that node, a majority needs the cluster.
detail::Unawaited ClusterFaults::fail_other_node(Time from, Time length) {
    ++open_;
    co_await Pause{stage_, from};
    SimServer& server = *stage_.servers.at(1);
    const std::string address = Stage::address_of(server.index());
    announce("its neighbour, node 1, becomes unreachable", 0);
    Trouble& trouble = troubles_.begin(Trouble::Of::other_node);
    break_connections(server);
    stage_.network.add_address(address, 6379, nullptr, false);
    co_await Pause{stage_, length};
    stage_.network.add_address(address, 6379, &server, false);
    troubles_.end(trouble);
    --open_;
}

// ---- slots ----

/// Returns the slot of one of the programs' locks.
std::optional<int> ClusterFaults::draw_slot(int shard) {
    std::vector<int> slots;
    for (const std::string& name : plan_.resources) {
        const int slot = hash_slot(plan_.key(name));
        if (cluster_.owner(slot) == cluster_.primary(shard)) slots.push_back(slot);
    }
    if (slots.empty()) return std::nullopt;
    return slots.at(luck_.below(slots.size()));
}

Task<> ClusterFaults::move_slot(int shard) {
    const std::optional<int> slot = draw_slot(shard);
    const int to = (shard + luck_.number(1, 2)) % SimCluster::kShards;
    if (!slot || has_lost_writes_.at(shard) || std::exchange(is_busy_.at(to), true)) co_return;
    announce("gives slot " + std::to_string(*slot) + " to " +
                 cluster_.server(cluster_.primary(to)).name(),
             cluster_.primary(shard));
    Trouble& trouble = troubles_.begin(Trouble::Of::slot, *slot);
    troubles_.add_owner(*slot, to);
    cluster_.open_slot(*slot, to);
    const Time step = luck_.scaled(kMilli, 500 * kMilli);
    for (int steps = 0; steps < 8; ++steps) {
        co_await Pause{stage_, step};
        if (!cluster_.move_a_key(*slot)) break;
    }
    while (cluster_.move_a_key(*slot)) {
    }
    co_await Pause{stage_, step};
    cluster_.close_slot(*slot);
    announce("has slot " + std::to_string(*slot), cluster_.primary(to));
    troubles_.end(trouble);
    is_busy_.at(to) = false;
}

Task<> ClusterFaults::unassign_slot(int shard) {
    const std::optional<int> slot = draw_slot(shard);
    if (!slot || unowned_) co_return;
    announce("gives up slot " + std::to_string(*slot), cluster_.primary(shard));
    cluster_.set_owner(*slot, kNoMember);
    const Trouble::Of of = cluster_.is_down() ? Trouble::Of::cluster : Trouble::Of::slot;
    unowned_ = Unowned{*slot, shard, &troubles_.begin(of, *slot)};
    if (luck_.chance(1, 3)) co_return;
    co_await pause(100 * kMilli, 4 * kSecond);
    end_last_fault();
}

void ClusterFaults::end_last_fault() {
    if (!unowned_) return;
    const int member = cluster_.primary(unowned_->shard);
    announce("takes slot " + std::to_string(unowned_->slot) + " again", member);
    cluster_.set_owner(unowned_->slot, member);
    troubles_.end(*unowned_->trouble);
    unowned_.reset();
}

}  // namespace quorumlock::sim
