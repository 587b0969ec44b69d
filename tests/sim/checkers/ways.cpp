#include "tests/sim/checkers/ways.h"

#include <algorithm>

#include "tests/sim/world/sim_process.h"

namespace quorumlock::sim {

Ways::Ways(World& world, const Plan& plan)
    : world_(world), ways_(plan.processes.size() * kMostNodes) {
    // Rule G1 also applies to servers that have just started.
    for (std::size_t i = 0; i < ways_.size(); ++i) {
        const std::size_t node = i % kMostNodes;
        if (node >= plan.nodes.size()) continue;
        ways_[i].dead_address = plan.nodes[node].by_name && plan.nodes[node].unresponsive_address;
        if (plan.nodes[node].server.uptime * kMicro < plan.quarantine_span()) {
            ways_[i].repaired = plan.quarantine_span();
        }
    }
}

Ways::Way& Ways::way(int process, int node) noexcept {
    return ways_[static_cast<std::size_t>(process * kMostNodes + node)];
}

void Ways::trouble(int process, int node, int by, Time until) {
    Way& between = way(process, node);
    between.troubles += by;
    between.repaired = std::max(between.repaired, until);
}

void Ways::on_handshake(Link& link) {
    Way& between = way(link.process().index(), link.node());
    between.link = &link;
    between.handshake_at = world_.now();
    between.all.emplace_back(link.number(), world_.now());
}

/// Rule G11: 2 s by a clock that may be a quarter slow, and then another handshake.
void Ways::on_probation(int node) {
    for (int process = 0; process < std::ssize(ways_) / kMostNodes; ++process)
        trouble(process, node, 0, world_.now() + 3 * kSecond);
}

void Ways::on_sidecar_trouble(const SimProcess& process, int node, Time pause) {
    Way& between = way(process.index(), node);
    between.asked = std::max(between.asked, world_.now() + pause);
}

Time Ways::sidecar_asked_since(const SimProcess& process, int node) {
    Way& between = way(process.index(), node);
    if (between.troubles > 0) return kNever;
    between.repaired = std::max(between.repaired, process.asleep_until());
    return std::max(between.repaired, between.asked);
}

Time Ways::connected_after(int process, int node, std::uint32_t link) const noexcept {
    const Way& between = ways_[static_cast<std::size_t>(process * kMostNodes + node)];
    for (const auto& [number, at] : between.all) {
        if (number > link) return at;
    }
    return between.handshake_at;
}

Time Ways::handshake_at(int process, int node) const noexcept {
    return ways_[static_cast<std::size_t>(process * kMostNodes + node)].handshake_at;
}

/// Rule G2: 100 ms and four round trips, by a clock that may be a quarter slow.
Time Ways::waits_for_others(int process, int node) const noexcept {
    const Way& between = ways_[static_cast<std::size_t>(process * kMostNodes + node)];
    if (!between.dead_address || between.link == nullptr) return 0;
    return 125 * kMilli + 4 * between.link->first_reply_took;
}

Time Ways::in_order_since(const SimProcess& process, int service, int node) {
    Way& between = way(process.index(), node);
    if (between.troubles > 0 || between.link == nullptr) return kNever;
    const Link& link = *between.link;
    if (!link.has_client() || link.peer() != Link::Peer::talking || link.is_dead()) return kNever;
    if (link.service != service) return kNever;
    const bool clogged = link.clogged(world_.now());
    between.repaired =
        std::max({between.repaired, process.asleep_until(),
                  clogged ? std::max(world_.now(), link.all_arrived_at()) : Time{0}});
    const Time waits = waits_for_others(process.index(), node);
    const Time replied = waits > 0 ? link.opened_at + link.first_reply_took : 0;
    return std::max(between.repaired, std::max(between.handshake_at, replied) + waits);
}

Time Ways::in_order_since(const SimProcess& process, int service, int node_count, int needed) {
    std::array<Time, kMostNodes> since;
    since.fill(kNever);
    for (int node = 0; node < node_count; ++node) {
        since[static_cast<std::size_t>(node)] = in_order_since(process, service, node);
    }
    std::sort(since.begin(), since.end());
    return since[static_cast<std::size_t>(needed - 1)];
}

}  // namespace quorumlock::sim
