// Watches a descriptor in Node.js's own event loop. Node-API cannot do that, and the addon may
// contain another libuv, so the functions are looked up in the program.
#pragma once

#include <node_api.h>

typedef struct HostPoll HostPoll;

// Returns NULL if the program has no such loop. The watch does not keep the loop alive.
HostPoll *host_poll_open(napi_env env, int fd, void (*readable)(void *), void *argument);
// These accept NULL.
void host_poll_watch(HostPoll *poll, int watch);
void host_poll_close(HostPoll *poll);
