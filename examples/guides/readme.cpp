// The program of the README. It takes a lock on the Redis of this machine.
#include <quorumlock/lock_service.h>

#include <iostream>

int main() {
    using namespace std::chrono_literals;
    auto locks = quorumlock::LockService::open("redis://localhost");
    if (!locks) {
        std::cerr << locks.error() << '\n';
        return 1;
    }
    // Wait up to 5 s for the lock, and renew it until it is released.
    auto lock = locks->acquire("orders:42", {.wait = 5s}).get();
    if (!lock) {
        std::cerr << lock.error() << '\n';
        return 1;
    }
    std::cout << "I have the lock, with fencing token " << lock->fence() << '\n';
}  // the lock is released here
