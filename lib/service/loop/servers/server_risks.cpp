#include "lib/service/loop/servers/server_risks.h"

#include <format>

#include "lib/base/spelling.h"

namespace quorumlock::detail {

std::vector<std::string> risks_of(const std::string& label, const nodes::ServerIdentity& server,
                                  RestartGuard guard) {
    std::vector<std::string> risks;
    if (!server.eviction_policy.empty() && server.eviction_policy != "noeviction") {
        risks.push_back(label + " may evict held locks when its memory is full (maxmemory-policy " +
                        std::string(server.eviction_policy) +
                        "), which gives a lock two holders. Set maxmemory-policy to noeviction, "
                        "unless it is also a cache: then give the locks another server");
    }
    if (!server.hidden.empty() && guard != RestartGuard::off) {
        const char* const eviction =
            server.eviction_policy.empty()
                ? " It may also evict locks: its maxmemory-policy is unknown."
                : "";
        risks.push_back(std::format(
            "{} does not report {} in INFO, so a restart or failover may go unnoticed. It then "
            "gets no quarantine, and a lock may have two holders. If its clock is behind "
            "afterwards, a fencing token may be too small.{} Setting {} (--restart-guard) to off "
            "hides this warning, but no server has a quarantine then",
            label, server.hidden, eviction, spelled("restart_guard")));
    }
    if (server.unsure_of_database) {
        risks.push_back(label +
                        " seems to be behind a proxy, which may forget the database or share it "
                        "between its clients, and refuses SELECT in a script. A lock may then have "
                        "two holders. Allow EVAL and SELECT, or stop all clients and move them to "
                        "database 0 with a prefix");
    }
    return risks;
}

}  // namespace quorumlock::detail
