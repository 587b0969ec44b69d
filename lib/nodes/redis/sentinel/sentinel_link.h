// The connection to one Sentinel. It asks where the primary is and whether it is being replaced,
// and then listens for failovers. If the Sentinel forbids SUBSCRIBE, it asks again and again.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "lib/base/backoff.h"
#include "lib/env/env.h"
#include "lib/nodes/node_uri.h"
#include "lib/nodes/redis/connecting/redis_session.h"

namespace quorumlock::nodes {

/// A Sentinel, as another one describes it.
struct SentinelPeer {
    HostAndPort place{};
    std::string id{};
    bool down = false;
};

/// What one Sentinel knows.
struct SentinelReport {
    HostAndPort primary{};
    /// The configuration's epoch: a larger one is newer. -1: SENTINEL MASTER is forbidden.
    std::int64_t epoch = -1;
    bool failing_over = false;  ///< A replica may be a primary already, and is not announced yet.
    std::int64_t replicas = 0;  ///< Includes those that are down.
    std::vector<SentinelPeer> others{};
    std::vector<std::string> ids{};  ///< Of the primary and the other Sentinels.
    std::string own_id{};            ///< Empty: it was not asked, or SENTINEL MYID is forbidden.
    bool has_password = false;       ///< The link has logged in.
};

class SentinelLink final : private SessionEvents {
  public:
    class Events {
      public:
        /// The link has a new report() or cause(). `differs`: the Sentinel has named another
        /// primary before.
        virtual void on_sentinel_reply(SentinelLink& link, bool differs) = 0;
        /// A failover begins, or has led to the primary `to`.
        virtual void on_failover(const std::optional<HostAndPort>& to) = 0;

      protected:
        ~Events() = default;
    };

    /// `limit` bounds each step. `env` and `events` must outlive the link.
    SentinelLink(const NodeUri& uri, Nanos limit, env::Env& env, Events& events);

    /// Sets the Sentinel's address. Call it before ask().
    void point_to(const HostAndPort& place);
    HostAndPort place() const { return {access_.host, access_.port}; }
    /// The address was learned from `source`, and may since have passed to another deployment. So
    /// any Sentinel there other than `peer` counts as a failure (rule N14).
    void expect(const SentinelPeer& peer, const SentinelReport& source);
    bool expects(const SentinelPeer& peer) const {
        return peer.place == place() && peer.id == expected_id_;
    }
    /// The last reply came from a Sentinel other than the expected one.
    bool met_stranger() const noexcept { return met_stranger_; }
    /// Gets a new report, unless one is on its way. After a failure, a link to a Sentinel of the
    /// URI tries again by itself.
    void ask();
    void probe_if_silent(Urgency urgency) { session_.probe_if_silent(urgency); }
    /// Returns true if the Sentinel has replied to everything so far. Then it is pinged for the
    /// next call.
    bool check();
    /// No event follows.
    void stop();

    bool asking() const noexcept { return phase_ == Phase::asking; }
    bool is_mute() const noexcept { return session_.is_mute(); }
    /// The Sentinel has replied, and does not announce failovers on this connection.
    bool polls() const noexcept { return phase_ == Phase::polling; }
    Instant asked_at() const noexcept { return asked_at_; }
    /// The last report. Empty after a failure.
    const std::optional<SentinelReport>& report() const noexcept { return report_; }
    /// Why there is no report.
    const Cause& cause() const noexcept { return cause_; }

    // These belong to the owner. A reply clears `awaited` and `late`, and a failure only `awaited`.
    bool awaited = false;  ///< The owner needs a newer report.
    bool late = false;     ///< It has kept the owner waiting before.
    bool due = false;      ///< It is to be asked when its source names it again. ask() clears this.

  private:
    enum class Phase : std::uint8_t { off, asking, listening, polling };
    enum class Part : std::uint8_t { auth, address, state, others, id, subscribe };

    void connect();
    void on_connected() override;
    void write_question(std::string bytes);
    void on_reply(const resp::Value& reply) override;
    bool take(Part part, const resp::Value& reply);
    bool is_expected(const SentinelReport& report) const;
    void deliver();
    void on_message(const resp::Value& reply);
    void on_alarm();
    void ping();
    void on_overdue(const Cause& cause) override;
    void on_disconnected(const Cause& cause) override;
    void fail(Cause cause);

    const NodeUri uri_;
    const std::string name_;  ///< Of the primary.
    const Nanos limit_;
    env::Env& env_;
    Events& events_;
    NodeUri access_;
    RedisSession session_;
    env::TimerOf<&SentinelLink::on_alarm> alarm_{*this};
    Backoff backoff_;
    Phase phase_ = Phase::off;
    std::deque<Part> parts_;  ///< The replies that are due.
    bool subscribed_ = false;
    bool pinged_ = false;
    Instant asked_at_{};
    SentinelReport draft_;
    std::optional<SentinelReport> report_;
    std::optional<HostAndPort> named_before_;
    std::optional<std::string> expected_id_;  ///< Null: the address is from the URI.
    std::vector<std::string> source_ids_;     ///< SentinelReport::ids of the address's source.
    std::vector<std::string> last_ids_;       ///< Those of the Sentinel at NodeUri::last_address.
    bool met_stranger_ = false;
    Cause cause_;
};

}  // namespace quorumlock::nodes
