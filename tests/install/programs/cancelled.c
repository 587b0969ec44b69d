/* Cancels a thread that waits for a lock, which unwinds it through the library's frames. */
#include <pthread.h>
#include <stdio.h>

#include <quorumlock/c.h>

static void *wait_for(void *ticket) {
    pthread_cancel(pthread_self());
    ql_wait(ticket, -1);
    return NULL;
}

int main(void) {
    ql_service *locks = ql_open("memory:", NULL, NULL);
    const ql_acquire_options options = {.size = sizeof options, .wait = 600000, .renew = 1};
    ql_ticket *holder = ql_acquire(locks, "r", &options);
    ql_wait(holder, -1);
    ql_ticket *waiter = ql_acquire(locks, "r", &options);

    pthread_t thread;
    void *result = NULL;
    if (pthread_create(&thread, NULL, wait_for, waiter) != 0) return 1;
    pthread_join(thread, &result);
    puts(result == PTHREAD_CANCELED ? "cancelled" : "returned");

    ql_ticket_free(waiter);
    ql_ticket_free(holder);
    ql_service_free(locks);
    return 0;
}
