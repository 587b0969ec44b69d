// What can go wrong in a simulated world, and the faults of one run.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/sim/world/clock.h"

namespace quorumlock::sim {

enum class FaultKind : std::uint8_t {
    // The network.
    delay,
    reset_before,  ///< The connection breaks, and the command is lost.
    reset_after,   ///< The connection breaks after the command was applied, and the reply is lost.
    /// The connection breaks for the client only. What it has sent is still under way.
    reset_client,
    half_open,
    partition,
    one_way,
    trickle,
    // The servers.
    freeze,
    slow,
    crash_keep,
    crash_lose,
    restart_storm,
    scripts_flushed,
    loading,
    out_of_memory,
    readonly,
    busy,
    misconf,
    password_changed,
    too_many_clients,
    garbage,
    odd_error,
    flushed,
    foreign_delete,
    // The clocks.
    wall_forward,
    wall_back,
    drift,
    drift_beyond,
    client_wall,
    // The clients.
    pause,
    suspend,
    death,
    entropy,
    lookup_fails,
    lookup_hangs,
    // A Dapr sidecar, in worlds that have one.
    sidecar_lies,     ///< Its Redis client loses a reply and asks again: "not yours", "not there".
    sidecar_errors,   ///< It returns 500, whether or not it did what it was asked.
    sidecar_late,     ///< It does what it was asked later, and out of order.
    sidecar_resets,   ///< Connections break before or after it did what it was asked.
    sidecar_garbage,  ///< It returns 200 with a body that is not a valid reply.
    sidecar_rejects,  ///< It returns 401.
    sidecar_restart,
    sidecar_freeze,
    // The second connections, over which servers send notifications.
    push_cut,       ///< They break.
    push_dead,      ///< Nothing passes on them any more, and neither side notices.
    push_stranger,  ///< Servers report a change of every key, although there was none.
    // What administrators do to servers.
    backup,         ///< A backup of all data. Then the connections break.
    half_a_permit,  ///< SET is forbidden on fencing counters.
};
inline constexpr int kFaultKinds = static_cast<int>(FaultKind::half_a_permit) + 1;
/// The kinds before this one may occur in a world with a sidecar.
inline constexpr int kSidecarFaultKinds = static_cast<int>(FaultKind::sidecar_freeze) + 1;
/// The kinds before this one may occur in a world without a sidecar.
inline constexpr int kCommonFaultKinds = static_cast<int>(FaultKind::lookup_hangs) + 1;

const char* fault_name(FaultKind kind) noexcept;
/// Whether two clients may hold a lock at once after this fault, without a mistake of ours: see the
/// promise in docs/internals/safety.md.
bool excuses(FaultKind kind) noexcept;
/// Whether it restarts or demotes a server, so that a quarantine may follow: rule G1.
inline bool is_guarded_against(FaultKind kind) noexcept {
    return kind == FaultKind::crash_keep || kind == FaultKind::crash_lose ||
           kind == FaultKind::restart_storm || kind == FaultKind::readonly;
}

/// A single fault of a run.
struct Fault {
    FaultKind kind = FaultKind::delay;
    Time start = 0;
    Time length = 0;          ///< 0: it has no duration.
    std::uint32_t nodes = 0;  ///< One bit each.
    std::uint32_t processes = 0;
    std::int64_t amount = 0;  ///< The meaning depends on the kind: see draw_amount().
    bool flag = false;        ///< Likewise.
    bool old_data = false;    ///< restart_storm: always with the data from its start.
};

/// For timelines: "delay of up to 20 ms, nodes 0 2, process 1".
std::string describe(const Fault& fault);

}  // namespace quorumlock::sim
