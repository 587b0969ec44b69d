/* Without an argument, it takes a lock and prints the text that hands it over. With such a text, it
 * adopts the lock, prints the result, and holds the lock until stdin is closed. */
#include <stdio.h>

#include <quorumlock/c.h>

int main(int argc, char **argv) {
    ql_acquire_options options = {.size = sizeof options};
#ifdef LABEL
    options.label = LABEL;
#endif
    ql_service *locks = ql_open(NULL, NULL, NULL);
    if (locks == NULL) return 1;
    ql_ticket *ticket =
        argc > 1 ? ql_adopt(locks, argv[1], &options) : ql_acquire(locks, "r", &options);
    ql_wait(ticket, -1);
    ql_lock *lock = ql_take_lock(ticket);
    puts(argc > 1 || lock == NULL ? ql_code_name(ql_result(ticket)) : ql_hand_over(lock));
    if (fflush(stdout) != 0) return 1;
    while (argc > 1 && getchar() != EOF) {
    }
    ql_lock_free(lock);
    ql_ticket_free(ticket);
    ql_service_free(locks);
    return 0;
}
