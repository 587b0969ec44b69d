#include "lib/nodes/redis/sentinel/sentinel_watch.h"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

#include "lib/nodes/redis/connecting/seed_question.h"

namespace quorumlock::nodes {

namespace {

/// A Sentinel promotes a replica at least two ticks of its timer, 100 ms, after a failover begins.
constexpr Nanos kReportLasts = std::chrono::milliseconds(50);
/// All Sentinels name a promoted replica within this time.
constexpr Nanos kAnnouncementTakes = std::chrono::seconds(3);

bool has_fresh_report(const SentinelLink& link) { return link.report() && !link.awaited; }

}  // namespace

SentinelWatch::SentinelWatch(const NodeUri& uri, Nanos limit, env::Env& env, Events& events)
    : limit_(limit), env_(env), events_(events), roster_(uri, limit, env, *this) {}

void SentinelWatch::stop() {
    locating_ = trusted_ = false;
    env_.disarm(decision_timer_);
    roster_.stop();
}

// ---- where the primary is ----

void SentinelWatch::locate() {
    locating_ = true;
    trusted_ = false;
    asked_at_ = env_.event_now();
    env_.disarm(decision_timer_);
    cause_ = {};
    roster_.ask_all();
}

void SentinelWatch::probe_if_silent(Urgency urgency) {
    for (SentinelLink& link : links_) link.probe_if_silent(urgency);
}

bool SentinelWatch::has_slow_server() const {
    return std::ranges::any_of(links_, &SentinelLink::asking);
}

bool SentinelWatch::has_mute_server() const {
    return std::ranges::any_of(links_, &SentinelLink::is_mute);
}

/// Sentinels that listen announce a failover meanwhile, so they are spared new connections (N23).
bool SentinelWatch::has_just_located() const {
    return trusted_ && env_.event_now() < answer_serves_until_ &&
           std::ranges::none_of(links_, &SentinelLink::polls);
}

void SentinelWatch::on_sentinel_reply(SentinelLink& link, bool differs) {
    const std::optional<SentinelReport>& report = link.report();
    roster_.on_reply(link);
    if (!locating_) {
        if (!report || report->epoch < located_.epoch) return;
        const bool news = differs || report->epoch > located_.epoch;
        if (report->failing_over || (news && report->primary != located_.primary)) depose();
        return;
    }
    if (!report) keep_best_cause(cause_, link.cause());
    // Rule N13: a silent Sentinel holds up the others only once, and only for a moment.
    const bool any = std::ranges::any_of(links_, has_fresh_report);
    const auto awaited = [any](auto& each) { return each.awaited && !(any && each.late); };
    if (std::ranges::none_of(links_, awaited)) return decide();
    const Instant now = env_.event_now();
    if (any && !decision_timer_.armed()) {
        env_.arm(decision_timer_, now + kSeedMoment + std::min(2 * (now - asked_at_), limit_ / 4));
    }
}

void SentinelWatch::decide() {
    locating_ = false;
    env_.disarm(decision_timer_);
    for (SentinelLink& link : links_) link.late = link.late || link.awaited;
    const SentinelReport* const report = newest_report();
    if (report == nullptr) return events_.on_no_primary(cause_);
    // Sentinels that forbid SENTINEL MASTER show a failover only by its result.
    const bool unsure = report->epoch < 0 && report->primary == located_.primary &&
                        env_.event_now() < suspect_until_;
    if (report->failing_over || unsure) return events_.on_failover_pending();
    located_ = *report;
    trusted_ = true;
    // Sentinels that a fleet has made slow are asked less often.
    answer_serves_until_ =
        asked_at_ + std::max(2 * kBetweenLogins, 4 * (env_.event_now() - asked_at_));
    suspect_until_ = {};
    events_.on_primary(located_.primary);
}

/// Prefers the largest epoch, then a Sentinel that runs a failover, and then the primary that most
/// Sentinels name.
const SentinelReport* SentinelWatch::newest_report() {
    const auto weight = [this](const SentinelReport& report) {
        return std::tuple(report.epoch, report.failing_over,
                          std::ranges::count_if(links_, [&](const SentinelLink& link) {
                              return has_fresh_report(link) &&
                                     link.report()->primary == report.primary;
                          }));
    };
    const SentinelReport* newest = nullptr;
    ++turn_;
    for (std::size_t i = 0; i < links_.size(); ++i) {
        const SentinelLink& link = links_[(turn_ + i) % links_.size()];
        if (!has_fresh_report(link)) continue;
        if (newest == nullptr || weight(*link.report()) > weight(*newest)) newest = &*link.report();
    }
    return newest;
}

// ---- noticing a failover ----

void SentinelWatch::on_failover(const std::optional<HostAndPort>& to) {
    if (to == located_.primary && !locating_) return;
    if (!to) suspect_failover();
    // The reports that have arrived are older than this message.
    if (locating_) return locate();
    depose();
}

/// What has cut the primary off may have killed the subscriptions too. A ping shows that without
/// a new connection. One of any majority of the Sentinels hears of a failover.
bool SentinelWatch::confirm_silent_primary() {
    std::size_t known = 0, agreeing = 0;
    for (SentinelLink& link : links_) {
        if (link.place().port != 0) ++known;
        const std::optional<SentinelReport>& report = link.report();
        if (link.check() && report && report->primary == located_.primary) ++agreeing;
    }
    const bool is_confirmed = trusted_ && 2 * agreeing > known;
    // SENTINEL MONITOR names another primary without announcing a failover.
    constexpr std::size_t kChecksPerQuestion = 8;
    if (!is_confirmed || ++checks_ % kChecksPerQuestion == 0) roster_.ask_all();
    return is_confirmed;
}

void SentinelWatch::depose() {
    if (std::exchange(trusted_, false)) events_.on_primary_deposed();
}

void SentinelWatch::suspect_failover() { suspect_until_ = env_.event_now() + kAnnouncementTakes; }

void SentinelWatch::on_vote() {
    for (SentinelLink& link : links_) {
        if (link.polls() && env_.event_now() - link.asked_at() >= kReportLasts) link.ask();
    }
}

bool SentinelWatch::may_be_outdated(std::int64_t replicas) const {
    return replicas < located_.replicas &&
           std::ranges::any_of(links_, [](auto& link) { return link.polls() || link.asking(); });
}

std::string SentinelWatch::remark() const {
    if (!trusted_ || located_.epoch >= 0) return {};
    return "the Sentinels refuse SENTINEL MASTER, so a program that starts during a failover may "
           "get a lock that is held (allow +sentinel|master)";
}

}  // namespace quorumlock::nodes
