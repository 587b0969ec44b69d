#include "lib/protocol/fate_at_close.h"

namespace quorumlock::protocol {

Fate fate_at_close(const LockAtClose& lock, WorkAtClose work, bool nodes_can_swap) {
    if (lock.is_detached || lock.outlasts_process || lock.delay_is_refused)
        return Fate::leave_until_expiry;
    // A release under running work would let a second holder in.
    switch (work) {
        case WorkAtClose::continues:
            if (lock.has_work) return Fate::leave_until_expiry;
            break;
        case WorkAtClose::unaware:
            if (lock.has_work || lock.is_held) return Fate::leave_until_expiry;
            break;
        case WorkAtClose::ends_with_exit:
            if (lock.has_work && lock.is_held && !lock.worker_exits && nodes_can_swap)
                return Fate::exit_grace;
            break;
        case WorkAtClose::has_ended:
            break;
    }
    return lock.has_delay ? Fate::release_after_delay : Fate::release;
}

}  // namespace quorumlock::protocol
