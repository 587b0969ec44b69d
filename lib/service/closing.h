// What closing a service does to each of its locks. Rule R6.
#pragma once

#include <chrono>
#include <cstdint>

#include <quorumlock/time.h>

namespace quorumlock::detail {

/// What the program does with a lock.
enum class Use : std::uint8_t {
    handle,        ///< It only has the handle.
    work,          ///< A block, a mutex, a job or a term runs under it.
    until_expiry,  ///< It may be meant to outlast the process.
    closed,        ///< It was a bare handle when the service closed, so no work may begin.
};

struct Closing {
    enum class Kind : std::uint8_t {
        by_user,        ///< Releases bare handles. The service lingers for the other locks.
        by_host,        ///< Bare handles count as work, because the user has closed nothing.
        shutdown,       ///< The same, and the call waits until the service has ended. Rule R10.
        now,            ///< No work runs any more, so its locks are released too.
        at_exit,        ///< Work may run until the process is gone: its locks get kExitGrace.
        before_exit,    ///< The same, but the grace is renewed while the work and the process last.
        under_work,     ///< The service cannot linger, so the locks of work expire with their TTL.
        out_of_memory,  ///< Nobody has asked for it, so that goes for all locks.
    };
    bool may_linger() const noexcept { return kind <= Kind::shutdown; }
    bool spares_handles() const noexcept { return kind == Kind::by_host || kind == Kind::shutdown; }
    bool exits() const noexcept { return kind == Kind::at_exit || kind == Kind::before_exit; }

    Kind kind = Kind::by_user;
    std::uint32_t exiting =
        0;  ///< at_exit: the work of the thread with this env::thread_tag() has ended.
};

/// By then a process that has begun to exit is gone.
inline constexpr Nanos kExitGrace = std::chrono::milliseconds(500);

}  // namespace quorumlock::detail
