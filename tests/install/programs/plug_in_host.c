// plug_in_host PLUG_IN FUNCTION now|late|never: calls the function on a thread that then ends, and
// unloads the plug-in before that, during the exit, or not at all. It uses OpenSSL itself.
#include <dlfcn.h>
#include <netdb.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

static void *plug_in;

// This replaces the resolver, so no question leaves the process.
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints,
                struct addrinfo **found) {
    (void)name, (void)service, (void)hints, (void)found;
    usleep(300000);
    return EAI_NONAME;
}

// With STALLED_STDERR, a write to stderr never returns.
ssize_t write(int fd, const void *data, size_t size) {
    while (fd == STDERR_FILENO && getenv("STALLED_STDERR") != NULL) usleep(1000);
    const struct iovec part = {(void *)data, size};
    return writev(fd, &part, 1);
}

static void unload(void) { dlclose(plug_in); }

static void *call(void *data) {
    char **arguments = data;
    bool (*function)(void) = NULL;
    plug_in = dlopen(arguments[1], RTLD_NOW);
    if (plug_in != NULL) *(void **)&function = dlsym(plug_in, arguments[2]);
    if (function == NULL || !function()) return "failed";
    if (strcmp(arguments[3], "now") != 0) return "worked";
    unload();
    return dlopen(arguments[1], RTLD_NOW | RTLD_NOLOAD) == NULL ? "unloaded" : "still loaded";
}

int main(int count, char **arguments) {
    if (count != 4) return 2;
    SSL_CTX_free(SSL_CTX_new(TLS_client_method()));
    if (strcmp(arguments[3], "late") == 0 && atexit(unload) != 0) return 2;
    for (int left = strcmp(arguments[3], "now") == 0 ? 10 : 1; left > 0; --left) {
        pthread_t thread;
        void *result = NULL;
        if (pthread_create(&thread, NULL, call, (void *)arguments) != 0) return 2;
        pthread_join(thread, &result);
        puts(result);
        usleep(40000);  // A thread that was left behind would crash now.
    }
    return 0;
}
