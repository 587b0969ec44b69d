// What a node knows about the process at the other end of its connection, and whether that is still
// the process of the handshake. It has no clock and no I/O. Rules G1 and G9.
#pragma once

#include <cstdint>
#include <string_view>

#include <quorumlock/time.h>

#include "lib/nodes/redis/connecting/redis_handshake.h"

namespace quorumlock::nodes {

class KnownServer {
  public:
    /// `always_doubts`: each vote needs a proof of its process, even without signs of a proxy.
    explicit KnownServer(bool always_doubts) : always_doubts_(always_doubts) {}

    /// From the last handshake. The connector adds what it learns afterwards.
    ServerInfo& info() noexcept { return info_; }
    const ServerInfo& info() const noexcept { return info_; }
    /// The server that was admitted last.
    const FormerServer& former() const noexcept { return former_; }
    /// See Node::identity().
    std::uint64_t identity() const noexcept { return identity_; }
    /// When INFO last showed that it is the same process.
    Instant identified_at() const noexcept { return identified_at_; }
    /// When INFO last showed that the admitted server is a primary that accepts writes.
    Instant granting_at() const noexcept { return granting_at_; }
    /// Returns true if this is the server that has the node's vote, or had it last.
    bool admitted(std::string_view run_id) const noexcept { return former_.run_id() == run_id; }
    /// There are signs of a proxy, which may keep the connection when the server's process ends.
    bool behind_proxy() const noexcept {
        return info_.client_id == 0 || info_.role.empty() || outlived_a_process_;
    }
    /// Votes count only once a later INFO has shown the same process. Rule G9.
    bool doubts_identity() const noexcept {
        return !info_.run_id.empty() && (doubted_ || behind_proxy() || always_doubts_);
    }

    // What the connector reports about the server of info().

    void on_handshake_failed();
    /// The server gets the node's vote.
    void on_admitted();
    /// The connection has become ready.
    void on_ready(Instant now) noexcept;
    /// The ready connection has ended. Its other end was still there at `last_alive`.
    void on_lost(Instant last_alive) noexcept;

    // What the node learns on the ready connection.

    /// Another process may be replying, so votes are doubted until the next same_process().
    void doubt_identity() noexcept { doubted_ = true; }
    /// Takes INFO server. Returns false if it is not from the process of the handshake.
    bool same_process(std::string_view text, Instant now);
    /// Takes INFO replication of a primary. Returns false if it was a replica since the handshake,
    /// or may be another process that cannot be told from the first.
    bool stayed_primary(std::string_view text, Instant now);
    /// The server no longer allows INFO on this connection.
    void forget_history() { info_.replication_id.clear(); }

  private:
    void on_identified(Instant now) noexcept;

    ServerInfo info_;
    FormerServer former_;
    std::uint64_t identity_ = 0;  ///< Hash of the run_id.
    Instant identified_at_{};
    Instant granting_at_{};
    bool always_doubts_;
    bool doubted_ = false;
    bool outlived_a_process_ = false;  ///< An open connection has led to another process.
};

}  // namespace quorumlock::nodes
