// The terminal, while a command in a process group of its own uses it.
#pragma once

#include <sys/types.h>
#include <termios.h>

#include "tools/cli/common/signals.h"

namespace quorumlock::cli {

/// Gives the foreground of our terminal to the command's group, and takes it back. All calls need
/// SIGTTOU blocked. Does nothing without a terminal, or in the background.
class Terminal {
  public:
    Terminal();

    /// The terminal whose foreground the command should take at its start; -1: none. This is stdin,
    /// if it is our terminal and we are in its foreground. If stdout is a pipe, its reader (a
    /// pager) may need the terminal. The command then gets the terminal when it asks.
    int for_start();
    /// Whether we are in the foreground.
    bool ours() const;
    /// Whether we had a terminal, and it was closed.
    bool closed() const;
    bool given() const { return given_; }
    void give(pid_t group);
    /// Returns true if it had been given away.
    bool take_back();
    /// Undoes changes that a killed command may have left: no echo, raw mode.
    void restore_modes() const;

  private:
    Descriptor terminal_;
    bool given_ = false;
    termios modes_{};
};

}  // namespace quorumlock::cli
