#include "tests/sim/simulation/hiccup_servers.h"

#include <algorithm>
#include <array>
#include <string_view>

namespace quorumlock::sim {

namespace {

constexpr int kFirstPrimary = 0, kSuccessor = 1, kOnlySentinel = 2;
constexpr const char* kMovingName = "redis.example";

}  // namespace

Plan HiccupServers::draw_plan(std::uint64_t seed, Route route, int processes) {
    constexpr std::array kUris{"",
                               "redis://10.0.0.0",
                               "redis://10.0.0.0",
                               "redis://redis.example",
                               "redis+auto://10.0.0.1,10.0.0.0",
                               "redis+sentinel://10.0.0.2:6379/main",
                               "redis+cluster://10.0.0.0,10.0.0.1"};
    Plan plan = Drill::draw_plan(seed, 3, processes);
    plan.uri = kUris.at(static_cast<std::size_t>(route));
    if (route == Route::proxy) {
        plan.nodes[0].server.proxy = Proxy::envoy;
        plan.nodes[0].server.proxy_fails = Random(seed, Luck::drill, 3).chance(1, 2);
    }
    return plan;
}

HiccupServers::HiccupServers(Drill& drill, Route route) : drill_(drill), route_(route) {
    // Several servers that restart are quarantined, and a cluster refuses writes for 2 s.
    const Mishap last = route == Route::three   ? Mishap::busy
                        : route == Route::proxy ? Mishap::restart
                                                : Mishap::freeze;
    mishap_ = static_cast<Mishap>(drill.luck.number(0, static_cast<int>(last)));
    if (route == Route::cluster && mishap_ == Mishap::restart) mishap_ = Mishap::death;
    if (route == Route::three) {
        struck_ = drill.luck.chance(1, 2) ? std::vector{0, 1} : std::vector{0, 1, 2};
        return;
    }
    if (mishap_ == Mishap::restart && route >= Route::address && route <= Route::list)
        drill.server(kFirstPrimary).behind_retrying_proxy = drill.luck.chance(1, 2);
    if (mishap_ == Mishap::silence && drill.luck.chance(1, 2)) struck_ = {0, 1, 2};
    drill.stage.on_set = [this](int, int, std::string_view key) { keys_.emplace(key); };
    state(kFirstPrimary).replicas = state(kFirstPrimary).syncs = 1;
    state(kSuccessor).readonly = true;
    drill.server(kSuccessor).sync();
    state(kOnlySentinel).sentinel.emplace();
    name_primary(kFirstPrimary, kSuccessor);
}

void HiccupServers::name_primary(int primary, int replica) {
    const std::string address = Stage::address_of(primary);
    drill_.stage.names.addresses[kMovingName] = {address};
    state(kOnlySentinel).sentinel->primary = address;
    ++state(kOnlySentinel).sentinel->epoch;
    if (route_ == Route::address)
        drill_.stage.network.add_address(Stage::address_of(0), 6379, &drill_.server(primary),
                                         false);
    if (route_ == Route::cluster)
        state(primary).shard = state(replica).shard = {drill_.peer(primary), drill_.peer(replica)};
}

bool HiccupServers::is_healthy(int server) const {
    // A member of a cluster is also asked for the slots.
    return std::ranges::count(struck_, server) == 0 ||
           (mishap_ == Mishap::demotion && route_ != Route::cluster);
}

Time HiccupServers::held_by_proxy() const {
    return drill_.server(kFirstPrimary).behind_retrying_proxy ? kSecond : 0;
}

Time HiccupServers::quarantine() const {
    if (mishap_ == Mishap::restart) return drill_.quarantine_after_restart();
    return mishap_ >= Mishap::demotion ? drill_.quarantine_after_failover() : 0;
}

Time HiccupServers::noticed_by(Time begin, Time end) const {
    if (mishap_ == Mishap::restart) return end + held_by_proxy();
    // Rule N23: the next probe comes after 4 s, or after as long as the outage has lasted.
    if (swallows_connections()) return end + std::max(4 * kSecond, end - begin);
    // Only a failed request shows these, and then the service must find another connection.
    const bool is_silent = mishap_ == Mishap::silence || mishap_ >= Mishap::demotion;
    return std::max(end, begin + (is_silent ? 3 * kSecond : 0));
}

void HiccupServers::strike() {
    drill_.announce("mishap " + std::to_string(static_cast<int>(mishap_)) + " begins");
    if (mishap_ >= Mishap::demotion) replicate();
    for (const int server : struck_) strike(server);
}

void HiccupServers::strike(int server) {
    switch (mishap_) {
        case Mishap::stall:
        case Mishap::freeze:
            return drill_.server(server).freeze();
        case Mishap::disconnect:
            for (const auto& link : drill_.stage.network.links()) {
                if (link->node() == server && link->has_client())
                    link->break_for_client(drill_.luck.scaled(kMilli, kSecond));
            }
            return drill_.stage.network.add_address(Stage::address_of(server), 6379, nullptr,
                                                    false);
        case Mishap::silence:
            return block(server, 1);
        case Mishap::busy:
            state(server).busy = true;
            return;
        case Mishap::demotion:
            state(server).readonly = true;
            return;
        case Mishap::restart:
        case Mishap::death:
            return drill_.server(server).crash(false);
    }
}

void HiccupServers::restore() {
    drill_.announce("the servers are back");
    if (mishap_ >= Mishap::demotion) return promote();
    for (const int server : struck_) restore(server);
}

void HiccupServers::restore(int server) {
    SimServer& its = drill_.server(server);
    if (swallows_) block(server, 0);
    if (mishap_ == Mishap::stall) its.thaw();
    if (mishap_ == Mishap::silence) block(server, 0);
    if (mishap_ == Mishap::restart) its.start_again(true);
    state(server).busy = false;
    drill_.stage.network.add_address(Stage::address_of(server), 6379, &its, false);
}

void HiccupServers::block(int server, int blocked) {
    for (const auto& process : drill_.stage.processes)
        drill_.stage.network.path(process->index(), server).blocked = {blocked, blocked};
    for (const auto& link : drill_.stage.network.links()) {
        if (link->node() == server && link->has_client()) link->go_dead();
    }
}

void HiccupServers::replicate() {
    for (const std::string& key : keys_) drill_.copy_key(kFirstPrimary, kSuccessor, key);
}

void HiccupServers::promote() {
    drill_.server(kSuccessor).redis().promote();
    if (mishap_ == Mishap::demotion) state(kSuccessor).replicas = state(kSuccessor).syncs = 1;
    name_primary(kSuccessor, kFirstPrimary);
    drill_.server(kOnlySentinel).publish("+switch-master", "main 10.0.0.0 6379 10.0.0.1 6379");
}

}  // namespace quorumlock::sim
