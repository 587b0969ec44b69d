/* Uses its own hiredis, TLS library or libuv, and then takes a lock. Exits with 1 if quorumlock
 * reports an error, and with 2 if its own library misbehaves. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <quorumlock/c.h>

#if defined(OWN_HIREDIS)
#include <hiredis/hiredis.h>

static int own_library_works(void) {
    redisContext *cache = redisConnect("127.0.0.1", (int)strtol(getenv("CACHE_PORT"), NULL, 10));
    redisReply *reply = cache->err == 0 ? redisCommand(cache, "ECHO %s", "own") : NULL;
    const int works = reply != NULL && reply->len == 3 && strcmp(reply->str, "own") == 0;
    freeReplyObject(reply);
    redisFree(cache);
    return works;
}
#elif defined(OWN_TLS)
#include <openssl/ssl.h>

static int own_library_works(void) {
    SSL_CTX *context = SSL_CTX_new(TLS_client_method());
    SSL *connection = context != NULL ? SSL_new(context) : NULL;
    const int works = connection != NULL;
    SSL_free(connection);
    SSL_CTX_free(context);
    return works;
}
#elif defined(OWN_LIBUV)
#include <uv.h>

static int own_library_works(void) {
    uv_loop_t loop;
    return uv_loop_init(&loop) == 0 && uv_run(&loop, UV_RUN_DEFAULT) == 0 &&
           uv_loop_close(&loop) == 0 && uv_version() == UV_VERSION_HEX;
}
#else
static int own_library_works(void) { return 1; }
#endif

static ql_code acquire(ql_service *locks, int64_t wait, ql_lock **lock) {
    const ql_acquire_options options = {.size = sizeof options, .wait = wait};
    ql_ticket *ticket = ql_acquire(locks, "linked", &options);
    ql_wait(ticket, -1);
    const ql_code code = ql_result(ticket);
    if (code != QL_OK) puts(ql_message(ticket));
    *lock = ql_take_lock(ticket);
    ql_ticket_free(ticket);
    return code;
}

int main(void) {
    if (!own_library_works()) return 2;
    ql_error error;
    ql_service *locks = ql_open(NULL, NULL, &error);
    if (locks == NULL) {
        puts(error.message);
        return 1;
    }
    ql_lock *lock = NULL;
    if (acquire(locks, 60000, &lock) != QL_OK) return 1;
    ql_lock_free(lock);
    /* This waits for the release. */
    if (acquire(locks, 60000, &lock) != QL_OK) return 1;
    ql_lock_free(lock);
    ql_service_free(locks);
    puts("locked");
    return own_library_works() ? 0 : 2;
}
