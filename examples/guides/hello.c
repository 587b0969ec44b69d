/* Save this as hello.c, and run:
 * cc hello.c $(pkg-config --cflags --libs quorumlock-c) -o hello && ./hello */
#include <inttypes.h>
#include <stdio.h>

#include <quorumlock/c.h>

int main(void) {
    ql_error error;
    ql_service *locks = ql_open(NULL, NULL, &error); /* the servers in QUORUMLOCK_NODES */
    if (locks == NULL) {
        fprintf(stderr, "%s\n", error.message);
        return 1;
    }

    /* Wait up to 5 s for the lock, and renew it until it is released. */
    ql_acquire_options options = {.size = sizeof options, .wait = 5000};
    ql_ticket *ticket = ql_acquire(locks, "orders:42", &options);
    ql_wait(ticket, -1);
    ql_lock *lock = ql_take_lock(ticket);
    const int failed = lock == NULL;
    if (failed) {
        fprintf(stderr, "%s\n", ql_message(ticket));
    } else {
        printf("I have the lock, with fencing token %" PRIu64 "\n", ql_fence(lock));
    }

    ql_lock_free(lock); /* releases the lock */
    ql_ticket_free(ticket);
    ql_service_free(locks); /* waits for the release */
    return failed;
}
