// What the library needs from the operating system, besides the loop and its sockets.
#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <thread>

#include "lib/env/env.h"
#include "lib/env/os/platform.h"

namespace quorumlock::env {

/// Identifies this process for people: "host7, pid 4711".
std::string this_process();

inline constexpr std::size_t kSmallFileBytes = 64 * 1024;

/// Reads a regular file of up to `limit` bytes. For anything else, `why` has the reason.
FileContent read_small_file(const std::string& path, std::size_t limit = kSmallFileBytes);
/// Reads an environment variable. If it is not set, `why` says so. An empty one is ok.
FileContent read_variable(const std::string& name);

/// Writes "quorumlock: warning: " and the text as one line, unless stderr is full or closed.
void warn_on_stderr(std::string_view text);

/// Starts a thread with the host's signals blocked, except those that a fault in the thread itself
/// raises: the host's crash handler must see them. Throws std::system_error if the system cannot
/// start a thread. The caller's signal mask is unchanged in any case. `name`: at most 15 bytes.
/// Detach it only while it cannot end. Otherwise MinGW reuses its record too early, and the next
/// thread never runs.
std::thread start_thread(const char* name, std::function<void()> run);

inline void yield() noexcept { std::this_thread::yield(); }

/// Detects a forked child of the process that made it, without a system call per check.
class ForkGuard {
  public:
    ForkGuard() noexcept;

    /// Points to a byte that is 0 in a child.
    const char* mark() const noexcept { return mark_; }
    bool forked() const noexcept { return *mark_ == 0 || os::threads_are_gone(); }

  private:
    const char* mark_;
};

}  // namespace quorumlock::env
