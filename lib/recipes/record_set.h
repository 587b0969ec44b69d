// The records of a job, as one read found them on all nodes. Rules O1 and O4.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lib/recipes/stored_run.h"
#include "lib/service/handles/service_ref.h"

namespace quorumlock::detail {

class RecordSet {
  public:
    /// One text of one record, and the nodes that have it.
    struct Version {
        std::string name{};
        nodes::Mark mark{};  ///< Its expiry is the median of the nodes' copies.
        NodeSet nodes{};
        std::optional<StoredRun> run{};  ///< Empty for a plain record.
    };

    RecordSet(ServiceRef service, MarkReplies replies);

    /// Returns an error unless a majority has answered. Only then does a missing record prove that
    /// there was no such run.
    std::optional<Error> check() const;
    /// Returns true if asking again cannot help.
    bool hopeless() const;
    /// Returns true if a node will not answer until somebody changes it.
    bool has_refusal() const noexcept { return !replies_.refusing.empty(); }

    /// Newest first.
    const std::vector<Version>& versions() const noexcept { return versions_; }
    /// Returns null if no node has the record.
    const Version* newest(std::string_view name) const;
    /// Returns true if a later run counts instead of this version's run (rule O3).
    bool is_replaced(const Version& version) const;
    /// Returns the run in the record under the job's own name, unless the history has or had it.
    /// LockService::record_run() writes only this record.
    std::optional<StoredRun> plain_run(std::string_view job) const;
    /// Returns the copies of a record that were read, and those that restore() adds.
    std::vector<MarkWrite> copies_of(std::string_view name) const;
    /// Returns the latest expiry of these records on any node. A new version must expire later to
    /// be sure to replace them.
    Instant latest_end(const std::vector<std::string>& names) const;

    /// Writes the newest version of each record to the nodes that lack it. The operation is done
    /// when they have replied, and fails if one has not stored it. It continues if you drop it.
    Operation<void> restore() const;

  private:
    std::vector<MarkWrite> missing_copies() const;
    bool is_disputed(const Version& version) const;

    // `plain` is a version of the plain record, which has no number.
    const Version* full_record_of(const Version& plain) const;
    bool has_left_history(const Version& plain) const;
    bool is_outdated(const Version& plain) const;

    ServiceRef service_;
    MarkReplies replies_;
    Instant now_;
    std::vector<Version> versions_;
};

Operation<RecordSet> read_records(const ServiceRef& service, std::vector<std::string> names,
                                  Nanos delay = Nanos{0});

/// Returns true if so many nodes refuse that asking again cannot bring a majority.
bool is_hopeless(const ServiceRef& service, const MarkReplies& replies);
/// Returns true if the numbers and a clock agree that `run` came later (rule O3).
bool is_later_run(const StoredRun& run, const StoredRun& than);
/// The error if too few nodes have stored the result of a run.
Error not_recorded_error(const MarkReplies& replies, bool run_counts);

}  // namespace quorumlock::detail
