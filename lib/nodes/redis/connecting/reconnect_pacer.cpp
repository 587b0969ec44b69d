#include "lib/nodes/redis/connecting/reconnect_pacer.h"

#include <algorithm>

namespace quorumlock::nodes {

namespace {

/// A reply that takes this long shows overload.
constexpr Nanos kLateReply = std::chrono::seconds(1);
constexpr Nanos kMaxFailurePause = std::chrono::seconds(1);

}  // namespace

// ---- an attempt ----

void ReconnectPacer::on_dialing(Instant now) {
    switch (std::exchange(state_, State::dialing)) {
        case State::fresh:
        case State::working:
            outage_began_ = now;
            break;
        case State::dialing:
        case State::refused:
        case State::accepted:
        case State::answered:
            break;
    }
    waiting_since_ = outage_began_;
    spared_.clear();
    // A port that is forwarded to a server that is still starting may swallow a first connection.
    has_early_probe_ = !is_server_known_ && !was_slow(now);
}

void ReconnectPacer::advance(State state) noexcept { state_ = std::max(state_, state); }

void ReconnectPacer::on_accepted(Instant now) {
    advance(State::accepted);
    silent_since_ = now;
}

void ReconnectPacer::on_answered() noexcept {
    advance(State::answered);
    is_server_known_ = true;
    has_early_probe_ = false;
}

void ReconnectPacer::on_closed(bool by_peer) noexcept {
    if (by_peer) advance(State::refused);
}

void ReconnectPacer::on_working() noexcept {
    advance(State::working);
    has_knock_answer_ = false;
    silence_limit_ = kLongestSilence;
    is_this_wait_late_ = false;
}

// ---- a silent connection ----

void ReconnectPacer::on_question(const std::string& address, Instant now) {
    waiting_since_ = now;
    spared_.clear();
    spare(address, now);
    // A NAT may have forgotten the idle connection. But overload is more likely if it has just
    // happened, and a probe for each slow reply would prolong it.
    has_early_probe_ = !was_slow(now);
}

void ReconnectPacer::on_heard(Instant now) {
    const Nanos delay = now - std::exchange(silent_since_, now);
    if (delay < kLateReply) return;
    // The fleet has sent probes during that delay, so the next reply may take several times as
    // long.
    overloaded_until_ = std::max(overloaded_until_, now + std::min(3 * delay, kLongestOverload));
    is_this_wait_late_ = true;
}

void ReconnectPacer::on_resumed(Instant now) {
    spared_.clear();
    silent_since_ = now;
}

bool ReconnectPacer::on_overdue(Instant now) {
    slow_until_ = now + kLongestSilence;
    if (now < silent_since_ + silence_limit_ || is_overloaded(now)) return false;
    silence_limit_ = std::min(2 * silence_limit_, kLongestOverload);
    return true;
}

// ---- probes beside it ----

bool ReconnectPacer::on_urged(Urgency urgency, Instant now) {
    urged_until_ = now + kMinProbePause;
    // If the server is working on this very connection, a holder's probe would queue up behind it.
    // Those of a fleet would delay the renewals until the locks expire.
    if (urgency.lock_expires && !(is_this_wait_late_ && is_overloaded(now))) {
        spared_.clear();
        return true;
    }
    return now - std::max(silent_since_, probed_at_) >= urgency.silence_timeout;
}

const std::vector<std::string>& ReconnectPacer::begin_probe(bool is_accepted, Instant now) {
    probed_at_ = now;
    if (is_accepted && std::exchange(has_early_probe_, false)) {
        slow_until_ = now + kLongestSilence;
        spared_.clear();
    }
    if (now >= spared_until_ && !is_overloaded(now)) spared_.clear();
    return spared_;
}

void ReconnectPacer::spare(const std::string& address, Instant now) {
    spared_.push_back(address);
    postpone_probe(now);
}

void ReconnectPacer::postpone_probe(Instant now) {
    spared_until_ = now + pause_before_probe(now - waiting_since_, random_());
}

// ---- knocks ----

void ReconnectPacer::on_knock_answered(Instant now) {
    has_knock_answer_ = true;
    postpone_probe(now);
}

void ReconnectPacer::spare_after_knock(const std::string& address, Instant now) {
    spared_.push_back(address);
    if (!has_knock_answer_) spared_until_ = now + pause_before_knock(now - waiting_since_);
}

// ---- after a failure ----

Nanos ReconnectPacer::pause_after_failure(Instant now) const {
    switch (state_) {
        case State::fresh:
        case State::dialing:
        case State::refused:
        case State::accepted:
            // This has cost the server nothing. Clients must be back within the probation of a
            // restarted server (rule G11).
            return Nanos{0};
        case State::answered:
        case State::working:
            break;
    }
    // This delays the recovery by at most a tenth of the outage.
    return std::min((now - outage_began_) / 10, kMaxFailurePause);
}

void ReconnectPacer::on_failed(CauseClass why, Instant greeted_at, Instant now) {
    const Nanos pause = pause_after_failure(now);
    if (why == CauseClass::not_primary) {
        // A replica is healthy, and callers are waiting for its promotion.
        retry_from_ = greeted_at + std::clamp(pause, kBetweenLogins, 2 * kBetweenLogins);
    } else if (!needs_a_person(why)) {
        retry_from_ = std::max(retry_from_, now + pause);
    }
}

Instant ReconnectPacer::on_failover_pending(Nanos waited, Instant now) {
    retry_from_ = now + kBetweenLogins;
    return now + std::clamp<Nanos>(waited / 10, std::chrono::milliseconds(50), kMaxFailurePause);
}

/// Attempts that have skipped the back-off don't lengthen it, or a short outage would leave the
/// longest one behind.
Instant ReconnectPacer::back_off(CauseClass why, Instant now) {
    Backoff& backoff = needs_a_person(why) ? rejected_backoff_ : unreachable_backoff_;
    if (now >= back_off_end_ || why == CauseClass::rejected)
        back_off_end_ = now + backoff.take(random_());
    return std::max(back_off_end_, retry_from_);
}

Instant ReconnectPacer::earliest_attempt(Instant now) const noexcept {
    return std::max(now, retry_from_);
}

/// A replica is not a wrong address: it may be promoted at any time.
bool ReconnectPacer::keeps_back_off(CauseClass why) noexcept {
    return needs_a_person(why) && why != CauseClass::not_primary;
}

bool ReconnectPacer::pause_after(CauseClass why, Instant now) {
    // A new password must be tried at once. A connection that had worked is not a failed attempt.
    if (needs_a_person(why) || state_ == State::fresh || state_ == State::working) return false;
    paused_until_ = now + pause_after_failure(now);
    return true;
}

// ---- a node's ready connection ----

void ReconnectPacer::on_ready() {
    unreachable_backoff_.reset();
    rejected_backoff_.reset();
    back_off_end_ = {};
    earliest_ping_ = std::max(earliest_ping_, overloaded_until_);
}

/// The pings of a fleet would delay a slow server's next replies, and so cause more pings. A pause
/// that doubles each time breaks that cycle.
void ReconnectPacer::on_needless_ping(Instant silent_since, Instant now) {
    const bool is_repeated = silent_since - 2 * ping_pause_ < earliest_ping_;
    const Nanos least = is_repeated ? 2 * ping_pause_ : Nanos{0};
    // One long stall is no such cycle, and must not hide a later failover.
    const Nanos first = std::min(now - silent_since, kMinProbePause);
    ping_pause_ = std::min(std::max(first, least), kLongestSilence);
    earliest_ping_ = std::max(earliest_ping_, now + ping_pause_);
}

}  // namespace quorumlock::nodes
