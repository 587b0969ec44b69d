// The second connection to a server. On it, the server reports changes of keys for which it has
// refused an acquire on the first connection. It is opened when somebody waits. This class also
// knows whether the server tracks those keys. Rule W1.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "lib/base/backoff.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/redis_session.h"

namespace quorumlock::nodes {

class WakeupEvents {
  public:
    /// Send CLIENT TRACKING for this id on the first connection, and report its reply.
    virtual void on_subscribed(std::int64_t client_id) = 0;
    /// The server forbids it, or sends too many notifications. In the second case, the client
    /// subscribes again after a minute. Not repeated until tracking has worked again.
    virtual void on_wakeups_refused(const Cause& why) = 0;
    /// This key has changed. Empty: any key may have changed.
    virtual void on_wakeup(std::string_view resource) = 0;

  protected:
    ~WakeupEvents() = default;
};

class RedisWakeups final : private SessionEvents {
  public:
    /// The references must outlive this object. `limit` bounds each look-up, connect and ping.
    RedisWakeups(const NodeUri& uri, const std::string& client_name, Nanos limit, env::Env& env,
                 WakeupEvents& events);

    /// Connects, and reconnects after a loss, but only to the server with this run_id.
    /// It resumes the TLS session of the `first` connection, which spares a full handshake.
    void start(std::string_view run_id, const RedisSession& first);
    /// No event follows.
    void stop();
    /// Stops, and wakes all waiters. The server forgets its tracking with the first connection.
    void end_tracking();

    /// The server reports changes.
    bool tracking() const noexcept { return tracking_; }
    /// The number of the current subscription. It changes with each second connection.
    std::uint32_t subscription() const noexcept { return subscriptions_; }
    /// A notification comes only if the subscription has not changed since the acquire was sent.
    bool notifies(std::uint32_t number) const noexcept {
        return tracking_ && number == subscriptions_;
    }
    /// Why waiters poll this server. Empty: they don't.
    const std::string& remark() const noexcept { return remark_; }

    /// The server has accepted CLIENT TRACKING for this subscription.
    void on_tracking(std::uint32_t number);
    /// It has refused CLIENT TRACKING or CLIENT CACHING.
    void on_tracking_error(std::uint32_t number, std::string_view error);
    /// This many more keys are subscribed. An acquire has two: its key and its counter.
    void expect(std::size_t keys = 2) noexcept { budget_ = std::min(budget_ + keys, kMostBudget); }

  private:
    enum class Phase : std::uint8_t { off, waiting, connecting, handshaking, subscribed };
    enum class Part : std::uint8_t { auth, set_name, client_id, info, subscribe };
    static constexpr std::size_t kMostBudget = 100'000;

    void connect();
    void wait(Nanos pause);
    void on_connected() override;
    void on_heard() override;
    void on_disconnected(const Cause&) override { lose(); }
    void on_overdue(const Cause& /*cause*/) override { session_.probe(); }
    void on_alarm();
    void on_reply(const resp::Value& reply) override;
    void on_handshake(const resp::Value& reply);
    bool is_permanent(std::string_view error);
    void lose();
    void rest();
    void unsubscribe();
    void report_refusal(const Cause& why);

    const NodeUri& uri_;
    const std::string& client_name_;
    const Nanos limit_;
    env::Env& env_;
    WakeupEvents& events_;
    RedisSession session_;
    std::string run_id_;
    Phase phase_ = Phase::off;
    std::vector<Part> parts_;
    std::size_t next_ = 0;
    std::int64_t client_id_ = 0;
    int unknown_errors_ = 0;  ///< In a row.
    bool pinged_ = false;
    bool tracking_ = false;
    std::uint32_t subscriptions_ = 0;
    std::string remark_;
    std::size_t budget_ = 0;  ///< How many more keys and other replies the server may send.
    Backoff backoff_;
    env::TimerOf<&RedisWakeups::on_alarm> alarm_{*this};
};

}  // namespace quorumlock::nodes
