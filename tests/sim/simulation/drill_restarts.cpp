// Two of three servers restart without their data, while the holder is cut off and puts nothing
// back. Either the other programs have a smaller max_ttl, or the third server is frozen.
#include <chrono>
#include <string>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

Outcome run_restart_drill(std::uint64_t seed, bool telling) {
    constexpr int kServers = 3, kProcesses = 3;
    constexpr Nanos kLongTtl = std::chrono::seconds(10), kShortTtl = std::chrono::seconds(1);
    const bool differ = Random(seed, Luck::drill, 2).chance(2, 3);
    Plan plan = Drill::draw_plan(seed, kServers, kProcesses);
    for (ProcessPlan& process : plan.processes) {
        process.options.max_ttl = differ ? kShortTtl : kLongTtl;
    }
    plan.processes[0].options.max_ttl = kLongTtl;

    Drill drill(plan, telling);
    // Rule E8: its key on the third server outlasts the quarantine, and its validity must not.
    drill.hold(0, Drill::kContested,
               {.ttl = drill.luck.chance(1, 2) ? kLongTtl : 60 * kLongTtl, .renew = false});
    drill.pass(200 * kMilli, kSecond);
    drill.announce("process 0 is cut off");
    for (int server = 0; server < kServers; ++server) {
        drill.stage.network.path(0, server).blocked = {1, 1};
    }
    // Programs that start late don't see the restarts.
    for (int process = 1; process < kProcesses; ++process) {
        drill.stage.at(drill.now() + drill.luck.between(0, 5 * kSecond),
                       [&drill, process, kShortTtl] { drill.contend(process, kShortTtl); });
    }
    const int spared = drill.luck.number(0, kServers - 1);
    if (!differ) drill.server(spared).freeze();
    for (int server = 0; server < kServers; ++server) {
        if (server == spared) continue;
        drill.announce("node " + std::to_string(server) + " restarts");
        drill.server(server).crash(false);
        drill.pass(10 * kMilli, 500 * kMilli);
        drill.server(server).start_again(false);
        drill.pass(0, kSecond);
    }
    drill.await_grant(2 * kLongTtl.count());
    drill.pass(kSecond, 2 * kSecond);
    return drill.finish();
}

}  // namespace quorumlock::sim
