// Decides what a close does to the keys of a lock that the service does not linger for. No I/O.
// Rule R6.
#pragma once

#include <cstdint>

namespace quorumlock::protocol {

/// What the kind of close says about the program's work.
enum class WorkAtClose : std::uint8_t {
    continues,
    has_ended,
    ends_with_exit,
    unaware,  ///< The service closes by itself, so the program may work under any lock.
};

struct LockAtClose {
    bool is_held = false;
    bool has_work = false;          ///< Work has begun under it, and has not given it up.
    bool has_delay = false;         ///< It is held, and ql_keep_at_exit() delays its release.
    bool delay_is_refused = false;  ///< The nodes cannot keep it for that delay (rule R8).
    bool outlasts_process = false;  ///< It may be meant to, and was not given up.
    bool worker_exits = false;      ///< The thread of its work is the one that exits.
    bool is_detached = false;
};

enum class Fate : std::uint8_t {
    release,
    release_after_delay,
    exit_grace,  ///< The keys stay until the process is gone, and at least for the delay.
    leave_until_expiry,
};

Fate fate_at_close(const LockAtClose& lock, WorkAtClose work, bool nodes_can_swap);

}  // namespace quorumlock::protocol
