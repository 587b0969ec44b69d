// For the Node.js addon and the Python package, which contain the library. The C library does not
// export it.
#pragma once

#include <quorumlock/c.h>

#ifdef __cplusplus
extern "C" {
#endif

/// From now on, the service calls `wake(argument)` instead of making ql_fd() readable: Node-API
/// cannot watch a descriptor. Any thread may make that call, with a mutex held, so `wake` must not
/// block or call the library. With NULL, no call runs any more once this function returns.
void quorumlock_wake_with(ql_service* service, void (*wake)(void*), void* argument);
/// Like ql_enqueue(), for an event loop that can read the replies itself. Returns -1, or a
/// descriptor that is always the same: call quorumlock_turn() while it is readable. If you don't,
/// the result comes 2 ms later.
int quorumlock_enqueue_here(ql_ticket* ticket, void* tag);
/// Returns 0 if the descriptor is no longer this thread's to watch.
int quorumlock_turn(ql_service* service);
/// The signal handlers of this process only note a signal and return.
void quorumlock_trust_signal_handlers(void);
/// The lock stays held until its TTL expires.
void quorumlock_stop_renewing(ql_lock* lock);

#ifdef __cplusplus
}
#endif
