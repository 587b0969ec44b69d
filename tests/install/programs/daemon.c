/* A daemon that obeys letters from a socket, and answers each with a line.
 * usage: daemon SOCKET_DESCRIPTOR NODES */
#include <quorumlock/c.h>

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { kNobody = 65534 };

static ql_lock *acquire(ql_service *locks, const char *name) {
    const ql_acquire_options options = {.size = sizeof options, .wait = 20000, .renew = 1};
    ql_ticket *ticket = ql_acquire(locks, name, &options);
    ql_wait(ticket, -1);
    ql_lock *lock = ql_take_lock(ticket);
    ql_ticket_free(ticket);
    return lock;
}

static int can_lock(ql_service *locks) {
    ql_lock *lock = acquire(locks, "new");
    const int is_held = lock != NULL;
    ql_lock_free(lock);
    return is_held;
}

/* Sockets, pipes and event descriptors are neither devices nor directories. */
static int has_harmless_descriptors(void) {
    for (int fd = 0; fd <= STDERR_FILENO; ++fd) {
        struct stat status;
        if (fstat(fd, &status) == 0 && !S_ISCHR(status.st_mode) && !S_ISDIR(status.st_mode))
            return 0;
    }
    return 1;
}

/* The child never uses the library, but exit() runs libuv's destructor. */
static int has_healthy_child(void) {
    int status = -1;
    const pid_t child = fork();
    if (child == 0) exit(has_harmless_descriptors() ? 0 : 1);
    return waitpid(child, &status, 0) == child && status == 0;
}

int main(int count, char **words) {
    const int control = count == 3 ? (int)strtol(words[1], NULL, 10) : -1;
    ql_service *locks = NULL;
    ql_lock *held = NULL;
    ql_error error;
    for (char letter = 0; read(control, &letter, 1) == 1;) {
        int ok = 1;
        if (letter == 'o') locks = ql_open(words[2], NULL, &error);
        if (letter == 'a') held = acquire(locks, "held");
        if (letter == 'o') ok = locks != NULL;
        if (letter == 'a' || letter == 'h') ok = held != NULL && ql_held(held);
        if (letter == 'n') ok = can_lock(locks);
        if (letter == '?') ok = has_harmless_descriptors();
        if (letter >= '0' && letter <= '2') close(letter - '0');
        if (letter == 'd') ok = chdir("/") == 0;
        if (letter == 'e') ok = clearenv() == 0;
        if (letter == 'f') ok = has_healthy_child();
        if (letter == 'j') ok = chroot("jail") == 0 && chdir("/") == 0;
        if (letter == 'u') ok = setuid(kNobody) == 0;
        dprintf(control, "%s\n", ok ? "ok" : "failed");
    }
    ql_lock_free(held);
    ql_service_free(locks);
    return 0;
}
