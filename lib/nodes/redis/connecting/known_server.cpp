#include "lib/nodes/redis/connecting/known_server.h"

#include <algorithm>

#include "lib/base/text.h"
#include "lib/nodes/redis/redis_errors.h"

namespace quorumlock::nodes {

void KnownServer::on_handshake_failed() {
    if (info_.role == "replica") former_.note_replica(info_);
}

void KnownServer::on_admitted() {
    former_.admit(info_);
    // The lowest bit is set, because 0 means unknown.
    if (former_.known()) identity_ = stable_hash(former_.run_id()) | 1;
}

void KnownServer::on_ready(Instant now) noexcept {
    on_identified(now);
    granting_at_ = now;
}

void KnownServer::on_identified(Instant now) noexcept {
    identified_at_ = now;
    doubted_ = false;
}

/// Behind a proxy, an open connection does not show that the server's process was still alive.
/// Only the last INFO does (rule G9).
void KnownServer::on_lost(Instant last_alive) noexcept {
    former_.note_end(behind_proxy() || doubted_ ? std::min(last_alive, identified_at_)
                                                : last_alive);
}

/// A proxy can keep our connection open while the server behind it restarts (G9).
bool KnownServer::same_process(std::string_view text, Instant now) {
    if (const std::string_view id = run_id_in(text);
        id == info_.run_id || one_line(id) == info_.run_id) {
        on_identified(now);
        if (info_.replication_id.empty()) granting_at_ = now;  // Nothing else would show it.
        return true;
    }
    outlived_a_process_ = true;
    return false;
}

/// A new master_replid may mean a promotion (rule G1) or a restart behind a proxy (rule G9). But it
/// also changes with a first replica or a backup.
bool KnownServer::stayed_primary(std::string_view text, Instant now) {
    const std::string_view id = info_field(text, "master_replid");
    if (id == former_.replication_id()) {
        identified_at_ = now;
        // A former primary may keep its role, and refuse writes for lack of replicas.
        if (info_field(text, "min_slaves_good_slaves") != "0") granting_at_ = now;
        return true;
    }
    doubted_ = true;
    // Without a run_id, only the age in a new handshake can show a restart.
    if (was_replica(text) || (info_.run_id.empty() && info_.uptime_s >= 0)) return false;
    former_.set_replication_id(id);
    return true;
}

}  // namespace quorumlock::nodes
