// Pings a silent server on a new connection. A reply shows that only the old connection is dead: a
// NAT or a firewall has forgotten it. Rule N8.
#pragma once

#include <chrono>
#include <string>
#include <utility>

#include "lib/base/backoff.h"
#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/redis_handshake.h"
#include "lib/nodes/redis/connecting/redis_session.h"
#include "lib/resp/writer.h"

namespace quorumlock::nodes {

class PingProbe final : private SessionEvents {
  public:
    /// After a reply, `verdict` is armed to fire soon. The references must outlive the probe.
    PingProbe(const NodeUri& uri, Nanos limit, env::Env& env, env::Timer& verdict)
        : uri_(uri),
          env_(env),
          verdict_(verdict),
          session_(uri, limit, env, *this),
          backoff_(std::chrono::milliseconds(100), std::chrono::seconds(2)) {
        session_.keep_slow_connections();
        session_.pacer().mark_server_known();
    }

    /// An error shows that the server replies, but a PONG needs the password.
    void log_in_first() noexcept { logs_in_ = true; }
    /// Tries from `at` on, until the server replies.
    void start(Instant at) {
        backoff_.reset();
        session_.end_wait();  // This is a new outage, even if the last ping got no reply.
        session_.pacer().forget_overload();
        has_dialed_ = has_reply_ = has_pong_ = false;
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
    bool has_pong() const noexcept { return has_pong_; }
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
        if (Cause unread; logs_in_) (void)session_.read_password(unread);
        session_.connect();
    }
    void on_connected() override {
        std::string login;
        awaits_login_ = append_auth(login, uri_, session_.password());
        session_.write(login + resp::command({"PING"}));
    }
    void on_overdue(const Cause& /*cause*/) override { session_.probe(); }
    void on_reply(const resp::Value& reply) override {
        if (std::exchange(awaits_login_, false)) return;
        has_pong_ = reply.type == resp::Type::status;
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

    const NodeUri& uri_;
    env::Env& env_;
    env::Timer& verdict_;
    RedisSession session_;
    Backoff backoff_;
    env::TimerOf<&PingProbe::on_alarm> alarm_{*this};
    bool has_dialed_ = false;
    bool has_reply_ = false;
    bool has_pong_ = false;
    bool logs_in_ = false;
    bool awaits_login_ = false;
    bool pauses_ = false;  ///< It is backing off after a failed try.
};

}  // namespace quorumlock::nodes
