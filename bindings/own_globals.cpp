// libuv's own copies of three variables of the C library. See cmake/contained.cmake.
#include <netinet/in.h>

#include <cstdio>

extern "C" {
extern char** quorumlock_environ;
extern FILE* quorumlock_stderr;
extern const in6_addr quorumlock_in6addr_any;
char** quorumlock_environ =
    nullptr;  // Only for uv_spawn() and uv_os_environ(), which we don't call.
FILE* quorumlock_stderr = stderr;
const in6_addr quorumlock_in6addr_any = IN6ADDR_ANY_INIT;
}
