#include "tools/cli/bench/server_log.h"

#include <algorithm>
#include <utility>

namespace quorumlock::cli {

namespace {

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

}  // namespace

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
    } else if (cause != nullptr) {
        if (cause->kind == CauseClass::closed) return;
        const ServerState state = state_for(cause->kind);
        if (node_ready_ && (state == ServerState::refusing || state == ServerState::rejecting)) {
            on_reply(now, now - asked);
            if (shows_state && (state_ == ServerState::ready || cause->kind != CauseClass::busy))
                enter(state, now, *cause);
        }
        count_failure(asked, now, *cause);
    } else {
        count_failure(asked, now, {});
    }
    if (vote != NodeVote::failed && counts(asked)) batch_ = {asked, now, 1};
}

void ServerLog::on_timeout(std::int64_t asked, std::int64_t now) {
    static const Cause kTooLate{CauseClass::unresponsive, "no reply within --node-timeout"};
    overdue_since_ = std::min(overdue_since_, quiet_since_);
    // The time so far counts as its latency.
    on_answer(asked, now, NodeStep::inspect, NodeVote::unknown, &kTooLate);
}

void ServerLog::on_reply(std::int64_t now, std::int64_t round_trip) {
    if (now - quiet_since_ >= kLongSilence) end_silence(now);
    quiet_since_ = now;
    overdue_since_ = kNeverYet;
    on_round_trip(round_trip);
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

void ServerLog::on_state(std::int64_t now, bool ready, bool settled, const Cause& cause) {
    // A server is not down just because its first handshake takes longer than those of the others.
    if (std::exchange(connecting_, !ready && !settled) &&
        (ready || cause.kind == CauseClass::quarantined)) {
        state_ = ServerState::ready;
    }
    const ServerState state = ready ? ServerState::ready : state_for(cause.kind);
    enter(connecting_ ? ServerState::down : state, now, cause);
    node_ready_ = ready;
}

void ServerLog::finish(std::int64_t now) {
    end_batch();
    if (now - quiet_since_ >= kLongSilence) end_silence(now);
    enter(ServerState::ready, now, {});
    finished_ = true;
}

bool ServerLog::counts(std::int64_t asked) const noexcept {
    return !finished_ && asked >= counted_.from.load(std::memory_order_relaxed) &&
           asked < counted_.until.load(std::memory_order_relaxed);
}

void ServerLog::count_failure(std::int64_t asked, std::int64_t now, const Cause& cause) {
    if (!counts(asked)) return;
    if (cause.kind == CauseClass::unresponsive) {
        // After a pause of this process, time limits run out before the replies are read.
        const std::int64_t since = state_ == ServerState::silent ? open_.from : overdue_since_;
        if (mostly_paused(std::min({since, quiet_since_, asked}), now)) return;
        // The node may be ready again by the time that it answers the requests of that moment.
        if (state_ == ServerState::ready && mostly_paused(now - kLongSilence, now)) return;
    }
    ++record_.unanswered;
    record_.failures.add(now - counted_.from, 0);
    if (record_.failure.kind == CauseClass::none ||
        (needs_help(cause.kind) && !needs_help(record_.failure.kind))) {
        record_.failure = cause;
    }
}

void ServerLog::end_batch() {
    const auto [asked, answered, count] = std::exchange(batch_, {});
    if (count == 0) return;
    std::int64_t took = answered - asked;
    if (took >= kWorthSaying) {
        // A distant server's reply travels during a pause too.
        took = std::max(took - pauses_.within(asked, answered), std::min(took, fastest_));
    }
    record_.answers.add(answered - counted_.from, took, count);
}

void ServerLog::enter(ServerState state, std::int64_t now, const Cause& cause) {
    if (state == state_) {
        if (needs_help(cause.kind) && !needs_help(open_.cause.kind)) open_.cause = cause;
        return;
    }
    std::int64_t from = now;
    // The node reports a silence only when a time limit has passed.
    if (state_ == ServerState::ready && state == ServerState::silent) {
        from = std::min(overdue_since_, owed_ > 0 ? quiet_since_ : now);
    }
    open_.until = now;
    // The connection broke because the server went down.
    if (state_ == ServerState::disconnected && state == ServerState::down) {
        from = open_.from;
    } else if (state_ != ServerState::ready && !(is_busy() && now - open_.from < kLongSilence)) {
        keep(std::move(open_));
    }
    state_ = state;
    open_ = {from, now, state, cause};
    trip_before_ = last_trip_;
    quiet_since_ = now;
    overdue_since_ = kNeverYet;
}

/// With long timeouts, the node stays ready while its server is frozen.
void ServerLog::end_silence(std::int64_t now) {
    if (state_ != ServerState::ready || owed_ == 0) return;
    if (now - quiet_since_ - pauses_.within(quiet_since_, now) < kLongSilence) return;
    trip_before_ = last_trip_;
    keep({quiet_since_, now, ServerState::silent, {}});
}

bool ServerLog::mostly_paused(std::int64_t from, std::int64_t until) const {
    const std::int64_t paused = pauses_.within(from, until), running = until - from - paused;
    return running < paused && running < kLongSilence;
}

void ServerLog::keep(Absence absence) {
    constexpr std::size_t kMaxAbsences = 4096;  // Later ones show only as failed requests.
    if (finished_ || record_.absences.size() == kMaxAbsences) return;
    if (absence.state == ServerState::silent) {
        const std::int64_t running =
            absence.until - absence.from - pauses_.within(absence.from, absence.until);
        const bool only_distant = !much_more(running, trip_before_, kWorthSaying);
        if (only_distant || mostly_paused(absence.from, absence.until)) return;
    }
    record_.absences.push_back(std::move(absence));
}

}  // namespace quorumlock::cli
