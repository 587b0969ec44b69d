#include "tools/cli/bench/server_log.h"

#include <algorithm>
#include <utility>

namespace quorumlock::cli {

namespace {

/// So many acquires in a row rarely all miss one shard of a cluster.
std::uint64_t votes_to_try(std::uint64_t shards) {
    constexpr std::uint64_t kPerOtherShard = 8, kMinShards = 3;
    return kPerOtherShard * (std::max(shards, kMinShards) - 1);
}

ServerState state_for(CauseClass kind) {
    switch (kind) {
        case CauseClass::unreachable:
            return ServerState::down;
        case CauseClass::unresponsive:
            return ServerState::silent;
        case CauseClass::quarantined:
            return ServerState::quarantined;
        case CauseClass::busy:
        case CauseClass::no_space:
        case CauseClass::not_primary:
            return ServerState::refusing;
        case CauseClass::rejected:
        case CauseClass::unsupported:
            return ServerState::rejecting;
        default:
            return ServerState::disconnected;
    }
}

bool mostly_paused(std::int64_t length, std::int64_t paused) {
    return length - paused < std::min(paused, kLongSilence);
}

}  // namespace

const Cause& timeout_cause() {
    static const Cause kTooLate{CauseClass::unresponsive, "no reply within --node-timeout"};
    return kTooLate;
}

void ServerLog::on_first_answer(std::int64_t asked, std::int64_t now, NodeStep step, NodeVote vote,
                                const Cause* cause) {
    end_batch();
    // Rule F9: the server has replied, but the lock was released before its vote could count.
    const bool uncounted =
        vote == NodeVote::unknown && cause != nullptr && cause->kind == CauseClass::busy;
    // Only an acquire shows whether a server grants locks: one without memory still releases them.
    const bool shows_state = step == NodeStep::acquire && node_ready_;
    if (vote < NodeVote::failed || uncounted) {
        on_reply(now, now - asked);
        if (shows_state || is_busy()) enter(ServerState::ready, now, {});
        if (shows_state && ++votes_ == votes_to_try(shards_)) shards_tried_at_ = asked;
    } else if (cause != nullptr) {
        if (cause->kind == CauseClass::closed) return;
        const ServerState state = state_for(cause->kind);
        if (node_ready_ && (state == ServerState::refusing || state == ServerState::rejecting)) {
            on_reply(now, now - asked);
            if (shows_state && (state_ == ServerState::ready || cause->kind != CauseClass::busy))
                enter(state, now, *cause);
        } else {
            failing_since_ = std::min(failing_since_, asked);
        }
        count_failure(asked, now, *cause);
    } else {
        count_failure(asked, now, {});
    }
    if (vote != NodeVote::failed && counts(asked)) batch_ = {asked, now, 1};
}

void ServerLog::on_timeout(std::int64_t asked, std::int64_t now) {
    overdue_since_ = std::min(overdue_since_, silent_since(asked));
    last_timeout_ = now;
    time_limit_ = now - asked;
    // The time so far counts as its latency.
    on_answer(asked, now, NodeStep::inspect, NodeVote::unknown, &timeout_cause());
}

void ServerLog::on_renewal(std::size_t lock, std::int64_t asked, std::int64_t now, std::int64_t ttl,
                           NodeVote vote, const Cause* cause) {
    const bool late = cause != nullptr && cause->kind == CauseClass::unresponsive;
    renewals_late_since_ = late ? std::min(renewals_late_since_, asked) : kNeverYet;
    if (vote == NodeVote::granted) {
        unrenewed_.erase(lock);
        return;
    }
    // The run measures its own memory. The locks that fail first are also the first to expire.
    constexpr std::size_t kMaxUnrenewed = 64;
    if (unrenewed_.size() == kMaxUnrenewed && !unrenewed_.contains(lock)) return;
    std::optional<NodeReport>& reason = unrenewed_[lock];
    if (vote < NodeVote::failed) {
        reason = NodeReport{record_.name, vote, "does not have the lock"};
    } else if (cause != nullptr) {
        // The last attempts before a lock expires have so little time that any server may be late.
        if (late && now - renewals_late_since_ < ttl / 4) return;
        reason = NodeReport{record_.name, vote, cause->text, cause->kind};
    }
}

void ServerLog::on_reply(std::int64_t now, std::int64_t round_trip) {
    if (round_trip >= kLongStall || now - quiet_since_ >= kLongSilence)
        end_silence(now - round_trip, now);
    if (round_trip >= kLongStall + farthest_shard_) last_slow_reply_ = now;
    quiet_since_ = now;
    failing_since_ = kNeverYet;
    // Other shards go on replying between a timeout and the node's report of the silence.
    if (!is_cluster_ || last_slow_reply_ == now || now - last_timeout_ >= kLongSilence)
        overdue_since_ = kNeverYet;
    // A reply that has waited for this process does not show the distance to the server. It still
    // excuses a silence below kLongSilence, because this process has work to catch up on.
    constexpr std::int64_t kCatchUp = kLongSilence / kTimesTheOthers;
    const bool waited =
        round_trip > kCatchUp && mostly_paused(round_trip, pauses_.at_ends(now - round_trip, now));
    on_round_trip(waited ? std::clamp(last_trip_, kCatchUp, round_trip) : round_trip);
}

void ServerLog::on_undone(std::int64_t now) {
    if (is_busy()) enter(ServerState::ready, now, {});
}

/// A busy server refuses every command. A healthy one may give that cause for a single acquire.
bool ServerLog::is_busy() const noexcept {
    return node_ready_ && state_ == ServerState::refusing && open_.cause.kind == CauseClass::busy;
}

void ServerLog::on_round_trip(std::int64_t round_trip) noexcept {
    fastest_ = std::min(fastest_, round_trip);
    last_trip_ = round_trip;
}

void ServerLog::on_state(std::int64_t now, bool ready, bool settled, const Cause& cause,
                         std::int64_t oldest) {
    // A cluster is unsettled again while it connects to a promoted replica.
    has_settled_ = has_settled_ || settled || ready;
    if (ready && node_ready_) return;  // Only a reply ends a refusal.
    if (oldest != kNeverYet) overdue_since_ = std::min(overdue_since_, silent_since(oldest));
    // A server is not down just because its first handshake takes longer than those of the others.
    if ((connecting_ || only_handshake_) && (ready || cause.kind == CauseClass::quarantined))
        state_ = ServerState::ready;
    connecting_ = !has_settled_;
    only_handshake_ = !ready && !settled && cause.kind != CauseClass::quarantined &&
                      (only_handshake_ || state_ == ServerState::ready);
    const ServerState state = ready ? ServerState::ready : state_for(cause.kind);
    enter(connecting_ ? ServerState::down : state, now, cause);
    node_ready_ = ready;
}

void ServerLog::finish(std::int64_t now) {
    end_batch();
    if (owed_ > 0) end_silence(quiet_since_, now);
    enter(ServerState::ready, now, {});
    for (const auto& [lock, reason] : unrenewed_) {
        if (reason && !finished_) record_.failed_renewal = reason;
    }
    finished_ = true;
}

bool ServerLog::counts(std::int64_t asked) const noexcept {
    return !finished_ && asked >= counted_.from.load(std::memory_order_relaxed) &&
           asked < counted_.until.load(std::memory_order_relaxed);
}

void ServerLog::count_failure(std::int64_t asked, std::int64_t now, const Cause& cause) {
    only_handshake_ = false;
    if (!counts(asked)) return;
    if (cause.kind == CauseClass::unresponsive) {
        // After a pause of this process, time limits run out before the replies are read.
        const std::int64_t since = state_ == ServerState::silent ? open_.from : overdue_since_;
        const std::int64_t from = std::min({since, quiet_since_, asked});
        if (mostly_paused(now - from, pauses_.within(from, now))) return;
        // The node may be ready again by the time that it answers the requests of that moment.
        if (state_ == ServerState::ready &&
            mostly_paused(kLongSilence, pauses_.within(now - kLongSilence, now))) {
            return;
        }
    }
    record_.add_failure(now - counted_.from, cause);
}

void ServerLog::end_batch() {
    const auto [asked, answered, count] = std::exchange(batch_, {});
    if (count == 0) return;
    std::int64_t took = answered - asked;
    if (took >= kWorthSaying) {
        // A distant server's reply travels during a pause too.
        took = std::max(took - pauses_.at_ends(asked, answered), std::min(took, fastest_));
    }
    record_.answers.add(answered - counted_.from, took, count);
}

void ServerLog::enter(ServerState state, std::int64_t now, const Cause& cause) {
    if (state == state_) {
        if (needs_help(cause.kind) && !needs_help(open_.cause.kind)) open_.cause = cause;
        return;
    }
    std::int64_t from = now, unseen_from = now;
    // The node reports a silence only when a time limit has passed.
    if (state_ == ServerState::ready && state == ServerState::silent) {
        from = std::min(overdue_since_, owed_ > 0 ? quiet_since_ : now);
        // That may be the limit of a request that on_ask() did not see.
        if (is_cluster_) unseen_from = now - time_limit_;
    }
    open_.until = now;
    // The connection broke because the server went down.
    if (state_ == ServerState::disconnected && state == ServerState::down) {
        from = open_.from;
    } else if (state_ != ServerState::ready && !(is_busy() && now - open_.from < kLongSilence)) {
        keep(std::move(open_), open_relapse_);
    }
    open_relapse_ = relapse_from(std::min(from, unseen_from));
    state_ = state;
    open_ = {from, now, state, cause};
    trip_before_ = last_trip_;
    quiet_since_ = now;
    overdue_since_ = kNeverYet;
}

/// Since when the server that owes this request has sent nothing. In a cluster, the prompt replies
/// may come from other shards, while slow ones show a shard that works through a backlog.
std::int64_t ServerLog::silent_since(std::int64_t asked) const noexcept {
    return is_cluster_ ? std::max(asked, last_slow_reply_) : quiet_since_;
}

/// Whether all replies between the end of `last` and `at` may have come from other shards.
bool ServerLog::shard_is_unproven(const Absence& last, std::int64_t at) const noexcept {
    // A handshake proves that a lost connection is back, and a missing reply that a silence is
    // over.
    if (last.state == ServerState::down || last.state == ServerState::disconnected) return false;
    if (last.cause.kind == CauseClass::none || last_slow_reply_ >= last.until) return false;
    return at < std::clamp(shards_tried_at_, last.until + kLongStall, last.until + kLongSilence);
}

/// If trouble that begins at `from` continues the last absence: the end of that one. Otherwise
/// kNeverYet. For example, a server that has paused its writes completes each handshake.
std::int64_t ServerLog::relapse_from(std::int64_t from) const noexcept {
    if (record_.absences.empty()) return kNeverYet;
    const Absence& last = record_.absences.back();
    const bool continues =
        failing_since_ <= last.until || (is_cluster_ && shard_is_unproven(last, from));
    return continues ? last.until : kNeverYet;
}

/// The node of a silent server is ready until a time limit passes, and again after a handshake.
void ServerLog::end_silence(std::int64_t asked, std::int64_t now) {
    if (state_ != ServerState::ready) return;
    const std::int64_t relapse = relapse_from(asked);
    const bool relapsed = relapse != kNeverYet;
    if (!relapsed && owed_ == 0) return;
    const std::int64_t from =
        relapsed ? std::max({asked, relapse, last_slow_reply_}) : silent_since(asked);
    if (now - from - pauses_.at_ends(from, now) < (relapsed ? kLongStall : kLongSilence)) return;
    trip_before_ = last_trip_;
    keep({from, now, ServerState::silent, {}}, relapse);
}

void ServerLog::keep(Absence absence, std::int64_t relapse) {
    constexpr std::size_t kMaxAbsences = 4096;  // Later ones show only as failed requests.
    std::vector<Absence>& all = record_.absences;
    if (finished_ || all.size() == kMaxAbsences) return;
    if (absence.state == ServerState::silent) {
        const std::int64_t length = absence.until - absence.from;
        const std::int64_t paused = pauses_.at_ends(absence.from, absence.until);
        const std::int64_t distance = std::max(trip_before_, farthest_shard_);
        // A step may take two round trips. A multiple alone would hide seconds on a long route.
        const bool only_distant = !much_more(length - paused, distance, kWorthSaying) &&
                                  length - paused < 2 * distance + kLongSilence;
        if (only_distant || mostly_paused(length, paused)) return;
    }
    votes_ = 0;
    shards_tried_at_ = kNeverYet;
    if (relapse != kNeverYet && all.back().state == absence.state &&
        all.back().cause.kind == absence.cause.kind) {
        all.back().until = absence.until;
        return;
    }
    absence.from = std::min(absence.from, relapse);
    all.push_back(std::move(absence));
}

}  // namespace quorumlock::cli
