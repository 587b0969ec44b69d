#include "tests/sim/simulation/lossy_servers.h"

#include <chrono>
#include <format>
#include <utility>

namespace quorumlock::sim {

Plan LossyServers::draw_plan(std::uint64_t seed, int processes) {
    Random luck(seed, Luck::drill, 9);
    const int nodes = luck.chance(3, 4) ? 1 : 3;
    Plan plan = Drill::draw_plan(seed, 2 * nodes, processes);
    plan.guard = RestartGuard::automatic;
    for (int node = 0; node < nodes; ++node)
        plan.uri += (node == 0 ? "redis://" : " redis://") + Stage::address_of(node);
    const bool is_new = luck.chance(1, 4);
    for (int server = 0; server < 2 * nodes; ++server)
        plan.nodes.at(server).server.is_new = is_new || server >= nodes;
    const bool forbids_mark = nodes == 1 && luck.chance(1, 8);
    for (NodePlan& node : plan.nodes) node.no_mark = forbids_mark;
    if (luck.chance(1, 4)) return plan;
    for (ProcessPlan& process : plan.processes) process.options.max_ttl = std::chrono::seconds(15);
    return plan;
}

LossyServers::LossyServers(const Plan& plan, Drill& drill)
    : drill_(drill), nodes_(static_cast<int>(plan.voters())) {
    for (int node = 0; node < nodes_ && event_ == Event::failover; ++node) {
        SimServer& replica = drill_.server(nodes_ + node);
        replica.redis().state.readonly = true;
        replica.sync();
    }
}

bool LossyServers::disturb() {
    const int way = luck_.number(0, 3);
    drill_.announce("harmless event " + std::to_string(way));
    for (int node = 0; node < nodes_; ++node) {
        SimServer& server = drill_.server(node);
        if (way == 0) server.redis().serve_replica();
        if (way >= 2) server.flush_all();
        if (way % 2 == 1) server.redis().flush_scripts();
    }
    for (const auto& link : drill_.stage.network.links()) {
        if (link->has_client() && link->server() != nullptr && luck_.chance(1, 2))
            link->break_now();
    }
    return way == 3;
}

void LossyServers::take_snapshot() {
    for (int node = 0; node < nodes_ && has_snapshot_; ++node) {
        SimServer& server = drill_.server(node);
        server.save();
        for (const std::string& key : server.redis().key_names(server.wall()))
            drill_.copy_key(node, nodes_ + node, key);
    }
}

void LossyServers::strike() {
    drill_.announce(describe());
    for (int node = 0; node < struck_; ++node) drill_.server(node).crash(/*host=*/false);
    drill_.pass(10 * kMilli, kSecond);
    drill_.announce("the servers are back");
    writable_at_ = drill_.now() + refusal_;
    for (int node = 0; node < struck_; ++node) bring_back(node);
}

void LossyServers::restart_again() {
    drill_.announce("the servers restart again");
    for (int node = 0; node < struck_; ++node) successor(node).crash(/*host=*/false);
    drill_.pass(10 * kMilli, kSecond);
    for (int node = 0; node < struck_; ++node) successor(node).start_again(/*keep_data=*/true);
}

SimServer& LossyServers::successor(int node) {
    return drill_.server(event_ <= Event::clean_restart ? node : nodes_ + node);
}

void LossyServers::bring_back(int node) {
    SimServer& server = successor(node);
    if (event_ <= Event::clean_restart) {
        const bool is_clean = event_ == Event::clean_restart;
        server.start_again(is_clean, /*saved=*/has_snapshot_ && !is_clean);
    }
    if (event_ == Event::failover) {
        server.redis().promote();
        SimRedisState& state = server.redis().state;
        state.replicas = has_replica_ ? 1 : 0;
        state.replicas_since = server.wall();
        state.no_client_list = hides_replicas_;
    }
    drill_.stage.network.add_address(Stage::address_of(node), 6379, &server, false);
    if (refusal_ > 0) refuse_writes(server);
}

void LossyServers::refuse_writes(SimServer& server) {
    SimRedisState& state = server.redis().state;
    bool& refuses = luck_.chance(1, 2) ? state.out_of_memory : state.no_replicas;
    refuses = true;
    drill_.stage.at(writable_at_, [&refuses] { refuses = false; });
}

bool LossyServers::show_loss() const {
    switch (event_) {
        case Event::restart:  // An old server rules out a first start (rule G3).
            return has_snapshot_ || struck_ < nodes_;
        case Event::clean_restart:
            return true;
        case Event::failover:
            return has_snapshot_ || !has_replica_ || !hides_replicas_;
        case Event::older_copy:  // Its mark shows only a restart long ago.
            break;
    }
    return false;
}

std::string_view LossyServers::why_unnoticed() const {
    return event_ == Event::failover ? excuse::kHiddenReplicas : excuse::kUnnoticed;
}

bool LossyServers::show_date() const {
    return event_ != Event::failover || (has_replica_ && !hides_replicas_);
}

std::string LossyServers::describe() const {
    constexpr std::array kEvents{"restart", "clean restart", "failover", "move to an older copy"};
    const bool lists = event_ == Event::failover && has_replica_;
    return std::format("{} of {} of {} servers{}{}{}", kEvents.at(std::to_underlying(event_)),
                       struck_, nodes_, has_snapshot_ ? ", with a snapshot" : "",
                       !lists            ? ""
                       : hides_replicas_ ? ", with a hidden replica"
                                         : ", with a replica",
                       refusal_ > 0 ? ", no writes for " + text_of(refusal_) : "");
}

}  // namespace quorumlock::sim
