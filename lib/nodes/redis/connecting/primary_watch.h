// Finds the primary among several servers, and reports when it can no longer be trusted. Rule N12.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include <quorumlock/cause.h>
#include <quorumlock/time.h>

#include "lib/base/text.h"
#include "lib/nodes/redis/connecting/reconnect_pace.h"

namespace quorumlock::nodes {

class PrimaryWatch {
  public:
    class Events {
      public:
        // One of these four answers locate().
        virtual void on_primary(const HostAndPort& place) = 0;
        virtual void on_no_primary(const Cause& cause) = 0;
        /// Only from Sentinels.
        virtual void on_failover_pending() {}
        /// Only from endpoints: they are members of a cluster.
        virtual void on_cluster() = 0;
        /// The primary that was located last is being replaced.
        virtual void on_primary_deposed() {}

      protected:
        ~Events() = default;
    };

    virtual ~PrimaryWatch() = default;

    /// Asks all servers. The answer comes later.
    virtual void locate() = 0;
    /// The service lacks its quorum. See RedisSession::probe_if_silent().
    virtual void probe_if_silent(Urgency urgency) = 0;
    /// Called once or twice a second while the primary is silent. Returns true if its connection
    /// should stay, in which case on_primary_deposed() reports a failover.
    virtual bool confirm_silent_primary() = 0;
    /// Returns true if a server that has missed the time limit of locate() may still reply.
    virtual bool has_slow_server() const = 0;
    /// See RedisSession::is_mute().
    virtual bool has_mute_server() const = 0;
    /// No event follows.
    virtual void stop() = 0;
    /// Returns true if a failover may have begun unannounced since locate(), given that the primary
    /// has this many replicas now.
    virtual bool may_be_outdated(std::int64_t replicas) const = 0;

    /// Returns true if the last answer is recent, and asking again would take new connections.
    virtual bool has_just_located() const { return false; }
    /// There is a sign that a failover has begun.
    virtual void suspect_failover() {}
    /// The primary is asked for a vote.
    virtual void on_vote() {}
    /// A problem that does not keep the primary from voting. May be empty.
    virtual std::string remark() const { return {}; }
};

}  // namespace quorumlock::nodes
