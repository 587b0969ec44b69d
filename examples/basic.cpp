// Take a lock, work, and release it.
#include <quorumlock/lock_service.h>

#include <iostream>

int main() {
    using namespace std::chrono_literals;
    auto locks = quorumlock::LockService::open();  // the servers in QUORUMLOCK_NODES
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
