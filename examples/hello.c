/* The C interface: acquires a lock, and waits for another one in an event loop. */
#include <poll.h>
#include <stdio.h>

#include <quorumlock/c.h>

static int fail(const char *message) {
    fprintf(stderr, "%s\n", message);
    return 1;
}

int main(void) {
    /* For trials. Use NULL for the servers in QUORUMLOCK_NODES. */
    ql_error error;
    ql_service *locks = ql_open("memory:", NULL, &error);
    if (locks == NULL) return fail(error.message);

    ql_ticket *asked = ql_acquire(locks, "orders:42", NULL);
    ql_wait(asked, -1);
    ql_lock *lock = ql_take_lock(asked);
    if (lock == NULL) return fail(ql_message(asked));
    ql_ticket_free(asked);
    printf("I have the lock, with fencing token %llu\n", (unsigned long long)ql_fence(lock));

    /* Without blocking: the ticket comes back when it is done. */
    ql_acquire_options options = {.size = sizeof options, .wait = 10000};
    ql_enqueue(ql_acquire(locks, "orders:42", &options), "second");
    ql_lock_free(lock);
    struct pollfd ready = {.fd = ql_fd(locks), .events = POLLIN};
    while (poll(&ready, 1, -1) < 0) {
    }
    ql_ticket *done = ql_next(locks);
    printf("%s: %s\n", (const char *)ql_tag(done), ql_code_name(ql_result(done)));
    ql_lock_free(ql_take_lock(done));
    ql_ticket_free(done);
    ql_service_free(locks);
    return 0;
}
