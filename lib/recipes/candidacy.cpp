#include "lib/recipes/candidacy.h"

#include <algorithm>
#include <chrono>
#include <new>
#include <utility>

#include "lib/base/text.h"
#include "lib/recipes/campaign.h"

namespace quorumlock::detail {

namespace {

constexpr Nanos kFirstPauseAfterFailure = std::chrono::seconds(1);
constexpr Nanos kLongestPauseAfterFailure = std::chrono::seconds(16);
/// A failure this long after a term began is a new one, so the pauses start again.
constexpr Nanos kHealthyTerm = std::chrono::minutes(1);

bool is_transient(const Error& error) {
    const Errc why = error.code();
    return why != Errc::closed && why != Errc::invalid_argument && why != Errc::unsupported;
}

}  // namespace

Candidacy::Candidacy(const ServiceRef& service, std::string name, Nanos ttl,
                     std::function<void()> on_event)
    : service_(service), name_(std::move(name)), ttl_(ttl), on_event_(std::move(on_event)) {}

bool Candidacy::advance(Phase from, Phase to) {
    const std::lock_guard guard(mutex_);
    if (phase_ != from) return false;
    phase_ = to;
    return true;
}

void Candidacy::stand() {
    std::unique_lock guard(mutex_);
    if (phase_ != Phase::resting) return;
    phase_ = Phase::standing;
    Lock former = std::move(lock_);
    const Nanos pause = std::exchange(pause_, Nanos{0});
    guard.unlock();
    const ServiceRef service = service_.lock();
    former = Lock();
    campaign(service, name_, {.ttl = ttl_, .renew = true}, withdrawn_.get_token(),
             OnRefusal::fail_if_it_lasts, pause)
        .then([self = shared_from_this()](Result<Lock> lock) { self->on_result(std::move(lock)); });
}

/// The pause keeps a leader that always fails from winning again at once, ahead of healthy
/// candidates (rule Y1).
bool Candidacy::recover() {
    const ServiceRef service = service_.lock();
    std::unique_lock guard(mutex_);
    if (!service || withdrawn_.stop_requested()) return false;
    if (phase_ == Phase::ended && !(error_ && is_transient(*error_))) return false;
    if (phase_ == Phase::ended) phase_ = Phase::resting;
    error_.reset();
    const Instant elected_at = std::exchange(elected_at_, Instant::max());
    if (elected_at < service.now() - kHealthyTerm) last_pause_ = Nanos{0};
    pause_ = last_pause_ =
        std::clamp(2 * last_pause_, kFirstPauseAfterFailure, kLongestPauseAfterFailure);
    guard.unlock();
    on_loss();
    return true;
}

void Candidacy::on_result(Result<Lock> lock) {
    if (!lock) return on_error(std::move(lock).error());
    const std::stop_token lost = lock->lost();
    const Instant now = service_.lock().now();
    {
        const std::lock_guard guard(mutex_);
        if (phase_ != Phase::standing) return;
        phase_ = Phase::won;
        elected_at_ = now;
        lock_ = *std::move(lock);
        term_stop_ = std::stop_source();
    }
    // A watch is made and destroyed without the mutex, because both may wait for on_loss().
    auto watch = std::make_unique<LossWatch>(lost, [weak = weak_from_this()] {
        if (const auto self = weak.lock()) self->on_loss();
    });
    {
        const std::lock_guard guard(mutex_);
        loss_watch_.swap(watch);
    }
    watch.reset();
    on_event_();
}

void Candidacy::on_error(Error error) {
    if (stands_again(error)) {
        advance(Phase::standing, Phase::resting);
        return stand();
    }
    {
        const std::lock_guard guard(mutex_);
        if (phase_ != Phase::standing) return;
        phase_ = Phase::ended;
        error_ = std::move(error);
    }
    on_event_();
}

void Candidacy::on_loss() {
    std::unique_lock guard(mutex_);
    if (phase_ == Phase::won) {
        phase_ = Phase::resting;
        Lock unreported = std::move(lock_);
        guard.unlock();
        unreported = Lock();
        return stand();
    }
    if (phase_ != Phase::leading) return;
    phase_ = Phase::lost;
    std::stop_source ended = term_stop_;
    guard.unlock();
    // Stop the leader's work now: the program may be too busy to take the event (rule Y1).
    ended.request_stop();
    on_event_();
}

Candidacy::Event Candidacy::next() {
    const std::lock_guard guard(mutex_);
    if (phase_ == Phase::won && has_term() && begin_block(lock_)) {
        phase_ = Phase::leading;
        return {Event::Kind::elected, lock_.fence(), term_stop_.get_token()};
    }
    if (phase_ == Phase::lost) {
        phase_ = Phase::resting;
        return {Event::Kind::lost, lock_.fence()};
    }
    return {phase_ == Phase::ended ? Event::Kind::ended : Event::Kind::none};
}

bool Candidacy::has_event() const {
    const std::lock_guard guard(mutex_);
    return (phase_ == Phase::won && has_term()) || phase_ == Phase::lost || phase_ == Phase::ended;
}

std::optional<Error> Candidacy::end() const {
    const std::lock_guard guard(mutex_);
    if (phase_ != Phase::ended) return std::nullopt;
    return error_ ? *error_ : Error(Errc::cancelled, "this process has resigned");
}

bool Candidacy::forked() const noexcept {
    const ServiceRef service = service_.lock();
    return service && service.forked();
}

/// Warns once. Otherwise a server that forks its workers would have no leader, and nobody would
/// notice.
bool Candidacy::is_in_child() const noexcept try {
    if (!forked()) return false;
    if (warned_of_fork_.exchange(true)) return true;
    ServiceRef::warn("this process is a forked child, so it never leads " + printable(name_) +
                     "; open a service and start the election after fork()");
    return true;
} catch (const std::bad_alloc&) {
    return true;
}

/// Under the mutex. A term that has ended keeps its lock until its work has stopped.
bool Candidacy::has_term() const noexcept {
    return phase_ != Phase::lost && phase_ != Phase::resting && lock_.held() &&
           !service_.lock().is_closed();
}

bool Candidacy::leads() const noexcept {
    if (is_in_child()) return false;
    const std::lock_guard guard(mutex_);
    return has_term();
}

std::uint64_t Candidacy::term() const noexcept {
    if (is_in_child()) return 0;
    const std::lock_guard guard(mutex_);
    return has_term() ? lock_.fence() : 0;
}

void Candidacy::withdraw() noexcept {
    std::unique_lock guard(mutex_);
    phase_ = Phase::ended;
    std::stop_source ended = term_stop_;
    guard.unlock();
    withdrawn_.request_stop();
    ended.request_stop();
}

Lock Candidacy::give_up() noexcept {
    const std::lock_guard guard(mutex_);
    return std::move(lock_);
}

}  // namespace quorumlock::detail
