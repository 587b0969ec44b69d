// The commands with which a Redis node asks for a vote.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include <quorumlock/node.h>
#include <quorumlock/time.h>
#include <quorumlock/token.h>

#include "lib/nodes/redis/counter_start.h"
#include "lib/nodes/redis/plain_acquire.h"
#include "lib/nodes/redis/redis_scripts.h"
#include "lib/nodes/redis/young_counters.h"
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
/// prefix{resource}, or prefix:resource if the resource has a hash tag. So "a" and "{a}", which
/// have the same tag, get different keys.
std::string key_beside(std::string_view prefix, std::string_view resource);
/// The key of a job's mark.
std::string mark_key(std::string_view job);
/// The keys of a lock's readers, and of a waiting writer's announcement.
std::string readers_key(std::string_view resource);
std::string writer_key(std::string_view resource);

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

/// One ACQUIRE, RAISE, EXTEND, REPAIR or RELEASE.
struct VoteCommand {
    Step step = Step::release;
    bool by_text = false;       ///< The server does not know the script: rule N9.
    bool fence = false;         ///< acquire: increment the fencing counter.
    bool reports_more = false;  ///< acquire: a refusal reports the holder's remaining time.
    bool judges = false;  ///< acquire with a fence: start no counter if the server's clock is off.
    std::string_view resource{};
    const Token* token = nullptr;
    Nanos ttl{0};
    /// raise: the new value. acquire with a fence: this machine's wall clock in s.
    std::int64_t counter = 0;
    std::string_view note{};  ///< acquire, repair: stored with the token. May be empty.
    /// A reader's extend or release: name only the lock's key, as a writer does. Rule C5.
    bool alone = false;
    Proposal proposal{};    ///< acquire with a fence.
    bool restarts = false;  ///< acquire with a fence: a counter behind the clock starts again.
    Deletion deletion = Deletion::script;  ///< A writer's release.
    std::uint64_t question = 0;            ///< Ask::number, if the command is made from an Ask.

    /// The members that may differ between the servers that get the same question.
    auto wording() const noexcept {
        return std::tuple(question, by_text, fence, reports_more, judges, counter, alone,
                          proposal.number, proposal.max_lead, restarts, deletion);
    }
};

/// Composes these commands. The nodes of a service share one object; see count_from().
class RedisCommands {
  public:
    /// `retention`: a counter outlives its last use by at least this time (rule F4). `nodes`: how
    /// many the service has. `streak`: see PlainAcquire::kStreak.
    /// With 0, which only the simulation uses, every name counts as new and gets a proposal.
    explicit RedisCommands(Nanos retention, std::string prefix = {}, std::size_t nodes = 1,
                           int streak = PlainAcquire::kStreak)
        : prefix_(std::move(prefix)),
          retention_(retention),
          proposes_(nodes > 1),
          streak_(streak) {}
    Nanos counter_life() const noexcept { return 2 * retention_; }
    bool has_one_node() const noexcept { return !proposes_; }
    /// ServiceOptions::prefix. Resources begin with it already. All other keys need it in front.
    const std::string& prefix() const noexcept { return prefix_; }

    /// Fencing counters below `us` (microseconds of a server's wall clock) may lack the last
    /// counts, because the server has restarted or was promoted. Rule F3. The largest `us` applies
    /// to all servers, because they get the same bytes.
    void count_from(std::int64_t us) noexcept {
        counts_from_ = std::max(counts_from_, us);
        last_ = {};
    }

    CounterStart& counter_start() noexcept { return counter_start_; }
    /// The proposal for the server with this clock. A name whose counter is young needs none, nor
    /// does a single node, unless its clock lags (rule F11).
    Proposal propose(const Ask& ask, const ServerClock& clock, Instant now);
    /// A server has counted a grant.
    void note_count(std::string_view resource, std::int64_t number) noexcept {
        young_.note(resource, number);
    }

    /// Rule F9: returns true if a node with this history should acquire without a script.
    bool expects_new_name(const PlainAcquire& history) const noexcept;

    /// The result of these two is valid until the next call.
    std::string_view compose(const VoteCommand& command) {
        const bool known = command.question != 0 && command.wording() == last_wording_;
        return known && !last_.empty() ? last_ : compose_anew(command);
    }
    /// Rule F9: the SET that starts the resource's counter at this number.
    std::string_view compose_start(const Ask& ask, std::int64_t number);

  private:
    std::string_view compose_anew(const VoteCommand& command);
    std::string_view encode(const VoteCommand& command);
    void write_shared(const VoteCommand& command);
    template <class Write>
    auto with_counting(const VoteCommand& command, const Write& write) const;

    const std::string prefix_;
    const Nanos retention_;
    const bool proposes_;
    const int streak_;
    CounterStart counter_start_;
    YoungCounters young_;
    std::int64_t counts_from_ = 0;
    /// The servers are asked in turn, and mostly get the same bytes. Encoding these once gains 2
    /// to 4 % with five servers, reused names and 32 locks in flight.
    std::string_view last_;  ///< In room_. Empty: no command yet.
    decltype(VoteCommand{}.wording()) last_wording_;
    std::string_view last_start_;                            ///< In start_room_.
    std::pair<std::uint64_t, std::int64_t> last_start_key_;  ///< Its question and its number.
    std::string room_, start_room_;
    std::string value_;  ///< Token and note.
    std::string counter_key_;
};

}  // namespace quorumlock::nodes
