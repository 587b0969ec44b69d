// What the library needs from the operating system, besides the loop and its sockets.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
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

/// The program or shared library whose code is at this address. Empty where the system cannot say,
/// as in a static program, or for a stub that a program without PIE has for a library's function.
std::string file_with_code(const void* address);

/// Writes "quorumlock: warning: " and the text as one line, unless stderr is full or closed.
void warn_on_stderr(std::string_view text);

/// Starts a thread with the host's signals blocked, except those that a fault in the thread itself
/// raises: the host's crash handler must see them. Throws std::system_error if the system cannot
/// start a thread. The caller's signal mask is unchanged in any case. `name`: at most 15 bytes.
/// Detach it only while it cannot end. Otherwise MinGW reuses its record too early, and the next
/// thread never runs.
std::thread start_thread(const char* name, std::function<void()> run);

/// No two living threads have the same number.
inline std::uint64_t thread_number() noexcept {
    const std::thread::id id = std::this_thread::get_id();
    std::uint64_t number = 0;
    static_assert(sizeof id <= sizeof number);
    std::memcpy(&number, &id, sizeof id);
    return number;
}
/// The same in four bytes, for where a rare collision does little harm. It is never 0.
inline std::uint32_t thread_tag() noexcept {
    return std::max(1U, static_cast<std::uint32_t>(thread_number() ^ (thread_number() >> 32)));
}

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
