// Finds out from its text whether a bash script traps a signal. With a trap on EXIT, bash catches
// every fatal signal, so the kernel cannot tell.
#pragma once

#include <cstdint>

#include "tools/cli/run/processes.h"

namespace quorumlock::cli {

enum class Trap : std::uint8_t { none, set, unknown };

/// Reads the arguments of `shell`, its script and the files that these source. `signal` is SIGHUP,
/// SIGUSR1 or SIGUSR2.
Trap trap_of(const RunningProcess& shell, int signal);

}  // namespace quorumlock::cli
