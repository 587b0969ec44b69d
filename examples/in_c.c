/* The C interface, task by task. docs/guides/c.md explains each part. */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>

#include <quorumlock/c.h>

/* Waits for an operation, and prints its error if there is one. */
static ql_code finish(ql_ticket *ticket) {
    ql_wait(ticket, -1);
    const ql_code code = ql_result(ticket);
    if (code != QL_OK) fprintf(stderr, "%s\n", ql_message(ticket));
    ql_ticket_free(ticket);
    return code;
}

static ql_code ship(ql_service *locks) {
    ql_acquire_options options = {.size = sizeof options, .wait = 5000};
    ql_ticket *ticket = ql_acquire(locks, "orders:42", &options);
    ql_wait(ticket, -1);
    ql_lock *lock = ql_take_lock(ticket);
    ql_code code = finish(ticket);
    if (lock == NULL) return code;

    if (ql_begin_block(lock) == QL_OK && ql_held(lock))
        printf("shipping with fencing token %" PRIu64 "\n", ql_fence(lock));

    code = finish(ql_end_block(lock));
    ql_lock_free(lock);
    return code;
}

static ql_code lead(ql_service *locks) {
    ql_election *election = ql_elect(locks, "scheduler", 9, 0);
    uint64_t term = 0;
    while (finish(ql_await_election(election)) == QL_OK) {
        const ql_election_event event = ql_next_election_event(election, &term);
        if (event == QL_TERM_LOST) printf("term %" PRIu64 " is over\n", term);
        if (event == QL_ELECTED) break; /* A server would start its work, and go on. */
    }
    if (ql_leads(election)) printf("leading in term %" PRIu64 "\n", term);
    const ql_code code = finish(ql_resign(election));
    ql_election_free(election);
    return code;
}

static volatile sig_atomic_t stopping;
static void stop(int number) { stopping = number; }

static ql_code ship_all(ql_service *locks, int orders) {
    signal(SIGTERM, stop);
    ql_acquire_options options = {.size = sizeof options, .wait = 3600000};
    ql_code code = QL_OK;
    while (orders-- > 0 && code == QL_OK && !stopping) {
        ql_ticket *ticket = ql_acquire(locks, "orders", &options);
        while (!ql_wait(ticket, 100)) {
            if (stopping) ql_cancel(ticket);
        }
        ql_lock *lock = ql_take_lock(ticket);
        code = finish(ticket);
        if (lock != NULL) code = ship(locks);
        ql_lock_free(lock);
    }
    const ql_code stopped = finish(ql_shutdown(locks, 25000));
    return code == QL_OK || code == QL_CANCELLED ? stopped : code;
}

int main(void) {
    ql_error error;
    ql_service *locks = ql_open(NULL, NULL, &error);
    if (locks == NULL) {
        fprintf(stderr, "%s\n", error.message);
        return 1;
    }
    atexit(ql_close_all_soon);

    const int failed = lead(locks) != QL_OK || ship_all(locks, 1) != QL_OK;
    ql_service_free(locks);
    return failed;
}
