// Turns results and events into one entry of the trace, with all their fields.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include <quorumlock/detail/job_turn.h>
#include <quorumlock/jobs.h>
#include <quorumlock/lock_service.h>
#include <quorumlock/named_locks.h>
#include <quorumlock/observer.h>

#include "tests/sim/world/sim_process.h"

namespace quorumlock::sim {

class Entry {
  public:
    /// Adds the fields to the trace. Their text is made only if the run is recorded as text.
    template <class... Fields>
    static void note(SimProcess& process, const Fields&... fields) {
        Entry entry(process);
        entry.all(fields...);
        entry.finish();
    }

  private:
    explicit Entry(SimProcess& process)
        : process_(process), telling_(process.world().trace().telling()) {}
    void finish();

    template <class... Fields>
    void all(const Fields&... fields) {
        (add(fields), ...);
    }
    template <class T>
    requires std::is_integral_v<T> || std::is_enum_v<T>
    void add(T value) { number(static_cast<std::int64_t>(value)); }
    template <class T>
    void add(const std::optional<T>& value) {
        value ? add(*value) : add("-");
    }
    template <class T>
    void add(const std::vector<T>& values) {
        for (const T& each : values) all("[", each, "]");
    }
    template <class T>
    void add(const Result<T>& result) {
        if (!result.has_value()) return add(result.error());
        add("ok");
        if constexpr (!std::is_void_v<T>) add(*result);
    }

    void number(std::int64_t value);
    void add(std::string_view text);
    void add(Nanos time);
    void add(Instant time) { add(time.time_since_epoch()); }
    void add(Errc code) { add(errc_name(code)); }
    void add(NodeVote vote) { add(node_vote_name(vote)); }
    void add(const Error& error);
    void add(const NodeReport& report);
    void add(const Lock& lock);
    void add(const Inspection& inspection);
    void add(const NodeInspection& node);
    void add(const NodeInfo& node);
    void add(const Run& run);
    void add(const Once& once);
    void add(const Execution<void>& execution) { add(execution.ran()); }
    void add(const detail::JobTurn& turn);
    void add(const RunRecord& run);
    void add(const JobHistory& history);
    void add(const ObservedEvent& event);

    SimProcess& process_;
    const bool telling_;
    std::uint64_t hash_ = 0;
    std::string text_;
};

/// The service's recorder cannot see the results of jobs and executions, because an operation
/// stores them without their type. So this notes such a result when the program takes it.
template <class T>
Operation<T> recorded(SimProcess& process, Operation<T> operation) {
    return detail::and_then<T>(std::move(operation), [&process](Result<T> result) {
        Entry::note(process, "result of a recipe:", result);
        return result;
    });
}

}  // namespace quorumlock::sim
