// Pings a silent server on a new connection. A reply shows that only the old connection is dead: a
// NAT or a firewall has forgotten it. Rule N8.
#pragma once

#include <chrono>

#include "lib/base/backoff.h"
#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/redis_session.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

class PingProbe final : private SessionEvents {
  public:
    /// After a reply, `verdict` is armed to fire soon. The references must outlive the probe.
    PingProbe(const NodeUri& uri, Nanos limit, env::Env& env, env::Timer& verdict)
        : limit_(limit),
          env_(env),
          verdict_(verdict),
          session_(uri, limit, env, *this),
          backoff_(std::chrono::milliseconds(100), std::chrono::seconds(2)) {}

    /// Tries from `at` on, until the server replies.
    void start(Instant at) {
        backoff_.reset();
        env_.arm(alarm_, at);
    }
    /// Rule N23
    void hurry(Nanos patience) {
        if (pauses_) env_.arm(alarm_, env_.event_now());
        session_.hurry(patience);
    }
    void stop() {
        env_.disarm(alarm_);
        session_.drop();
        connected_ = pauses_ = false;
    }

  private:
    /// A server that resumes answers both connections, and the new one may be first.
    static constexpr Nanos kGrace = std::chrono::milliseconds(20);

    void on_alarm() {
        if (connected_) return on_disconnected({});
        pauses_ = false;
        session_.connect();
    }
    /// No password is needed, because an error is a reply too.
    void on_connected() override {
        connected_ = true;
        session_.write(resp::command({"PING"}));
        env_.arm(alarm_, env_.event_now() + limit_);
    }
    void on_reply(const resp::Value&) override {
        stop();
        env_.arm(verdict_, env_.event_now() + kGrace);
    }
    void on_disconnected(const Cause&) override {
        stop();
        if (session_.try_next()) return;
        pauses_ = true;
        env_.arm(alarm_, env_.event_now() + backoff_.take(env_.random_u64()));
    }

    const Nanos limit_;
    env::Env& env_;
    env::Timer& verdict_;
    RedisSession session_;
    Backoff backoff_;
    env::TimerOf<&PingProbe::on_alarm> alarm_{*this};
    bool connected_ = false;
    bool pauses_ = false;  ///< After a failed try.
};

}  // namespace quorumlock::nodes
