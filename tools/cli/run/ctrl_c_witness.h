// Notices Ctrl-C while the command has the terminal.
#pragma once

#include <sys/types.h>

#include "tools/cli/run/guard.h"

namespace quorumlock::cli {

/// The terminal signals only its foreground process group, so neither this program nor its caller
/// gets Ctrl-C. The witness is a child that waits for SIGINT in the command's group.
class CtrlCWitness {
  public:
    /// `command` must outlive this.
    explicit CtrlCWitness(const GuardedCommand& command) : command_(command) {}

    /// Does nothing if it was called before, or if SIGINT is ignored.
    void start();
    /// Call this for each child that was reaped elsewhere.
    void on_reaped(pid_t pid, int status);
    /// Ends the witness. Returns true if it has seen a Ctrl-C that was meant for our caller too.
    bool finish();

  private:
    const GuardedCommand& command_;
    pid_t pid_ = -1;
    bool was_started_ = false, has_seen_ = false;
};

}  // namespace quorumlock::cli
