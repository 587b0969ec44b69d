// Decides which processes of a command get the signals that this program passes on.
#pragma once

#include <sys/types.h>

#include <csignal>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tools/cli/run/guard.h"
#include "tools/cli/run/launched.h"
#include "tools/cli/run/processes.h"

namespace quorumlock::cli {

/// Who gets SIGTERM, SIGINT and SIGQUIT.
enum class SignalTo {
    all,      ///< `timeout`, `su` and scripts don't pass them on reliably.
    command,  ///< It stops its workers itself.
};

/// Remembers which processes were asked to stop, because a second signal often means "stop at
/// once". An heir is a process of the command whose parent has exited. A `limit` is the time at
/// which the processes may be killed.
class Relay {
  public:
    Relay(const GuardedCommand& command, SignalTo to)
        : command_(command), to_(to), launched_(command) {}

    /// Passes a stop signal on while the command runs. Returns the processes that this user may not
    /// signal.
    std::vector<RunningProcess> ask(int signal, Instant limit);
    /// The terminal has sent `signal` to the command's process group.
    void on_asked_by_terminal(int signal);
    /// Sends SIGTERM to the heirs that were not asked yet. Returns false if no process is shutting
    /// down: all that are left ignore it.
    bool ask_heirs(Instant limit);
    /// Sends SIGTERM to all processes that were not asked yet.
    void ask_the_rest(Instant limit);
    /// Some processes are paused until their SIGTERM is due. Call this at the deadline().
    void advance(Instant now);
    /// Instant::max(): no process is paused.
    Instant deadline() const noexcept { return launched_.deadline(); }
    /// Lets every process be asked again.
    void forget() noexcept {
        asked_.clear();
        asked_groups_.clear();
    }

  private:
    bool was_asked(const RunningProcess& process) const;
    /// Signals each process once. Returns those that this user may not signal.
    std::vector<RunningProcess> ask_each(const std::vector<RunningProcess>& chosen, int signal,
                                         const std::set<pid_t>& as_groups, Instant limit);
    /// The process groups of `chosen` that have a hidden member. Its hidden children cannot be
    /// found, so only a signal to the whole group reaches them. Leaves out a group if a process
    /// of `all` that was not chosen would get that signal too.
    std::set<pid_t> hidden_groups(const std::vector<RunningProcess>& all,
                                  const std::vector<RunningProcess>& chosen) const;

    const GuardedCommand& command_;
    const SignalTo to_;
    LaunchedProcesses launched_;
    /// The program that each ran then. A signal between fork and exec may have been lost.
    std::map<pid_t, std::string> asked_;
    std::set<pid_t> asked_groups_;
};

}  // namespace quorumlock::cli
