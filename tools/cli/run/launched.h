// Gives a process one SIGTERM, although a launcher above it may pass that signal on too.
#pragma once

#include <sys/types.h>

#include <map>
#include <set>
#include <vector>

#include <quorumlock/time.h>

#include "tools/cli/run/guard.h"
#include "tools/cli/run/processes.h"

namespace quorumlock::cli {

/// npm, uv and many scripts pass SIGTERM on, and a second one often kills a service during its
/// shutdown. Any process that handles the signal may be such a launcher. So a handler below another
/// one is paused until the launcher has signalled it, has exited, or has had its time. A paused
/// process has at most one pending SIGTERM, whoever has sent it.
class LaunchedProcesses {
  public:
    explicit LaunchedProcesses(const GuardedCommand& command) : command_(command) {}

    /// Call this just before `chosen` get SIGTERM, with parents before their children. Returns
    /// those that the caller must leave out. The pauses take a small part of the time until
    /// `limit`.
    std::set<pid_t> hold_back(const std::vector<RunningProcess>& chosen, Instant limit);
    /// Resumes those whose time has come, with SIGTERM. Returns those that somebody else has
    /// resumed, as timeout(1) does after its signal. They get none from here.
    std::vector<pid_t> advance(Instant now);
    /// When to call advance(). Instant::max(): no process is paused.
    Instant deadline() const noexcept { return paused_.empty() ? Instant::max() : next_look_; }

  private:
    struct Paused {
        RunningProcess process, launcher;
        Instant until{};
        bool has_stopped = false;
    };

    void await_stops(Instant last);

    const GuardedCommand& command_;
    std::map<pid_t, Paused> paused_;
    Instant next_look_{};
};

}  // namespace quorumlock::cli
