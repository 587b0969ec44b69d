// Finds the service among the processes of a command, for signals such as SIGHUP.
#pragma once

#include <sys/types.h>

#include <string>
#include <vector>

#include "tools/cli/run/processes.h"

namespace quorumlock::cli {

struct ReloadTerms {
    pid_t command = 0;         ///< 0 once it has exited.
    bool is_service = false;   ///< The programs that its scripts run take precedence over others.
    bool stops_as_one = true;  ///< If the command dies, all its processes are stopped.
};

struct Receivers {
    std::vector<RunningProcess> processes;
    std::string obstacle{};  ///< Why a process that handles the signal does not get it.
};

/// Chooses those of `all` that get `signal`: the topmost processes that handle it. So it kills
/// neither a start script above them nor the workers below them.
///
/// A service that reloads looks like a program that cleans up and dies, such as xz. So the signal
/// passes only a command that would die of it. If no process handles it, it has its default effect.
Receivers receivers_of(int signal, const ReloadTerms& terms,
                       const std::vector<RunningProcess>& all);

}  // namespace quorumlock::cli
