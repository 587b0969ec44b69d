// How the runs of a job are stored. Each record is a nodes::Mark, a text with an expiry, under a
// name of its own:
//
//   JOB                      the run that counts now, as last_run() reads it: the plain record
//   JOB#quorumlock:last      the run that started last
//   JOB#quorumlock:success   the last successful run
//   JOB#quorumlock:failure   the last failed run
//   JOB#quorumlock:0 .. 11   the last runs, by their numbers
//   JOB#quorumlock:key=KEY   the run that counts for this run key
//
// Parallel runs also take the locks JOB#quorumlock:run=HASH and JOB#quorumlock:number.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/jobs.h>
#include <quorumlock/node.h>

namespace quorumlock::detail {

inline constexpr Nanos kShortestPeriod = std::chrono::seconds(1);
inline constexpr Nanos kLongestPeriod = std::chrono::hours(24 * 366);

/// For how long after its invocation a run without a key makes other callers skip. That is less
/// than the period, so the next scheduled call runs even if it comes a little early (rule O3).
constexpr Nanos counts_for(Nanos period) { return period / 6 * 5; }

struct StoredRun {
    std::uint64_t number = 0;  ///< One more than that of the run before.
    std::string id{};          ///< The beginning of its lock's token.
    std::string key_hash{};  ///< Only a parallel run has one. `id` is then that of the key's lock.
    RunOutcome outcome = RunOutcome::running;
    std::optional<int> exit_code{};
    /// Stored as the distance from the record's expiry, so the machines' wall clocks don't matter.
    Instant invoked{};
    Nanos waited{0};
    std::optional<Nanos> duration{};
    Nanos period{0};
    Nanos counts{0};    ///< Callers that are invoked before `invoked + counts` skip. 0: none do.
    Nanos started{0};   ///< By the runner's wall clock, in whole ms.
    std::string key{};  ///< The run key. A long one is truncated.
    std::string by{};

    /// True if a caller that was invoked at this instant skips the job because of this run
    /// (rule O3).
    bool covers(Instant caller) const { return counts > Nanos{0} && caller < invoked + counts; }
    /// Returns the time for which it covers new callers.
    Nanos counts_for(Instant now) const { return covers(now) ? invoked + counts - now : Nanos{0}; }
};

std::string last_name(std::string_view job);
std::string success_name(std::string_view job);
std::string failure_name(std::string_view job);
std::string history_name(std::string_view job, std::uint64_t number);
/// Returns the names of all records of a job, except those of its run keys.
std::vector<std::string> history_names(const std::string& job);
std::string key_name(std::string_view job, std::string_view key);
bool is_key_name(std::string_view name);

std::string key_hash(std::string_view key);
std::string key_lock_name(std::string_view job, std::string_view hash);
std::string numbering_lock_name(std::string_view job);

nodes::Mark mark_of(const StoredRun& run, Instant until);
/// Returns false if the run has no key, or if its record may have truncated it.
bool has_whole_key(const StoredRun& run);
/// Returns nullopt if the mark has another format.
std::optional<StoredRun> stored_run_in(const nodes::Mark& mark);

/// The mark under the job's own name: "1766013600000 host7, pid 4711".
nodes::Mark plain_mark_of(const Run& run, Instant now);
Run plain_run_in(const nodes::Mark& mark, Instant now);
/// Returns what such a mark says about its run.
StoredRun stored_run_of_plain(const nodes::Mark& mark, Instant now, Nanos wall);

}  // namespace quorumlock::detail
