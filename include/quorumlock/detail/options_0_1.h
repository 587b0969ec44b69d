// With QUORUMLOCK_COMPAT_0_1, the options of an acquire have the field `stop`, as in version 0.1.
// The library's own struct must not change, so in your code the name stands for the struct below.
#pragma once

#include <quorumlock/detail/standard.h>

#include <chrono>
#include <stop_token>

#include <quorumlock/detail/gcc_12.h>
#include <quorumlock/options.h>
#include <quorumlock/result.h>

#ifdef QUORUMLOCK_COMPAT_0_1

namespace quorumlock {

namespace detail {
/// In version 0.1, uv_run() of the caller's loop returned when no operation was open. This restores
/// that for the whole process. Locks are not renewed while the loop does not run.
bool let_idle_loops_end() noexcept;
inline const bool kIdleLoopsEnd = let_idle_loops_end();
}  // namespace detail

struct AcquireOptions_0_1 {
    Nanos ttl = AcquireOptions{}.ttl;
    Nanos wait{0};
    Renewal renew{};
    bool fence = true;
    bool shared = false;
#ifdef QUORUMLOCK_DESTROYS_TWICE
    detail::StopTokenField stop{};
#else
    std::stop_token stop{};
#endif
    LockLabel label{};

    AcquireOptions without_stop() const noexcept {
        return {ttl, wait, renew, fence, shared, label};
    }
    /// For the calls that version 0.1 did not have.
    operator AcquireOptions() const noexcept {
        if (stop.stop_possible()) detail::stop("this call takes `stop` as its last argument");
        return without_stop();
    }
};

}  // namespace quorumlock

// A header that declares functions of the library with this type suspends the macro.
#define AcquireOptions AcquireOptions_0_1

#endif
