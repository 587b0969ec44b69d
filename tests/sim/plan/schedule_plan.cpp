#include "tests/sim/plan/schedule_plan.h"

#include <array>

namespace quorumlock::sim {

namespace {

void draw_schedule_faults(Plan& plan, Random& random) {
    constexpr std::array<FaultKind, 12> kKinds{
        FaultKind::partition,  FaultKind::reset_before,  FaultKind::reset_after,
        FaultKind::freeze,     FaultKind::out_of_memory, FaultKind::loading,
        FaultKind::busy,       FaultKind::pause,         FaultKind::crash_keep,
        FaultKind::crash_lose, FaultKind::crash_lose,    FaultKind::crash_lose};
    const std::uint32_t all_nodes = (1U << plan.nodes.size()) - 1;
    std::size_t restarts = 0;
    for (Time at = random.between(0, 20 * kSecond); at < plan.busy;) {
        Fault fault;
        fault.kind = random.pick(kKinds);
        fault.start = at;
        fault.length = random.between(100 * kMilli, 2 * kSecond);
        fault.nodes = random.chance(2, 3) ? all_nodes : 1U << random.below(plan.nodes.size());
        fault.processes = (1U << plan.processes.size()) - 2;
        const bool restart =
            fault.kind == FaultKind::crash_keep || fault.kind == FaultKind::crash_lose;
        if (restart) fault.nodes = 1U << restarts++ % plan.nodes.size();  // A rolling restart.
        if (fault.kind == FaultKind::pause) fault.processes = 2U << random.below(4);
        // Such a fault waits for the next command, so it could add to a later one.
        if (fault.kind == FaultKind::reset_before || fault.kind == FaultKind::reset_after) {
            fault.length = 0;
        }
        plan.faults.push_back(fault);
        // The quarantine ends, and a renewal repairs the lock, before the next fault.
        at += (restart ? 24 : 10) * kSecond + random.between(0, 10 * kSecond);
    }
}

}  // namespace

SchedulePlan SchedulePlan::draw(std::uint64_t seed) {
    Random random(seed, Luck::schedule);
    SchedulePlan schedule;
    schedule.keyed = random.chance(1, 3);
    schedule.odd_clocks = random.chance(1, 2);
    Plan& plan = schedule.world;
    plan.seed = seed;
    plan.busy = (kTicks + 1) * kPeriod;
    plan.drift_ppm = 50'000;
    const std::int64_t ppm = schedule.odd_clocks ? most_ppm(plan.drift_ppm) : 100;
    const WallMicros off = schedule.odd_clocks ? 3'600'000'000 : 100'000;
    plan.nodes.resize(random.chance(3, 4) ? 3 : 5);
    for (NodePlan& node : plan.nodes) {
        node.server.ppm = random.between(-ppm, ppm);
        node.server.wall = kWallStart + random.between(-off, off);
        node.server.uptime = 86'400'000'000;
        node.base = random.scaled(50 * kMicro, 5 * kMilli);
        node.jitter = node.base / 2;
        node.no_tracking = random.chance(1, 16);
    }
    plan.processes.resize(kProcesses);
    for (ProcessPlan& process : plan.processes) {
        process.traits.boot_reading = random.scaled(kSecond, 10'000 * kSecond);
        process.traits.ppm = random.between(-ppm, ppm);
        process.traits.turn = 10 * kMicro;
        process.longest_lag = random.scaled(kMicro, 20 * kMilli);
        process.options.max_ttl = Nanos(kTtl);
        process.options.drift_factor = 0.05;
    }
    draw_schedule_faults(plan, random);
    schedule.parallel = schedule.keyed && random.chance(2, 3);
    if (random.chance(1, 2)) schedule.clocks_back = random.scaled(20 * kMilli, 2 * kSecond);
    return schedule;
}

}  // namespace quorumlock::sim
