// Notices that a connection stays on a server that replies BUSY, while its address leads to another
// one by now. A proxy keeps such connections after a failover. Rule N24.
#pragma once

#include <cstdint>

#include "lib/env/env.h"
#include "lib/nodes/redis/connecting/ping_probe.h"
#include "lib/nodes/redis/connecting/reconnect_pace.h"
#include "lib/nodes/redis/redis_errors.h"

namespace quorumlock::nodes {

class BusyWatch {
  public:
    enum class Action : std::uint8_t { none, ping, replace };

    /// When `alarm` fires, its owner calls on_alarm(). The references must outlive the watch.
    BusyWatch(const NodeUri& uri, Nanos limit, env::Env& env, env::Timer& alarm)
        : env_(env), alarm_(alarm), probe_(uri, limit, env, alarm) {
        probe_.log_in_first();
    }

    /// A connection is ready.
    void start() { reset(State::serving); }
    void stop() { reset(State::off); }

    /// Takes each reply of that connection.
    void on_reply(const resp::Value& reply) {
        if (reply.type != resp::Type::error) {
            if (state_ > State::serving) start();
        } else if (classify(reply.text).what == ServerError::busy) {
            on_busy();
        }
    }
    /// The service needs this server.
    void reconnect(Urgency urgency) {
        if (state_ == State::probing) return probe_.reconnect(urgency);
        if (state_ == State::busy && (urgency.lock_expires || is_probe_due())) probe();
    }
    Action on_alarm() {
        if (state_ == State::superseded) return Action::replace;
        if (probe_.has_pong()) {
            state_ = State::confirming;
            return Action::ping;
        }
        state_ = State::busy;
        const Instant now = env_.event_now();
        probe_at_ = now + pause_before_probe(now - busy_since_, env_.random_u64());
        return Action::none;
    }

  private:
    enum class State : std::uint8_t {
        off,
        serving,
        busy,        ///< No command has succeeded since `busy_since_`.
        probing,     ///< A PING is under way on a new connection.
        confirming,  ///< That got a PONG, but perhaps only because the script has ended.
        superseded,  ///< The old connection still gets BUSY, so these are two servers.
    };

    void on_busy() {
        if (state_ == State::serving) {
            state_ = State::busy;
            busy_since_ = env_.event_now();
            probe_at_ = busy_since_ + kMinProbePause;
        } else if (state_ == State::busy && is_probe_due()) {
            probe();
        } else if (state_ == State::confirming) {
            state_ = State::superseded;
            env_.arm(alarm_, env_.event_now());
        }
    }
    bool is_probe_due() const { return env_.event_now() >= probe_at_; }
    void probe() {
        state_ = State::probing;
        probe_.start(env_.event_now());
    }
    void reset(State state) {
        state_ = state;
        probe_.stop();
        env_.disarm(alarm_);
    }

    env::Env& env_;
    env::Timer& alarm_;
    PingProbe probe_;
    State state_ = State::off;
    Instant busy_since_{};
    Instant probe_at_{};
};

}  // namespace quorumlock::nodes
