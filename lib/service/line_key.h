// The keys of the lines in which clients wait. They begin like a writer's announcement, which older
// ACLs allow, and are in the cluster slot of their lock.
#pragma once

#include <string>
#include <string_view>

#include <quorumlock/node.h>

#include "lib/nodes/redis/redis_commands.h"

namespace quorumlock::detail {

/// `resource` begins with `prefix`. Reuses the memory of `key`.
inline void make_line_key(std::string& key, std::string_view prefix, std::string_view resource) {
    const bool tagged = nodes::has_hash_tag(resource);
    key.assign(prefix).append(nodes::kWriterPrefix).append(tagged ? ":" : "{").append(resource);
    key.append(tagged ? "" : "}").append("#quorumlock:line");
}

/// `stem`: `prefix`, and the name of a slot without its number.
inline void make_slots_line_key(std::string& key, std::string_view prefix, std::string_view stem) {
    key.assign(prefix).append(nodes::kWriterPrefix).append(stem.starts_with('{') ? "" : ":");
    key.append(stem).append("#quorumlock:slots");
}

}  // namespace quorumlock::detail
