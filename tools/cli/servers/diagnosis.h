// What the library knows about a server's failure, for the subcommands that print it in two parts.
#pragma once

#include <string>
#include <utility>

#include <quorumlock/cause.h>
#include <quorumlock/time.h>

namespace quorumlock::cli {

/// The advice may be empty. `limit` is connect_timeout.
std::pair<std::string, std::string> facts_and_advice(const Cause& cause, Nanos limit);

}  // namespace quorumlock::cli
