// Writes the record of one server: how long its replies took, and when it could not vote.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>

#include <quorumlock/error.h>

#include "tools/cli/bench/pauses.h"
#include "tools/cli/bench/record.h"

namespace quorumlock::cli {

/// The requests that are sent between these times count. Any thread.
struct CountedTime {
    std::atomic<std::int64_t> from = kNeverYet, until = kNeverYet;
};

/// The cause of a request that has reached its time limit.
const Cause& timeout_cause();

/// Reads no clock. Times are on bench_now()'s clock. A delay that a pause of this process explains
/// is not charged to the server.
class ServerLog {
  public:
    /// The arguments must outlive this.
    ServerLog(ServerRecord& record, const CountedTime& counted, const PauseLog& pauses)
        : record_(record), counted_(counted), pauses_(pauses) {}

    /// `probed`: for how long the server's reply to a probe has been overdue.
    void on_ask(std::int64_t now, std::int64_t probed = 0) noexcept {
        if (owed_++ == 0) quiet_since_ = std::min(std::max(quiet_since_, now - probed), now);
    }
    /// The node has answered a request. `cause` may be null.
    void on_answer(std::int64_t asked, std::int64_t now, NodeStep step, NodeVote vote,
                   const Cause* cause) {
        const bool joins = vote < NodeVote::failed && asked == batch_.asked &&
                           now == batch_.answered && state_ == ServerState::ready;
        if (joins) {
            ++batch_.count;
        } else {
            on_first_answer(asked, now, step, vote, cause);
        }
        --owed_;
    }
    /// A request has reached its time limit, and gets no answer.
    void on_timeout(std::int64_t asked, std::int64_t now);
    /// A request to renew a lock has ended. Call on_answer() or on_timeout() too.
    /// `lock` is a hash of its name.
    void on_renewal(std::size_t lock, std::int64_t asked, std::int64_t now, std::int64_t ttl,
                    NodeVote vote, const Cause* cause);
    /// The server has replied, perhaps to a request that on_ask() did not see.
    void on_reply(std::int64_t now, std::int64_t round_trip);
    /// The server has executed a release that on_ask() did not see.
    void on_undone(std::int64_t now);
    /// A handshake or a reply has shown the distance to the server.
    void on_round_trip(std::int64_t round_trip) noexcept;
    /// The node is a cluster, so a reply shows only that one of its shards works.
    /// `shards` is 0 if their number is not known.
    void on_cluster(std::int64_t farthest_shard, std::uint64_t shards = 0) noexcept {
        shards_ = shards;
        if (!std::exchange(is_cluster_, true)) farthest_shard_ = farthest_shard;
    }
    /// The node has reported its state. `settled`: its first attempt to connect has ended.
    /// `oldest`: when the oldest request without an answer was sent.
    void on_state(std::int64_t now, bool ready, bool settled, const Cause& cause,
                  std::int64_t oldest = kNeverYet);
    /// Completes the record. Later calls of any method change nothing in it.
    void finish(std::int64_t now);

  private:
    /// Requests of one write that were answered in one read. They are recorded together.
    struct Batch {
        std::int64_t asked = -1, answered = -1;
        std::uint64_t count = 0;
    };

    void on_first_answer(std::int64_t asked, std::int64_t now, NodeStep step, NodeVote vote,
                         const Cause* cause);
    bool is_busy() const noexcept;
    bool counts(std::int64_t asked) const noexcept;
    void count_failure(std::int64_t asked, std::int64_t now, const Cause& cause);
    void end_batch();
    void enter(ServerState state, std::int64_t now, const Cause& cause);
    std::int64_t silent_since(std::int64_t asked) const noexcept;
    bool shard_is_unproven(const Absence& last, std::int64_t at) const noexcept;
    std::int64_t relapse_from(std::int64_t from) const noexcept;
    void end_silence(std::int64_t asked, std::int64_t now);
    void keep(Absence absence, std::int64_t relapse);

    ServerRecord& record_;
    const CountedTime& counted_;
    const PauseLog& pauses_;
    Batch batch_;
    ServerState state_ = ServerState::ready;
    Absence open_;            ///< Unless the state is `ready`.
    bool node_ready_ = true;  ///< A ready node's server may still reply with errors.
    bool connecting_ = false, has_settled_ = false, is_cluster_ = false, finished_ = false;
    bool only_handshake_ = false;  ///< `open_` is a first handshake, and no request has failed.
    std::uint64_t owed_ = 0;
    std::int64_t quiet_since_ = 0;                  ///< While requests are owed.
    std::int64_t overdue_since_ = kNeverYet;        ///< The same, for those that have timed out.
    std::int64_t fastest_ = kNeverYet;              ///< Of all round trips.
    std::int64_t last_trip_ = 0, trip_before_ = 0;  ///< The second is that before `open_` began.
    std::int64_t failing_since_ = kNeverYet;  ///< The first request to fail since the last reply.
    std::int64_t open_relapse_ = kNeverYet;   ///< relapse_from() when `open_` began.
    std::int64_t renewals_late_since_ = kNeverYet;
    std::int64_t last_slow_reply_ = 0, last_timeout_ = 0;
    std::int64_t time_limit_ = 0;  ///< Of the last request that timed out.
    std::uint64_t shards_ = 0;
    std::int64_t farthest_shard_ = 0;           ///< Its round trip.
    std::uint64_t votes_ = 0;                   ///< On acquires, since the last absence.
    std::int64_t shards_tried_at_ = kNeverYet;  ///< When these were enough to reach each shard.
    /// The locks whose last renewal has failed, with the reason if that is the server's fault.
    std::map<std::size_t, std::optional<NodeReport>> unrenewed_;
};

}  // namespace quorumlock::cli
