// The restart quarantine: a server that has started may have lost its locks, so it grants no new
// ones until every lock it may have lost has ended. Pure. Rules G1, G3, G4 and G7.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <quorumlock/options.h>
#include <quorumlock/server_identity.h>
#include <quorumlock/time.h>

#include "lib/base/bounds.h"
#include "lib/base/node_set.h"
#include "lib/protocol/restart_record.h"

namespace quorumlock::protocol {

/// How long a quarantine lasts: as long as the longest lock, on the slowest clock that the drift
/// factor allows.
Nanos quarantine_span(Nanos max_ttl, std::uint32_t drift_ppm);

class Quarantines {
  public:
    /// A quarantine that differs from what on_handshake() or the last review() said.
    struct Change {
        int node = 0;
        std::string run_id;
        Instant until{};  ///< Instant{}: it is over.
    };

    Quarantines(RestartGuard mode, Nanos span, int nodes);

    /// A server that is connected again keeps its earlier quarantine.
    nodes::Admission on_handshake(int node, const nodes::ServerIdentity& server, Instant now);
    /// See NodeEvents::on_loss().
    nodes::Admission on_loss(int node, std::string_view run_id, const nodes::ServerLoss& loss);
    /// Call review() after you have changed it.
    RestartRecord& record() noexcept { return record_; }
    /// If every node has replied, every server is young, and no record says otherwise, nobody can
    /// hold a lock yet. Returns true if that ends a quarantine. Call review() then.
    bool decide_first_start(Instant now);
    /// Applies the record and the first start to the servers that were seen before them.
    std::vector<Change> review(Instant now);

    /// No first start has been found, and no server that has replied rules one out.
    bool all_seen_are_new(Instant now) const;
    /// The servers would be a first start, but some nodes have never replied.
    bool first_start_lacks_nodes(Instant now) const;
    /// The only node is the whole majority, so its holders restore and renew their locks during a
    /// quarantine. Rule G7.
    bool trusts_holders() const noexcept { return nodes_ == 1 && mode_ == RestartGuard::automatic; }
    /// The most that a server in quarantine may have granted since its loss. `some` without one.
    nodes::ServerLoss::Grants grants_since_loss(Instant now) const;
    RestartGuard mode() const noexcept { return mode_; }
    Nanos span() const noexcept { return span_; }
    /// Returns true if the node is quarantined for longer than this client's own locks need.
    bool is_lengthened(int node, Instant now) const;
    /// Returns true if a server is quarantined that is known not to belong to a first start.
    bool follows_restart(Instant now) const;
    /// How many nodes grant no new locks now.
    std::size_t quarantined(Instant now) const;

  private:
    /// One process. A cluster has several in one node.
    struct Server {
        int node = 0;
        std::string run_id;
        Instant from{};          ///< When it lost its locks, if it did.
        Nanos longer{0};         ///< For a former primary that may still grant locks.
        bool first_seen = true;  ///< False: a client knows that it has a predecessor.
        nodes::ServerLoss::Grants grants = nodes::ServerLoss::Grants::unknown;
        bool is_ruled_out = false;  ///< See ServerLoss.
        Instant until{};            ///< What its node was told.
    };

    nodes::Admission keep(Server server, bool may_have_other_keys);
    bool is_new(const Server& server) const;
    Instant end_for(const Server& server) const;

    const RestartGuard mode_;
    const Nanos span_;
    const int nodes_;
    RestartRecord record_;
    std::vector<Server> servers_;
    NodeSet seen_;
    /// The earliest start of any server. min(): one hides its age, or is known not to be new.
    Instant oldest_ = Instant::max();
    /// When a first start was found. Servers that started before this instant belong to it.
    Instant first_start_ = Instant::min();
};

}  // namespace quorumlock::protocol
