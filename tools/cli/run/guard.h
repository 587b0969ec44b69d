// Runs a command and all that it starts under a guard process, which outlives `run`.
#pragma once

#include <sys/types.h>
#include <unistd.h>

#include <cerrno>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/time.h>

#include "tools/cli/common/signals.h"
#include "tools/cli/run/child.h"
#include "tools/cli/run/processes.h"

namespace quorumlock::cli {

/// The guard is the command's parent. All descendants of the command stay below it: it is a
/// subreaper, so it adopts orphans, whatever their process group or session. It kills them all if
/// this process ends without leave(), or if the lease ends while this process cannot act (because
/// it is stopped, for example). The guard ends when the last of them has ended.
///
/// If the guard itself is killed, the command dies with it, and this process adopts the rest.
class GuardedCommand {
  public:
    /// Starts the guard, but not yet the command. No other thread may run, except that of Messages.
    explicit GuardedCommand(const ChildSpec& spec);
    GuardedCommand(const GuardedCommand&) = delete;
    GuardedCommand& operator=(const GuardedCommand&) = delete;
    ~GuardedCommand() { leave(); }

    /// Values that are known only once the lock is held.
    struct Start {
        Instant lease_end{};
        /// Added to ChildSpec::environment.
        std::vector<std::pair<std::string, std::string>> environment;
        int terminal = -1;  ///< See ChildSpec::terminal.
        /// With a `terminal`: called when the command's group exists, before that gets the
        /// terminal.
        std::function<void()> before_terminal;
    };
    /// Starts the command, unless the lease has ended. Returns 0, kLeaseOver, or the errno of a
    /// failed fork.
    int start(const Start& start);
    static constexpr int kLeaseOver = ETIME;

    /// The command's process id and process group.
    pid_t pid() const noexcept { return pid_; }
    bool guarded() const noexcept { return guard_ > 0; }
    /// The command and its descendants, as far as they still run. After the guard was killed, these
    /// are all descendants of the calling process, which may have other children too.
    std::vector<RunningProcess> processes() const;
    /// Pauses the command's process group, which needs no search, and then kills it and the rest.
    void kill_all() const;
    /// Like kill(), but drops SIGCONT after the lease: it would wake what the guard has paused.
    void send_signal(pid_t target, int signal) const noexcept;
    /// Readable when take_status() may have something to return.
    int fd() const noexcept { return socket_.get(); }
    /// The next change of the command, as waitpid() describes it: stopped or ended.
    /// Reaps all other children too, such as the orphans of process 1, and passes them to `other`.
    std::optional<int> take_status(const std::function<void(pid_t, int status)>& other = {});
    /// The errno of a failed exec; 0: the command ran. Known once it has ended.
    int exec_error() const noexcept { return exec_error_; }
    /// True when the command and all its descendants have ended. Updated by take_status().
    bool all_ended() const noexcept { return all_ended_; }
    /// Whether the guard has killed them because the lease had ended.
    bool killed_by_guard() const noexcept { return killed_by_guard_; }

    /// Sets the time at which the guard kills everything. Call this whenever the lease has moved.
    void set_lease_end(Instant lease_end) noexcept;
    /// Ends the guard. Processes that still run go on.
    void leave() noexcept;

  private:
    int note(int status) noexcept;
    void on_guard_ended(int status) noexcept;

    Descriptor socket_;
    std::optional<Wake> gate_;  ///< Set after Start::before_terminal.
    pid_t guard_ = -1;
    pid_t pid_ = -1;
    Instant lease_end_{};
    int exec_error_ = 0;
    bool ended_ = false;  ///< Another child may have the id of the command now.
    bool all_ended_ = false;
    bool killed_by_guard_ = false;
};

/// The time on the clock that leases use. Rule T1.
Instant boot_now() noexcept;

}  // namespace quorumlock::cli
