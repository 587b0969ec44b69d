// Each of three servers is behind a proxy that keeps its clients connected. Two of them restart or
// fail over without their data, while the holder is cut off and puts nothing back. Before that,
// the proxies turn to another database.
#include "tests/sim/simulation/drill_proxies.h"

#include <chrono>
#include <cstdint>
#include <string>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

Outcome run_proxy_drill(std::uint64_t seed, bool telling) {
    constexpr int kServers = 3, kProcesses = 3;
    constexpr Nanos kTtl = std::chrono::seconds(10);
    Random random(seed, Luck::drill, 2);
    const auto proxy = static_cast<Proxy>(random.number(1, 3));
    const bool strict = proxy != Proxy::newer_envoy && random.chance(1, 2);
    // The newer Envoy hides promotions.
    const bool fails_over = proxy != Proxy::newer_envoy && random.chance(1, 2);
    // Only strict suspects a proxy that passes every command.
    const bool instant = (strict || proxy != Proxy::transparent) && random.chance(1, 2);
    Plan plan = Drill::draw_plan(seed, kServers, kProcesses);
    for (NodePlan& node : plan.nodes) {
        node.server.proxy = proxy;
        node.server.proxy_fails = random.chance(1, 2);
        node.server.database = random.chance(1, 2) ? 3 : 0;
    }
    for (ProcessPlan& process : plan.processes) {
        process.options.max_ttl = kTtl;
        if (strict) process.options.restart_guard = RestartGuard::strict;
    }

    Drill drill(plan, telling);
    const auto select_for_all = [&](int database) {
        for (int node = 0; node < kServers && proxy != Proxy::transparent; ++node)
            drill.server(node).redis().state.shared_database = database;
    };
    select_for_all(0);
    drill.hold(0, Drill::kContested, {.ttl = kTtl, .renew = false});
    drill.pass(200 * kMilli, kSecond);
    for (int process = 1; process < kProcesses; ++process) drill.contend(process, kTtl);
    drill.pass(200 * kMilli, kSecond);
    drill.announce("the proxies reconnect, or another program selects its database");
    select_for_all(drill.luck.chance(1, 2) ? 0 : 5);
    drill.pass(kSecond, 2 * kSecond);
    drill.announce("process 0 is cut off");
    for (int node = 0; node < kServers; ++node) drill.stage.network.path(0, node).blocked = {1, 1};
    const int spared = drill.luck.number(0, kServers - 1);
    for (int node = 0; node < kServers; ++node) {
        if (node == spared) continue;
        SimServer& server = drill.server(node);
        const auto come_back = [&server, fails_over] {
            server.start_again(false);
            if (fails_over) server.fail_over();
        };
        drill.announce(server.name() + (fails_over ? " fails over" : " restarts"));
        if (instant) {
            server.before_next_vote(come_back);
            continue;
        }
        server.crash(false);
        drill.pass(10 * kMilli, 500 * kMilli);
        come_back();
        drill.pass(0, kSecond);
    }
    drill.await_grant(kMinute);
    drill.pass(kSecond, 2 * kSecond);
    return drill.finish();
}

}  // namespace quorumlock::sim
