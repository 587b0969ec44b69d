// Keeps the library's descriptors off 0, 1 and 2, which a daemon may have closed. A descriptor with
// such a number would get the program's output, and libuv aborts when it closes one.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>

#include "lib/env/caller_guard.h"

namespace quorumlock::env::os {

/// Opens /dev/null on those of 0, 1 and 2 that are closed, and leaves it there. Closing it again
/// would let another thread's descriptor have the number.
inline void fill_standard_descriptors() noexcept {
    const CancellationDeferred deferred;
    for (int number = 0; number <= STDERR_FILENO; ++number) {
        if (::fcntl(number, F_GETFD) != -1) continue;
        // Not dup2(), because another thread may have opened a file there by now.
        int fd = ::open("/dev/null", O_RDWR);
        if (fd < 0) fd = ::open("/", O_RDONLY | O_CLOEXEC);  // A chroot may lack /dev.
        if (fd > STDERR_FILENO) ::close(fd);
    }
}

/// Returns the descriptor that `open()` returns, or -1 with errno. It is never 0, 1 or 2, even if
/// the program closes those at this very moment.
template <class Open>
int new_descriptor(Open open) noexcept {
    const CancellationDeferred deferred;
    fill_standard_descriptors();
    const int fd = open();
    if (fd < 0 || fd > STDERR_FILENO) return fd;
    const int moved = ::fcntl(fd, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    const int error = errno;
    ::close(fd);
    errno = error;
    return moved;
}

}  // namespace quorumlock::env::os
