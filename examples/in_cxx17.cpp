// A lock that releases itself, through the C interface. It needs only C++17.
#include <cstdio>
#include <memory>

#include <quorumlock/c.h>

template <class T>
using Owned = std::unique_ptr<T, void (*)(T*)>;

// Returns null if the lock was not acquired within 5 s.
Owned<ql_lock> acquire(ql_service* locks, const char* name) {
    ql_acquire_options options{};
    options.size = sizeof options;
    options.wait = 5000;
    const Owned<ql_ticket> ticket(ql_acquire(locks, name, &options), ql_ticket_free);
    ql_wait(ticket.get(), -1);
    if (ql_result(ticket.get()) != QL_OK) std::fprintf(stderr, "%s\n", ql_message(ticket.get()));
    return {ql_take_lock(ticket.get()), ql_lock_free};
}

int main() {
    ql_error error;
    const Owned<ql_service> locks(ql_open(nullptr, nullptr, &error), ql_service_free);
    if (!locks) {
        std::fprintf(stderr, "%s\n", error.message);
        return 1;
    }
    for (int order = 0; order < 2; ++order) {
        const auto lock = acquire(locks.get(), "orders:42");
        if (!lock) return 1;
        if (ql_held(lock.get())) std::puts("shipping");
    }  // The lock is released here, also after an exception.
}
