// What a run measured, in detail: when each step ended and how long it took, and each server's
// answers.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <quorumlock/cause.h>
#include <quorumlock/error.h>

#include "tools/cli/bench/role.h"
#include "tools/cli/bench/timeline.h"

namespace quorumlock::cli {

/// The times of one cycle, on bench_now()'s clock.
struct CycleTimes {
    std::int64_t started = 0;  ///< With --rate: when it should have started.
    std::int64_t granted = 0;  ///< Or when the acquire failed.
    std::int64_t left = 0;     ///< When the release began.
    std::int64_t ended = 0;
    bool acquired = true;
    std::optional<Error> error{};  ///< Why it failed. It means nothing in a cycle that succeeded.
};

enum class ServerState : std::uint8_t {
    ready,
    down,          ///< It cannot be reached.
    disconnected,  ///< The connection broke, and no attempt to replace it has failed.
    silent,        ///< It is connected, but sends nothing.
    quarantined,
    refusing,   ///< It grants no locks to anybody, for example without free memory.
    rejecting,  ///< It refuses this client's password or permissions.
};

/// Whether an error of this kind stays until a person acts.
constexpr bool needs_help(CauseClass kind) {
    return needs_a_person(kind) || kind == CauseClass::no_space;
}

/// A time in which a server could not vote, on bench_now()'s clock.
struct Absence {
    std::int64_t from = 0, until = 0;
    ServerState state = ServerState::down;
    Cause cause{};
};

/// Equal for causes that differ only in details, such as a time or the name of a lock.
/// `reply`: the server's own words, if it has sent an error.
std::string sort_of(CauseClass kind, std::string_view reply);

/// The failed requests of a server that have one sort of cause.
struct Failures {
    Cause cause;  ///< Of the first.
    Timeline when{};
};

struct ServerRecord {
    std::string name, kind, version;
    Timeline answers;                 ///< From each question to its answer, without our own pauses.
    std::uint64_t unanswered = 0;     ///< Questions that failed or were given up.
    Timeline failures{};              ///< When they did.
    std::vector<Failures> causes{};   ///< The same, divided by why they did.
    std::vector<Absence> absences{};  ///< Including the warm-up. Those of processes may overlap.
    std::optional<NodeReport> failed_renewal{};  ///< Of a lock that it did not renew later.
    std::vector<ServerRecord> shards{};  ///< The primaries of a cluster that were asked, by name.

    /// Adds the record that another process has of the same server, or another part of the run.
    void merge(const ServerRecord& other);
    /// `at`: since the counting began.
    void add_failure(std::int64_t at, const Cause& cause);
    /// Adds the shard if it is new.
    ServerRecord& shard(const std::string& its_name);
    bool is_cluster() const { return kind == "cluster"; }
};

struct RunError {
    std::string text;  ///< Empty: there was none.
    bool needs_a_person = false;
    std::string sort{};  ///< Equal for errors with the same code, server and sort of cause.

    void keep_worse(const RunError& other) {
        if (text.empty() || (other.needs_a_person && !needs_a_person)) *this = other;
    }
};

/// The cycles that failed in the same step with one sort of error.
struct CycleErrors {
    RunError first;
    bool acquired = false;  ///< Their release failed.
    std::uint64_t count = 0;
};

/// How a run with one --rate kept its schedule.
struct Pace {
    double rate = 0;        ///< Cycles per second. 0: the run had no such rate.
    std::int64_t late = 0;  ///< By how much the last cycle started late.
    int busy_workers = 0;   ///< All workers, if a cycle had to wait for one. Otherwise 0.
};

/// One step of --rate A..B.
struct RampStep {
    double rate = 0, reached = 0;  ///< Cycles per second: requested, and reached.
    std::uint64_t p10 = 0, p50 = 0, p99 = 0, max = 0;
    bool slow = false;         ///< p99 is above the limit.
    bool behind = false;       ///< Its cycles started late.
    std::string error{};       ///< Why a cycle failed; empty: none failed.
    std::uint64_t failed = 0;  ///< Cycles.
    std::uint64_t limit = 0;   ///< For p99.
    std::int64_t began = 0;    ///< Since the counting began.
    bool broke() const noexcept { return slow || behind || !error.empty(); }
};

/// Without a quorum, an acquire fails at once, which would improve the percentiles. So it counts
/// until the next grant, which is when a caller that tried again would have got its lock.
struct BenchRecord {
    std::int64_t began = 0;     ///< When the counting began, on bench_now()'s clock. 0: not yet.
    std::int64_t length = 0;    ///< Of the counting.
    Timeline cycle, failed;     ///< The cycles that succeeded, and the others.
    Timeline acquire, release;  ///< They include those that failed.
    std::vector<ServerRecord> servers;
    std::vector<RampStep> steps;
    Pace pace;
    RunError error;  ///< The first, or the first that needs a person. Also from the warm-up.
    std::vector<CycleErrors> cycle_errors;  ///< Why those in `failed` did.
    Timeline pauses;          ///< Those of this process, or of the one that was paused the most.
    std::int64_t paused = 0;  ///< Their total length.
    double cpu_us = 0;
    int max_holders = 0;  ///< The most readers or slots at once. 0: not measured.
    /// With --readers, the same cycles again for each of kBenchRoles that takes part.
    std::vector<BenchRecord> roles;

    /// Failed cycles that are not counted yet. Those of one millisecond share an entry.
    std::deque<std::pair<CycleTimes, std::uint64_t>> unsettled;

    /// `well`: without an error.
    void add(const CycleTimes& times, bool well) {
        if (times.acquired) {
            if (!unsettled.empty()) settle(times.granted);
            acquire.add(times.granted - began, times.granted - times.started);
            release.add(times.ended - began, times.ended - times.left);
        }
        if (!well) return add_failure(times);
        cycle.add(times.ended - began, times.ended - times.started);
    }
    /// Also adds it to the record of its role, if there is one.
    void add(const CycleTimes& times, bool well, BenchRole role);
    void add_failure(const CycleTimes& times);
    /// Has no text and a count of 0 if no cycle failed.
    CycleErrors most_frequent_error() const;
    /// Counts the cycles that have failed until `now`: the time of a grant, or the end of the run.
    void settle(std::int64_t now);
    /// Whether cycles started on a schedule, and so also while others were stuck.
    bool has_rate() const { return pace.rate > 0 || !steps.empty(); }
    /// Whether they succeeded or not.
    LatencyHistogram all_cycles() const;
    /// Successful cycles per second, in a run of this length.
    double throughput(double seconds) const;
    /// With a Pace: the same, but without the time that the last cycle needs at any rate.
    double rate_reached(std::int64_t elapsed) const;
    /// With a Pace: whether the starts of the cycles had fallen behind their schedule at the end.
    bool started_late() const;
    /// Adds the record of another thread or process that began at the same time.
    void merge(BenchRecord& other);

    /// The record in the form in which it is sent to another process.
    std::string to_bytes();
    static BenchRecord from_bytes(const std::string& bytes);
};

}  // namespace quorumlock::cli
