// What a service does when servers start or restart: it finds a first start, exchanges the restart
// record with the servers, and has the keys of its locks put back. protocol::Quarantines decides;
// this carries it out. On the loop. Rules G3, G4 and G5.
#pragma once

#include <span>

#include <quorumlock/node.h>

#include "lib/base/node_set.h"
#include "lib/env/env.h"
#include "lib/service/loop/context.h"
#include "lib/service/loop/gauge_watch.h"
#include "lib/service/loop/holding/restorer.h"
#include "lib/service/loop/rounds/leases.h"

namespace quorumlock::detail {

class RestartWatch {
  public:
    RestartWatch(Context& context, GaugeWatch& gauges, Leases& leases, Rounds& rounds);

    /// The node takes no commands yet, so the rest is done in update().
    void on_handshake(int node, const nodes::ServerIdentity& identity);
    void on_record(int node, std::span<const nodes::RecordEntry> record);
    /// Call it when a node has changed, and when the service begins to run.
    void update();
    /// Until when a new service waits although each node has connected or failed. `deadline`: the
    /// end of its connect_timeout.
    Instant start_not_before(Instant deadline) const;
    /// A lock was granted, extended or detached.
    void on_lock_used(const Lease& lease) { on_lock_kept(lease.expiry() - env_.event_now()); }
    /// The servers keep a lock for this long from now.
    void on_lock_kept(Nanos left) {
        const Nanos ttl = context_.settings().trusted(left);
        if (ttl > Nanos{0} && (env_.event_now() >= use_due_ || ttl > recorded_ttl_))
            record_use(ttl);
    }
    /// A server may not have got the record yet, so closing its connection could lose it.
    bool is_sharing() const;
    void close() { restorer_.close(); }

    Restorer& restorer() noexcept { return restorer_; }

  private:
    void review();
    void record_use(Nanos ttl);
    void share_record();

    Context& context_;
    env::Env& env_;
    GaugeWatch& gauges_;
    Restorer restorer_;
    bool watching_ = false;  ///< The guard is on, and a server has reported its identity.
    bool must_share_ = false;
    NodeSet unconfirmed_;  ///< Nodes that have not replied to the last update of the record.
    NodeSet may_lack_keys_;
    NodeSet away_;           ///< Nodes that were not ready at the last update().
    Nanos recorded_ttl_{0};  ///< The record covers locks up to this TTL until use_due_.
    Instant use_due_ = Instant::min();
};

}  // namespace quorumlock::detail
