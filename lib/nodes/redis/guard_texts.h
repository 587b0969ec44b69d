// What a node says about a server that can lose a lock unnoticed. Rules G6 and G9.
#pragma once

#include <format>
#include <string>
#include <string_view>

#include "lib/base/spelling.h"

namespace quorumlock::nodes {

inline std::string unguarded_text(std::string_view hidden) {
    return std::format(
        "does not report {} in INFO, so strict would miss a restart or failover. Allow INFO or use "
        "another server, or accept the risk: set {} (--restart-guard) to auto",
        hidden, spelled("restart_guard"));
}
inline std::string evicting_text(std::string_view policy, bool is_strict) {
    return std::format(
        "{} (maxmemory-policy {}), which gives a lock two holders. Set maxmemory-policy to "
        "noeviction, or give the locks another server",
        is_strict ? "may evict held locks when its memory is full, so strict refuses it"
                  : "evicts held locks before most other keys when its memory is full",
        policy);
}
inline constexpr const char* kUnsureOfDatabase =
    "seems to be behind a proxy, which may forget the database, and refuses SELECT in a script, so "
    "strict refuses it. Allow EVAL and SELECT, or use database 0 with a prefix";
inline constexpr const char* kHasRoutes =
    " passes INFO and a lock to servers with different run_ids, as a proxy does that has several "
    "routes or shards. A restart or failover of the lock's server is then not noticed, even with "
    "strict, and the lock may have two holders. Connect to the server directly, or let all routes "
    "of the proxy, also the one for commands without a key, lead to one server";

}  // namespace quorumlock::nodes
