// For the Node.js addon, which links the library's objects. No library exports it.
#pragma once

#include <quorumlock/c.h>

#ifdef __cplusplus
extern "C" {
#endif

/// From now on, the service calls `wake(argument)` instead of making ql_fd() readable: Node-API
/// cannot watch a descriptor. Any thread may make that call, with a mutex held, so `wake` must not
/// block or call the library. With NULL, no call runs any more once this function returns.
void quorumlock_wake_with(ql_service* service, void (*wake)(void*), void* argument);
/// The lock stays held until its TTL expires.
void quorumlock_stop_renewing(ql_lock* lock);

#ifdef __cplusplus
}
#endif
