// A library that was built without Dapr says so when it gets a dapr:// URI.
#include <cstdio>

#include <quorumlock/lock_service.h>

int main() {
    const auto locks = quorumlock::LockService::open("dapr://127.0.0.1:3500/store");
    if (locks) return 1;
    std::puts(locks.error().message().c_str());
    const bool says_why = locks.error().message().find("QUORUMLOCK_DAPR=ON") != std::string::npos;
    return says_why && locks.error().code() == quorumlock::Errc::unsupported ? 0 : 1;
}
