// Opens a service in its own libuv loop, and prints the error if there is one.
#include <uv.h>

#include <iostream>

#include <quorumlock/lock_service.h>

int main() {
    uv_loop_t loop;
    if (uv_loop_init(&loop) != 0) return 2;
    const auto locks = quorumlock::LockService::open("memory:", {.loop = &loop});
    if (!locks) std::cout << locks.error() << '\n';
    return locks ? 0 : 1;
}
