// The names of keys, and what the commands of all Redis nodes of a service have in common.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include <quorumlock/node.h>
#include <quorumlock/time.h>
#include <quorumlock/token.h>

#include "lib/nodes/redis/counter_start.h"
#include "lib/nodes/redis/redis_scripts.h"
#include "lib/protocol/new_names.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

/// The value of a lock's key: the token, or the token, a space and the holder's note. Scripts
/// compare only the token.
struct KeyValue {
    std::string_view token, note;
};
KeyValue split_value(std::string_view value) noexcept;

/// Returns true if there is a text between the first '{' and the next '}'. Redis Cluster hashes
/// only that text.
bool has_hash_tag(std::string_view name) noexcept;
/// The key of a resource's fencing counter: rule F6.
std::string counter_key(std::string_view resource);
void append_counter_key(std::string& to, std::string_view resource);
/// prefix{resource}, or prefix:resource if the resource has a hash tag. So "a" and "{a}", which
/// have the same tag, get different keys.
std::string key_beside(std::string_view prefix, std::string_view resource);
/// The key of a job's mark.
std::string mark_key(std::string_view job);
/// The keys of a lock's readers, and of a waiting writer's announcement.
std::string readers_key(std::string_view resource);
std::string writer_key(std::string_view resource);
/// The key of a note beside a lock. It begins like an announcement, which older ACLs allow.
std::string note_key(std::string_view resource, std::string_view token);

struct NodeOptions;
/// The key in which a server records its promotion. In a cluster, a hash tag follows.
std::string promotion_key(const NodeOptions& options);

/// Whole milliseconds, rounded up: a lease must not end on the server before it ends here.
std::int64_t whole_ms(Nanos ttl) noexcept;

/// How a lock is released. The numbers are the replies of scripts/find_delete.lua. Rule R5.
enum class Deletion : std::uint8_t { script, delex, delifeq };

/// Where a fencing counter should start. Rule F7.
struct Proposal {
    std::int64_t number = 0;  ///< 0: at the server's clock.
    Nanos max_lead{0};        ///< The server ignores a number that is further ahead of its clock.
};

/// The nodes of a service share one object; see count_from().
class RedisCommands {
  public:
    /// `retention`: a counter outlives its last use by at least this time (rule F4). `nodes`: how
    /// many the service has. `all_new`, for the simulation: every name is expected to be new.
    explicit RedisCommands(Nanos retention, std::string prefix = {}, std::size_t nodes = 1,
                           bool all_new = false)
        : prefix_(std::move(prefix)),
          retention_(retention),
          proposes_(nodes > 1),
          all_new_(all_new) {}
    Nanos counter_life() const noexcept { return 2 * retention_; }
    bool has_one_node() const noexcept { return !proposes_; }
    /// ServiceOptions::prefix. Resources begin with it already. All other keys need it in front.
    const std::string& prefix() const noexcept { return prefix_; }

    /// Fencing counters below `us` (microseconds of a server's wall clock) may lack the last
    /// counts, because the server has restarted or was promoted. Rule F3. The largest `us` applies
    /// to all servers, because they get the same bytes.
    void count_from(std::int64_t us) noexcept { counts_from_ = std::max(counts_from_, us); }
    std::int64_t counts_from() const noexcept { return counts_from_; }

    CounterStart& counter_start() noexcept { return counter_start_; }
    /// The proposal for the server with this clock. A single node needs none, unless its clock lags
    /// (rule F11).
    Proposal propose(const Ask& ask, const ServerClock& clock, Instant now);
    /// Rule F9: returns where an acquire without a script starts the counter, or 0 if the script is
    /// needed or likely to be.
    std::int64_t plain_start(bool expects_new, const Proposal& proposal, const ServerClock& clock,
                             Instant now) const;

  private:
    const std::string prefix_;
    const Nanos retention_;
    const bool proposes_;
    const bool all_new_;
    CounterStart counter_start_;
    std::int64_t counts_from_ = 0;
};

}  // namespace quorumlock::nodes
