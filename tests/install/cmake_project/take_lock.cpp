#include <iostream>

#include <quorumlock/lock_service.h>

int main() {
    auto locks = quorumlock::LockService::open();
    if (!locks) {
        std::cerr << locks.error() << '\n';
        return 1;
    }
    auto lock = locks->acquire("installed").get();
    if (!lock) {
        std::cerr << lock.error() << '\n';
        return 1;
    }
    std::cout << lock->fence() << '\n';
}
