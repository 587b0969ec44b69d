// The restart quarantine: a server that has started may have lost its locks, so it grants no new
// ones until every lock it may have lost has ended. Pure. Rules G1, G3, G4 and G10.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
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

// Where a quarantine is waived, holders get a head start to put their keys back. Rule G5.

/// A holder without a quorum of servers tries to connect this often.
inline constexpr Nanos kHolderReconnects = std::chrono::milliseconds(25);
/// Over a client that sees the server for the first time, which may as well be new.
inline constexpr Nanos kShortHeadStart = 2 * kHolderReconnects;
/// Over a client that has seen the restart.
inline constexpr Nanos kLongHeadStart = std::chrono::milliseconds(500);
/// Added to that behind a proxy. HAProxy keeps a holder's new connection, and tries the server for
/// it only once a second.
inline constexpr Nanos kHeadStartForProxy = std::chrono::milliseconds(750);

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
    /// Until then, servers whose quarantine is waived are left to the holders.
    Instant head_start_end(Instant now) const;
    /// How much of the last head start was added for a proxy.
    Nanos added_for_proxy() const noexcept { return added_for_proxy_; }
    /// The only server has no quarantine.
    bool waives_all() const noexcept { return nodes_ == 1 && mode_ == RestartGuard::automatic; }
    /// The only server had just begun to accept writes when this client reached it after its last
    /// restart. So the head start was not over for the other clients. Rule G7.
    bool met_at_its_start() const noexcept { return met_at_its_start_; }
    Nanos span() const noexcept { return span_; }
    /// Returns true if the node is quarantined for longer than this client's own locks need.
    bool is_lengthened(int node, Instant now) const;
    /// Returns true if a server is quarantined that is known not to belong to a first start.
    bool follows_restart(Instant now) const;
    /// How many nodes grant no new locks now.
    std::size_t quarantined(Instant now) const;
    /// Returns true if a server that was promoted then may still lack a holder's key. Rule G10.
    bool doubts(std::optional<Instant> promoted_at, Instant now) const;
    /// The nodes that have had such a server at a handshake.
    NodeSet met_doubted() const noexcept { return met_doubted_; }

  private:
    /// One process. A cluster has several in one node.
    struct Server {
        int node = 0;
        std::string run_id;
        Instant from{};          ///< When it lost its locks, if it did.
        Nanos longer{0};         ///< For a former primary that may still grant locks.
        bool first_seen = true;  ///< False: this client saw it restart or take another's place.
        Instant until{};         ///< What its node was told.
    };

    nodes::Admission waive(const Server& server, const nodes::ServerIdentity& seen, Instant now);
    void keep(Server server);
    bool is_new(const Server& server) const;
    Instant end_for(const Server& server) const;

    const RestartGuard mode_;
    const Nanos span_;
    const int nodes_;
    RestartRecord record_;
    std::vector<Server> servers_;
    NodeSet seen_;
    NodeSet met_doubted_;
    /// The earliest start of any server. min(): one hides its age.
    Instant oldest_ = Instant::max();
    /// When a first start was found. Servers that started before this instant belong to it.
    Instant first_start_ = Instant::min();
    Instant head_start_end_{};
    Nanos added_for_proxy_{0};
    bool met_at_its_start_ = false;
};

}  // namespace quorumlock::protocol
