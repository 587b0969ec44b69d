// All processes that a command has started, found through /proc.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace quorumlock::cli {

struct RunningProcess {
    pid_t pid = 0, parent = 0;
    std::string name;     ///< Any bytes, at most 15.
    std::string program;  ///< Its executable, without the directory. Empty if we may not read it.
    std::uint64_t ignored = 0, caught = 0, awaited = 0;  ///< One bit for each signal.
    pid_t id_in_proc = 0;  ///< Not `pid` if /proc belongs to another PID namespace.
    /// With the mount option hidepid, /proc hides even a user's own process if it is not dumpable,
    /// for example if it has a file capability. Only its id and its parent are known then.
    bool hidden = false;

    bool ignores(int signal) const noexcept { return (ignored >> (signal - 1) & 1) != 0; }
    bool catches(int signal) const noexcept { return (caught >> (signal - 1) & 1) != 0; }
    /// Whether it may take the signal with signalfd() or sigwait().
    bool awaits(int signal) const noexcept { return (awaited >> (signal - 1) & 1) != 0; }
};

struct SignalState {
    bool is_stopped = false;
    std::uint64_t pending = 0;  ///< One bit for each signal.

    bool has_pending(int signal) const noexcept { return (pending >> (signal - 1) & 1) != 0; }
};

/// Reads it anew. nullopt: the process has ended, or is hidden.
std::optional<SignalState> signal_state_of(const RunningProcess& process);

/// Returns false if /proc is not mounted, or does not show this process under an id that can be
/// translated.
bool can_find_processes();

/// The living children of `ancestor`, their children and so on. Process groups and sessions don't
/// matter. `ancestor` is this process or a child of it. It must be a subreaper, or orphans are
/// missed. The hidden children of a hidden process are missed until that process has ended.
/// `known_child`, unless it is 0, is a child of `ancestor` that is found even if /proc lacks it.
std::vector<RunningProcess> descendants(pid_t ancestor, pid_t known_child = 0);

bool is_shell(const RunningProcess& process);
/// Whether its parent is not among `all`.
bool is_heir(const std::vector<RunningProcess>& all, const RunningProcess& process);

/// The process `root`, and each child of a process found for which `belongs` is true.
std::vector<RunningProcess> family_of(
    const std::vector<RunningProcess>& all, pid_t root,
    const std::function<bool(const RunningProcess& parent, const RunningProcess& child)>& belongs);

/// Sends `signal` to each descendant.
void signal_descendants(pid_t ancestor, int signal);

/// Pauses each process of descendants() as soon as the search finds it, and then kills them
/// all. Repeat it until none is left: it can miss a child whose parent has just died.
/// It kills a process without a pause if a paused child could stop its parent for good.
/// Unless `ancestor` is the guard, it may have inherited children that are in its caller's session.
void kill_descendants(pid_t ancestor, bool is_guard, pid_t known_child);

/// A wrapper such as sudo stops itself when its child is paused, and must be resumed to see that
/// the child has died. Resumes each descendant of this process that we may not kill and that has a
/// dead child. Repeat it: a wrapper may be yet to stop, and its exit may leave another one to
/// resume.
void resume_wrappers();

/// "1234 (nginx), 1240 (sh)"; the first ten.
std::string names_of(const std::vector<RunningProcess>& processes);

}  // namespace quorumlock::cli
