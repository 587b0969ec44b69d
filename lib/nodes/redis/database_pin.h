// A proxy may pass SELECT to a connection that all its clients share, and forget it when it
// reconnects. So behind a proxy each command selects its own database, in a script. Rule G9.
#pragma once

#include <string>
#include <string_view>

namespace quorumlock::nodes {

/// A pinned script begins with these two texts, and the database between them.
inline constexpr std::string_view kBeforeDatabase = "redis.call('SELECT','";
inline constexpr std::string_view kAfterDatabase = "') ";
/// Runs a command that has one key.
inline constexpr std::string_view kOneCommand =
    "return redis.pcall(ARGV[1], KEYS[1], unpack(ARGV, 2))";

/// If `command` uses the database, wraps it in a script that selects `database` first, and returns
/// that. The result is stored in `room`. `command` must be one whole command, and not an EVALSHA.
std::string_view pin_database(std::string_view command, int database, std::string& room);

}  // namespace quorumlock::nodes
