#define NAPI_VERSION 8
#include "bindings/node/host_poll.h"

#include <stddef.h>
#include <stdlib.h>

#include "lib/env/os/program.h"

// These are part of the ABI of libuv 1.x.
enum { POLL_HANDLE = 8, READABLE = 1 };

struct HostPoll {
    int (*start)(void *handle, int events, void (*callback)(void *, int, int));
    int (*stop)(void *handle);
    void (*close)(void *handle, void (*callback)(void *));
    void (*readable)(void *);
    void *argument;
    int watches;
    max_align_t handle[];  // A uv_poll_t.
};

static HostPoll *poll_of(void *handle) {
    return (HostPoll *)((char *)handle - offsetof(HostPoll, handle));
}

static void on_readable(void *handle, int status, int events) {
    (void)status, (void)events;
    poll_of(handle)->readable(poll_of(handle)->argument);
}

static void on_closed(void *handle) { free(poll_of(handle)); }

HostPoll *host_poll_open(napi_env env, int fd, void (*readable)(void *), void *argument) {
    unsigned (*version)(void) = quorumlock_program_function("uv_version");
    size_t (*size_of)(int) = quorumlock_program_function("uv_handle_size");
    int (*init)(struct uv_loop_s *, void *, int) = quorumlock_program_function("uv_poll_init");
    void (*unref)(void *) = quorumlock_program_function("uv_unref");
    const HostPoll found = {.start = quorumlock_program_function("uv_poll_start"),
                            .stop = quorumlock_program_function("uv_poll_stop"),
                            .close = quorumlock_program_function("uv_close"),
                            .readable = readable,
                            .argument = argument};
    if (!(version && size_of && init && unref && found.start && found.stop && found.close))
        return NULL;
    struct uv_loop_s *loop = NULL;
    if (version() >> 16 != 1 || napi_get_uv_event_loop(env, &loop) != napi_ok) return NULL;
    HostPoll *poll = calloc(1, sizeof *poll + size_of(POLL_HANDLE));
    if (poll == NULL || init(loop, poll->handle, fd) != 0) {
        free(poll);
        return NULL;
    }
    *poll = found;
    unref(poll->handle);
    return poll;
}

void host_poll_watch(HostPoll *poll, int watch) {
    if (poll == NULL || poll->watches == watch) return;
    poll->watches = watch;
    if (watch) {
        poll->start(poll->handle, READABLE, on_readable);
    } else {
        poll->stop(poll->handle);
    }
}

void host_poll_close(HostPoll *poll) {
    if (poll != NULL) poll->close(poll->handle, on_closed);
}

#ifdef __APPLE__
// Its linker lacks `-z nodelete`. Node.js would unload the addon with the last worker that uses it.
__attribute__((constructor)) static void stay_loaded(void) {
    Dl_info self;
    if (dladdr((void *)stay_loaded, &self)) dlopen(self.dli_fname, RTLD_LAZY | RTLD_NODELETE);
}
#endif
