// Decides when a connection is pinged, when its server is unresponsive, and when the connection is
// given up. Rule N8.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

#include <quorumlock/time.h>

#include "lib/env/env.h"
#include "lib/nodes/redis/connecting/ping_probe.h"
#include "lib/nodes/redis/connecting/reconnect_pacer.h"

namespace quorumlock::nodes {

class SilenceWatch {
  public:
    enum class Action : std::uint8_t {
        none,
        ping,
        report_unresponsive,
        check_primary,
        give_up,
        replace
    };

    /// The server is unresponsive if a reply is due and no bytes arrive for `limit`. When `alarm`
    /// fires, its owner calls on_alarm().
    SilenceWatch(const NodeUri& uri, Nanos limit, env::Env& env, ReconnectPacer& pacer,
                 env::Timer& alarm)
        : limit_(limit), env_(env), pacer_(pacer), alarm_(alarm), probe_(uri, limit, env, alarm) {}

    bool unresponsive() const noexcept { return unresponsive_; }
    /// When bytes last arrived, or when waiting for a reply began.
    Instant quiet_since() const noexcept { return quiet_since_; }

    /// A connection is ready. It is given up if it stays unresponsive for kLongestSilence, or while
    /// the server answers another connection. `may_fail_over`: a PrimaryWatch can name a successor.
    void start(bool may_fail_over, Nanos round_trip) {
        probe_after_ = kProbeAfter + 4 * round_trip;
        may_fail_over_ = may_fail_over;
        quiet_since_ = env_.event_now();
        env_.arm(alarm_, quiet_since_ + std::min(limit_, ping_after_));
    }
    void stop() {
        unresponsive_ = false;
        env_.disarm(alarm_);
        probe_.stop();
    }
    /// The server closes connections that are idle for this long.
    void note_idle_limit(Nanos idle) { ping_after_ = std::min(ping_after_, idle / 2); }

    /// A command is sent, and no other one waits for its reply.
    void expect_reply() {
        quiet_since_ = env_.event_now();
        const Instant due = quiet_since_ + limit_;
        if (alarm_.armed() && alarm_.when() > due) env_.arm(alarm_, due);
    }
    /// Any byte proves that the server responds. Returns true if it was unresponsive.
    bool on_heard() {
        const Instant silent_since = std::exchange(quiet_since_, env_.event_now());
        if (!std::exchange(unresponsive_, false)) return false;
        if (probe_.has_dialed()) pacer_.on_needless_ping(silent_since, quiet_since_);
        probe_.stop();
        env_.arm(alarm_, quiet_since_ + limit_);
        return true;
    }
    void become_unresponsive() {
        unresponsive_ = true;
        unresponsive_since_ = env_.event_now();
        env_.arm(alarm_, unresponsive_since_ + (may_fail_over_ ? kCheckPrimary : kLongestSilence));
        probe_.start(
            std::max({unresponsive_since_, quiet_since_ + probe_after_, pacer_.earliest_ping()}));
    }
    /// The quorum depends on this server, so a long `limit` must not hide a dead connection (N23).
    /// Returns true if the server has become unresponsive.
    bool check_early(bool idle, Urgency urgency, Nanos round_trip) {
        probe_.reconnect(urgency);
        const Instant due = quiet_since_ + 2 * silence_timeout_for(round_trip);
        if (unresponsive_ || idle || env_.event_now() < due) return false;
        become_unresponsive();
        return true;
    }
    /// Checks have had the time to confirm a silent primary.
    bool needs_confirmation() const {
        return env_.event_now() - unresponsive_since_ >= 2 * kCheckPrimary;
    }
    /// True if the ping of an idle connection is overdue, which means that this process was paused.
    /// A NAT may have forgotten the connection meanwhile.
    bool missed_ping() const { return env_.event_now() - quiet_since_ > kIdle + kLate; }

    /// `idle`: no command waits for its reply.
    Action on_alarm(bool idle) {
        if (unresponsive_) return while_unresponsive();
        if (idle && missed_ping()) return Action::replace;
        const Instant now = env_.event_now();
        const Instant due = quiet_since_ + (idle ? ping_after_ : limit_);
        if (now < due) {
            env_.arm(alarm_, due);
            return Action::none;
        }
        if (idle) {
            env_.arm(alarm_, now + std::min(limit_, ping_after_));
            return Action::ping;
        }
        become_unresponsive();
        return Action::report_unresponsive;
    }

  private:
    static constexpr Nanos kIdle = std::chrono::seconds(15);
    static constexpr Nanos kLate = std::chrono::seconds(1);
    static constexpr Nanos kProbeAfter = std::chrono::milliseconds(100);
    static constexpr Nanos kCheckPrimary = std::chrono::milliseconds(500);

    Action while_unresponsive() {
        const Instant now = env_.event_now();
        if (probe_.has_reply() || now - unresponsive_since_ >= kLongestSilence)
            return Action::give_up;
        env_.arm(alarm_, now + kCheckPrimary);
        return Action::check_primary;
    }

    const Nanos limit_;
    env::Env& env_;
    ReconnectPacer& pacer_;
    env::Timer& alarm_;
    PingProbe probe_;
    Instant unresponsive_since_{};
    bool may_fail_over_ = false;
    Nanos probe_after_{0};
    Nanos ping_after_ = kIdle;
    Instant quiet_since_{};
    bool unresponsive_ = false;
};

}  // namespace quorumlock::nodes
