// What clients share about restarts, through a record on each server: which processes were part of
// a first start, and how long a quarantine the locks in use need. This is one client's copy, merged
// from all servers. No I/O. Rules G3 and G4.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/server_identity.h>
#include <quorumlock/time.h>

namespace quorumlock::protocol {

/// Rounds a TTL up, so that all clients together need few entries. A TTL above 1 s is at most
/// doubled.
Nanos rounded_for_record(Nanos ttl);

class RestartRecord {
  public:
    /// Adds what a server has. Entries that this version does not know are left out.
    void merge(std::span<const nodes::RecordEntry> entries, Instant now);
    /// All entries that have not expired, to be sent to the servers.
    std::span<const nodes::RecordEntry> entries(Instant now);

    /// Records that these server processes started together, so they may grant locks at once. The
    /// entry outlasts `span`, the time for which clients would otherwise quarantine them.
    void add_first_start(std::span<const std::string_view> run_ids, Nanos span, Instant now);
    bool has_first_start() const;
    bool in_first_start(std::string_view run_id) const;

    /// Locks that need a quarantine of `span` are in use. The entry outlives all that are granted
    /// or extended within `span` from now.
    void add_use(Nanos span, Instant now);
    /// The longest quarantine needed by the locks that were in use at `instant`. Zero: none were.
    Nanos span_needed_at(Instant instant) const;

  private:
    void add(nodes::RecordEntry entry);
    void drop_expired(Instant now);

    std::vector<nodes::RecordEntry> entries_;
};

}  // namespace quorumlock::protocol
