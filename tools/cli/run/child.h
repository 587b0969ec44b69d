// Starts a command in a process group of its own.
#pragma once

#include <sys/types.h>

#include <csignal>
#include <string>
#include <utility>
#include <vector>

#include "tools/cli/common/signals.h"

namespace quorumlock::cli {

struct ChildSpec {
    std::vector<std::string> command;  ///< Not empty.
    /// Variables to set in the child. An empty value removes the variable.
    std::vector<std::pair<std::string, std::string>> environment;
    sigset_t mask{};              ///< The child's signal mask.
    bool ignore_sigpipe = false;  ///< As it was when this program was started.
    bool ignore_sigchld = false;  ///< Likewise.
    int terminal = -1;            ///< The terminal whose foreground the child takes; -1: none.
    int gate = -1;  ///< Unless it is -1, the child first waits until this is readable.
};

struct Child {
    pid_t pid = -1;         ///< Also the id of its process group; -1: fork failed, see errno.
    Descriptor exec_error;  ///< For exec_failure().
};

/// Forks and executes `spec.command`, looked up in PATH. The child leads a new process group, dies
/// with SIGKILL when the calling thread ends (PR_SET_PDEATHSIG), and gets none of our descriptors.
/// Does not wait for the exec.
Child start_child(const ChildSpec& spec);

/// After the child has ended: the errno of a failed exec, otherwise 0.
int exec_failure(const Child& child) noexcept;

}  // namespace quorumlock::cli
