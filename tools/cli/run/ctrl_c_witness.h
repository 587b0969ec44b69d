// Notices Ctrl-C while the command has the terminal.
#pragma once

#include <sys/types.h>

namespace quorumlock::cli {

/// The terminal signals only its foreground process group, so neither this program nor its caller
/// gets Ctrl-C. The witness is a child that waits for SIGINT in the command's group.
class CtrlCWitness {
  public:
    /// Does nothing if it was called before, or if SIGINT is ignored. `command` leads its group.
    void start(pid_t command);
    /// Call this for each child that was reaped elsewhere.
    void on_reaped(pid_t pid, int status) noexcept;
    /// Ends the witness. Returns true if it has seen Ctrl-C.
    bool finish() noexcept;

  private:
    pid_t pid_ = -1;
    bool was_started_ = false, has_seen_ = false;
};

}  // namespace quorumlock::cli
