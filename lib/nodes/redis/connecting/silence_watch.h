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

namespace quorumlock::nodes {

class SilenceWatch {
  public:
    enum class Action : std::uint8_t { none, ping, report_unresponsive, give_up, replace };

    /// The server is unresponsive if a reply is due and no bytes arrive for `limit`. When `alarm`
    /// fires, its owner calls on_alarm().
    SilenceWatch(const NodeUri& uri, Nanos limit, env::Env& env, env::Timer& alarm)
        : limit_(limit), env_(env), alarm_(alarm), probe_(uri, limit, env, alarm) {}

    bool unresponsive() const noexcept { return unresponsive_; }
    /// When bytes last arrived, or when waiting for a reply began.
    Instant quiet_since() const noexcept { return quiet_since_; }

    /// A connection is ready. It is given up if it stays unresponsive for `patience`, or while the
    /// server answers another connection.
    void start(Nanos patience, Nanos round_trip) {
        probe_after_ = kProbeAfter + 4 * round_trip;
        patience_ = patience;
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
        quiet_since_ = env_.event_now();
        if (!std::exchange(unresponsive_, false)) return false;
        probe_.stop();
        env_.arm(alarm_, quiet_since_ + limit_);
        return true;
    }
    void become_unresponsive() {
        unresponsive_ = true;
        env_.arm(alarm_, env_.event_now() + patience_);
        probe_.start(std::max(env_.event_now(), quiet_since_ + probe_after_));
    }
    /// The quorum depends on this server, so a long `limit` must not hide a dead connection.
    /// Returns true if the server has become unresponsive. Rule N23.
    bool hurry(bool idle, Nanos patience, Nanos round_trip) {
        probe_.hurry(patience);
        const Instant due = quiet_since_ + 2 * patience_in_outage(round_trip);
        if (unresponsive_ || idle || env_.event_now() < due) return false;
        become_unresponsive();
        return true;
    }
    /// Of an idle connection: its ping is overdue, so this process was frozen. A NAT may have
    /// forgotten the connection meanwhile.
    bool missed_ping() const { return env_.event_now() - quiet_since_ > kIdle + kLate; }

    /// `idle`: no command waits for its reply.
    Action on_alarm(bool idle) {
        if (unresponsive_) return Action::give_up;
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

    const Nanos limit_;
    env::Env& env_;
    env::Timer& alarm_;
    PingProbe probe_;
    Nanos patience_{0};
    Nanos probe_after_{0};
    Nanos ping_after_ = kIdle;
    Instant quiet_since_{};
    bool unresponsive_ = false;
};

}  // namespace quorumlock::nodes
