// What closing a service does to each of its locks. Rule R6.
#pragma once

#include <chrono>
#include <cstdint>

#include <quorumlock/time.h>

namespace quorumlock::detail {

/// What the program does with a lock. Only a close that cannot linger, such as the exit, needs it.
enum class Use : std::uint8_t {
    handle,        ///< It only has the handle.
    work,          ///< A block, a mutex, a job or a term runs under it, or a close has spared it.
    until_expiry,  ///< It may be meant to outlast the process.
    closed,        ///< A close has ended it, so no work may begin.
};

struct Closing {
    enum class Kind : std::uint8_t {
        by_user,      ///< Each lock stays held and renewed until the program gives it up.
        by_host,      ///< The same, but the program's work may be about to end, so it warns later.
        shutdown,     ///< All locks stay, and the call waits until they have ended (rule R10).
        now,          ///< No work runs any more, so all locks are released.
        at_exit,      ///< Work may run until the process is gone: its locks get kExitGrace.
        before_exit,  ///< The same, but the grace is renewed while the work and the process last.
        under_work,   ///< The service cannot linger, so the locks of work expire with their TTL.
        /// The program has not asked for the close, so all held locks expire with their TTL.
        out_of_memory,
    };
    bool may_linger() const noexcept { return kind <= Kind::shutdown; }
    bool exits() const noexcept { return kind == Kind::at_exit || kind == Kind::before_exit; }

    Kind kind = Kind::by_user;
    /// For at_exit: the env::thread_tag() of the thread that exits, whose work has ended.
    std::uint32_t exiting = 0;
};

/// Who waits for the releases in the background, without closing the service. Rule R13.
enum class Flush : std::uint8_t {
    by_user,
    /// If a release is pending, the service falls silent, and the wait counts against the
    /// drain_timeout of later closes.
    at_exit,
    poll,  ///< Nobody: the call only fails if a release is pending.
};

/// How long the locks of running work outlast an exit, so that the process is gone first.
inline constexpr Nanos kExitGrace = std::chrono::milliseconds(500);

}  // namespace quorumlock::detail
