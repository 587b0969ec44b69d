#include "tools/cli/run/terminal.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>

namespace quorumlock::cli {

// Not stdin: a command also uses its terminal if its stdin is a file, as ssh does for a password.
Terminal::Terminal() : terminal_(::open("/dev/tty", O_RDWR | O_CLOEXEC)) {
    (void)::tcgetattr(terminal_.get(), &modes_);
}

int Terminal::for_start() {
    struct stat out {};
    const bool piped =
        ::fstat(STDOUT_FILENO, &out) == 0 && (S_ISFIFO(out.st_mode) || S_ISSOCK(out.st_mode));
    given_ = ::tcgetpgrp(STDIN_FILENO) == ::getpgrp() && !piped;
    return given_ ? STDIN_FILENO : -1;
}

/// A script starts its background jobs in its own group, and lets them ignore SIGINT. They must not
/// take the terminal from it.
bool Terminal::ours() const {
    struct sigaction interrupt {};
    (void)::sigaction(SIGINT, nullptr, &interrupt);
    return ::tcgetpgrp(terminal_.get()) == ::getpgrp() && interrupt.sa_handler != SIG_IGN;
}

bool Terminal::closed() const { return terminal_.get() >= 0 && ::tcgetpgrp(terminal_.get()) < 0; }

void Terminal::give(pid_t group) { given_ = ::tcsetpgrp(terminal_.get(), group) == 0; }

bool Terminal::take_back() {
    const bool was_given = given_;
    if (given_) (void)::tcsetpgrp(terminal_.get(), ::getpgrp());
    given_ = false;
    return was_given;
}

void Terminal::restore_modes() const {
    if (ours()) (void)::tcsetattr(terminal_.get(), TCSADRAIN, &modes_);
}

}  // namespace quorumlock::cli
