#include "lib/nodes/former_server.h"

#include "lib/base/bounds.h"

namespace quorumlock::nodes {

ServerIdentity FormerServer::compare(const ServerInfo& server, std::optional<Instant> promoted_at,
                                     bool promotions_are_dated, Instant now) const {
    ServerIdentity identity{.run_id = server.run_id};
    if (server.uptime_s >= 0) {
        identity.started = now - clamped<std::chrono::seconds>(server.uptime_s);
    }
    const bool other = comparable(server) && run_id_ != server.run_id;
    // If this server was already running while the former one was, the address has moved. The
    // uptime may be a second too long, because it is a difference of whole seconds. For a former
    // replica this second is not granted, because it may have keys of the server that it replaces.
    const auto rounding = std::chrono::seconds(server.was_replica ? 0 : 1);
    identity.restarted = other && identity.started >= until_ - rounding;
    const bool has_new_history =
        comparable(server) && replication_id_ != server.replication_id && server.was_replica;
    identity.replaced = other ? !identity.restarted : was_replica_here(server) || has_new_history;
    identity.again = comparable(server) && !other && !identity.replaced;
    if (promoted_at && !identity.again) {
        identity.replaced = true;
        identity.replaced_at = *promoted_at;
    } else if (identity.replaced && !was_replica_here(server) && !server.was_replica &&
               !promotions_are_dated) {
        // The server was never a replica, so it has no former primary that could still grant
        // locks.
        identity.replaced_at = now - kCutOffPrimaryGrants;
    }
    return identity;
}

void FormerServer::admit(const ServerInfo& server) {
    if (was_replica_here(server)) replica_run_id_.clear();
    if (!server.run_id.empty()) run_id_ = server.run_id;
    if (!server.replication_id.empty()) replication_id_ = server.replication_id;
}

}  // namespace quorumlock::nodes
