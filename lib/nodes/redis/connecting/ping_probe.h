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
        : env_(env),
          verdict_(verdict),
          session_(uri, limit, env, *this),
          backoff_(std::chrono::milliseconds(100), std::chrono::seconds(2)) {
        session_.keep_slow_connections();
        session_.pacer().mark_server_known();
    }

    /// Tries from `at` on, until the server replies.
    void start(Instant at) {
        backoff_.reset();
        session_.end_wait();  // This is a new outage, even if the last ping got no reply.
        session_.pacer().forget_overload();
        has_dialed_ = has_reply_ = false;
        env_.arm(alarm_, at);
    }
    /// The service needs this server, so the back-off after a failed try ends now (N23).
    void reconnect(Urgency urgency) {
        if (pauses_ || (urgency.lock_expires && alarm_.armed())) env_.arm(alarm_, env_.event_now());
        session_.probe_if_silent(urgency);
    }
    /// It has tried to connect since start().
    bool has_dialed() const noexcept { return has_dialed_; }
    /// The server has replied since start().
    bool has_reply() const noexcept { return has_reply_; }
    void stop() {
        env_.disarm(alarm_);
        session_.drop();
        pauses_ = false;
    }

  private:
    /// A paused server that resumes answers both connections, and the new one may be first. The old
    /// one gets this long to follow.
    static constexpr Nanos kGrace = std::chrono::milliseconds(20);

    void on_alarm() {
        has_dialed_ = true;
        pauses_ = false;
        session_.connect_beside_silence();
    }
    /// No password is needed, because an error is a reply too.
    void on_connected() override { session_.write(resp::command({"PING"})); }
    void on_overdue(const Cause& /*cause*/) override { session_.probe(); }
    void on_reply(const resp::Value& /*reply*/) override {
        has_reply_ = true;
        stop();
        env_.arm(verdict_, env_.event_now() + kGrace);
    }
    void on_disconnected(const Cause& cause) override {
        stop();
        if (session_.try_next()) return;
        session_.pause_after(cause);
        pauses_ = true;
        env_.arm(alarm_, env_.event_now() + backoff_.take(env_.random_u64()));
    }

    env::Env& env_;
    env::Timer& verdict_;
    RedisSession session_;
    Backoff backoff_;
    env::TimerOf<&PingProbe::on_alarm> alarm_{*this};
    bool has_dialed_ = false;
    bool has_reply_ = false;
    bool pauses_ = false;  ///< It is backing off after a failed try.
};

}  // namespace quorumlock::nodes
