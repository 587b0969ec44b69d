// Everything about a run that is drawn before it begins. Removing a fault or a client from a plan
// does not change the rest of it.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/options.h>

#include "tests/sim/plan/excuses.h"
#include "tests/sim/plan/fault.h"
#include "tests/sim/world/random.h"
#include "tests/sim/world/sim_network.h"
#include "tests/sim/world/sim_process.h"
#include "tests/sim/world/sim_server.h"

namespace quorumlock::sim {

inline constexpr int kMostNodes = 7;
/// What a correct wall clock shows when a run begins, in us.
inline constexpr WallMicros kWallStart = 1'700'000'000'000'000;
/// The ttl of the last acquires. Every network here is fast enough for it.
inline constexpr Nanos kLastTtl = std::chrono::seconds(2);

// The names that clients use when they need several locks at once: see sim_several.h.
inline constexpr const char* kSemaphore = "places";
inline constexpr int kPlaces = 3;
inline constexpr int kNames = 3;
inline constexpr const char* kLead = "lead";
/// The lock that readers and writers share. Not one of Plan::resources.
inline constexpr const char* kSharedName = "shared";

/// The prefix that a sidecar adds to a resource: lock||APPID||
inline constexpr const char* kDaprKeys = "lock||sim||";

struct NodePlan {
    ServerTraits server;
    Time base = 0, jitter = 0;  ///< the time from the client to the node
    bool by_name = false;
    /// The name also has an address where nobody answers, and it comes first.
    bool unresponsive_address = false;
    bool unix_socket = false;
    enum class Secret : std::uint8_t { none, uri, file, variable } secret = Secret::none;
    bool no_kill = false;
    bool no_info = false;
    bool no_tracking = false;
    bool no_mark = false;  ///< Only in scenarios with a Stage.
    ConditionalDelete conditional_delete = ConditionalDelete::none;
};

struct ProcessPlan {
    ProcessTraits traits;
    Time longest_lag = 0;
    ServiceOptions options;
};

struct ClientPlan {
    int process = 0;
    int operations = 0;
};

struct Plan {
    std::uint64_t seed = 0;
    bool strict = true;                      ///< No fault of this run may lead to two holders.
    bool no_kill = false;                    ///< No server of this run allows CLIENT KILL.
    RestartGuard guard = RestartGuard::off;  ///< The same for every process.
    bool dapr = false;  ///< The only node is a Dapr sidecar with a server behind it.
    std::vector<NodePlan> nodes;
    /// If not empty, clients have these nodes, and `nodes` lists the servers behind them. Several
    /// URIs are separated by spaces.
    std::string uri;
    std::vector<ProcessPlan> processes;
    std::vector<ClientPlan> clients;
    int vendors = 0;                 ///< Clients of other vendors.
    bool guesses_new_names = false;  ///< Every acquire tries rule F9, not only after a streak.
    int sharers = 0;                 ///< Clients that read and write under the lock kSharedName.
    std::string prefix;              ///< The same for every process.
    std::vector<std::string> resources;
    /// All clients use the first `ordinary` resources. The others are for `several`.
    std::size_t ordinary = 0;
    std::vector<int> several;  ///< The process of each client that needs several locks at once.
    std::vector<Nanos> ttls;   ///< clients choose one of these
    Time busy = 0;             ///< Until then, clients begin new operations.
    std::uint32_t drift_ppm = 10'000;
    NetworkTraits network;
    std::vector<Fault> faults;

    /// The number of nodes that clients have.
    std::size_t voters() const noexcept {
        return uri.empty() ? nodes.size()
                           : 1 + static_cast<std::size_t>(std::ranges::count(uri, ' '));
    }
    /// A resource's key on the servers.
    std::string key(const std::string& resource) const {
        return dapr ? kDaprKeys + resource : prefix + resource;
    }
    /// How much of this TTL a holder may trust one round for: rule E8.
    Nanos trusted(Nanos ttl) const noexcept;
    int quorum() const noexcept { return static_cast<int>(nodes.size()) / 2 + 1; }
    /// Whether restarts without the data excuse nothing, because rule G1 protects every lock.
    bool quarantined() const noexcept;
    /// The excuse for a lock that this node has lost. Empty if rule G1 protects it.
    std::string_view why_unguarded(int node) const noexcept;
    /// Whether holders restore and renew their locks during a quarantine: rule G7.
    bool trusts_holders() const noexcept {
        return guard == RestartGuard::automatic && voters() == 1;
    }
    /// Whether two clients may hold a lock at once after this fault, without a mistake of ours.
    bool excuses(FaultKind kind) const noexcept;
    /// For how long a server may have no vote after a restart, by any clock of the run.
    Time quarantine_span() const noexcept;

    static Plan draw(std::uint64_t seed);
};

/// Turns a plan into one with a Dapr sidecar. Only its faults are still to be drawn
/// (plan_dapr.cpp).
void become_dapr(Plan& plan, Random& random);

/// May turn a plan into one in which many clients of a process wait for one resource, and in which
/// some servers send no notifications. Only its faults are still to be drawn (plan_waiting.cpp).
void draw_waiting(Plan& plan, Random& random);
/// Draws the prefix, the labels, and how each server deletes a lock (plan_keys.cpp).
void draw_keys(Plan& plan);
/// May add clients that need several locks at once (plan_several.cpp).
void draw_several(Plan& plan, Random& random);
/// Adds faults of the second connections (plan_waiting.cpp).
void draw_notification_faults(Plan& plan, Random& random);

/// Adds what administrators do to servers (plan_faults.cpp).
void draw_operators_faults(Plan& plan, Random& random);

/// May add faults in which servers with the default guard lose locks (plan_faults.cpp).
void draw_losses(Plan& plan);

/// Draws the other faults. Everything else must be drawn before (plan_faults.cpp).
void draw_faults(Plan& plan, Random& random);

/// The time limit of a round with this ttl: rule T5.
Nanos round_limit(const ServiceOptions& options, Nanos ttl) noexcept;

/// How far clocks may be off, in ppm, so that the drift of rule T2 covers the fastest server and
/// the slowest client.
std::int64_t most_ppm(std::uint32_t drift_ppm) noexcept;

}  // namespace quorumlock::sim
