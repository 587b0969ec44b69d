// Judges the release of a lock that was valid until the call. One verdict collects the replies to
// all rounds of that call, and to the undos that the nodes send after a reconnect. No I/O.
// Rule R12.
#pragma once

#include <quorumlock/time.h>

#include "lib/protocol/release.h"

namespace quorumlock::protocol {

class ReleaseVerdict {
  public:
    /// `holders` have granted the lock or its last extension. Nodes outside `asked` certainly never
    /// had its key.
    void begin(int nodes, NodeSet holders, NodeSet asked, Instant validity_end);
    /// `quarantined`: the server has restarted, and has granted no lock since.
    void on_reply(int node, NodeVote vote, Instant now, bool quarantined);

    /// `open`: the nodes whose replies are still awaited. The result is `open` while they can
    /// change it.
    ReleaseDecision decide(NodeSet open = {}) const;
    /// A majority of the nodes is known not to have the key, without having lost it.
    bool is_free() const { return (released_ | never_granted_).size() >= quorum(nodes_); }

    NodeSet holders() const { return holders_; }
    NodeSet released() const { return released_; }
    /// The nodes that had no key to release.
    NodeSet lacking() const { return never_granted_ | lost_ | restarted_; }

  private:
    bool shows_loss(NodeSet also_lacking) const;

    int nodes_ = 0;
    Instant validity_end_{};
    NodeSet holders_;
    NodeSet may_have_run_;  ///< A release was sent there, and its reply was lost.
    // A node's first clear reply puts it into one of these for good.
    NodeSet released_;
    NodeSet never_granted_;
    NodeSet lost_;
    NodeSet restarted_;  ///< It has lost the key too, but no other client can have got its vote.
};

}  // namespace quorumlock::protocol
