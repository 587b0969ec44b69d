#include "tests/sim/main/scenarios.h"

#include "tests/sim/cluster/cluster_world.h"
#include "tests/sim/plan/schedule_plan.h"
#include "tests/sim/simulation/call_limits.h"
#include "tests/sim/simulation/closings.h"
#include "tests/sim/simulation/cluster_fleet.h"
#include "tests/sim/simulation/crowd.h"
#include "tests/sim/simulation/deployments.h"
#include "tests/sim/simulation/drill.h"
#include "tests/sim/simulation/drill_returns.h"
#include "tests/sim/simulation/fleet.h"
#include "tests/sim/simulation/hiccups.h"
#include "tests/sim/simulation/late_servers.h"
#include "tests/sim/simulation/losses.h"
#include "tests/sim/simulation/partition.h"
#include "tests/sim/simulation/relay.h"
#include "tests/sim/simulation/schedule.h"
#include "tests/sim/simulation/shifts.h"
#include "tests/sim/simulation/tls_stall.h"
#include "tests/sim/simulation/unreadable_secrets.h"

namespace quorumlock::sim {

namespace {

bool has_world(std::uint64_t seed) { return !is_drill(seed); }

Outcome run_world(std::uint64_t seed, bool telling) {
    const Plan plan = Plan::draw(seed);
    return Simulation(plan, telling).run();
}

constexpr Scenario kScenarios[] = {
    {kWorlds, has_world, run_world},
    {kDrills, is_drill, run_drill},
    {"schedules", SchedulePlan::belongs_to, run_schedule},
    {"returns", has_return_drill, run_return_drill},
    {"shifts", has_shifts, run_shifts},
    {"deployments", has_deployments, run_deployments},
    {"closings", has_closings, run_closings},
    {"relays", has_relay, run_relay},
    {"calls-in-outages", has_calls_in_outage, run_calls_in_outage},
    {"failed-minorities", has_failed_minority, run_failed_minority},
    {"crowds", has_crowd, run_crowd},
    {"partitions", has_partition, run_partition},
    {"hiccups", has_hiccup, run_hiccup},
    {"fleets", has_fleet, run_fleet},
    {"cluster-fleets", has_cluster_fleet, run_cluster_fleet},
    {"stalls", has_tls_stall, run_tls_stall},
    {"secrets", has_unreadable_secrets, run_unreadable_secrets},
    {"late-servers", has_late_servers, run_late_servers},
    {"losses", has_losses, run_losses},
    {"clusters", has_cluster_world, run_cluster_world},
};

}  // namespace

std::span<const Scenario> scenarios() { return kScenarios; }

}  // namespace quorumlock::sim
