// The restart quarantine: a server that has started may have lost its locks, so it grants no new
// ones until every lock it may have lost has ended. Pure. Rule G1.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include <quorumlock/options.h>
#include <quorumlock/server_identity.h>
#include <quorumlock/time.h>

#include "lib/base/bounds.h"
#include "lib/base/node_set.h"

namespace quorumlock::protocol {

/// How long a quarantine lasts: as long as the longest lock, on the slowest clock that the drift
/// factor allows.
Nanos quarantine_span(Nanos max_ttl, std::uint32_t drift_ppm);

class Quarantines {
  public:
    Quarantines(RestartGuard mode, Nanos span, int nodes);

    /// A server that is connected again keeps its earlier quarantine.
    nodes::Admission on_handshake(int node, const nodes::ServerIdentity& server, Instant now);
    /// Returns true if enough servers are known to decide whether this is a first start, and that
    /// is still undecided.
    bool can_decide() const;
    /// If all servers seen so far have started recently and are a quorum, nobody can hold a lock
    /// yet, so they need no quarantine. Returns these servers, or none if this is not a first
    /// start. `voters`: nodes that may grant locks already. They are old, or hide their age.
    NodeSet first_start(Instant now, NodeSet voters = {}) const;
    /// Decides once whether this is a first start. Ends the quarantines of the returned servers.
    NodeSet decide(Instant now, NodeSet voters = {});
    /// How many servers grant no new locks now.
    std::size_t quarantined(Instant now) const;

  private:
    /// If the node is a cluster, this covers all of its servers.
    struct Node {
        bool seen = false;
        /// When the oldest server started. max(): unknown, or it has restarted since.
        Instant started = Instant::max();
        Instant quarantined_until{};
    };

    const RestartGuard mode_;
    const Nanos span_;
    const int nodes_;
    std::array<Node, limits::kMaxNodes> servers_{};
    bool decided_ = false;
    /// When a first start was found. Servers that started before this instant belong to it.
    Instant first_start_ = Instant::min();
};

}  // namespace quorumlock::protocol
