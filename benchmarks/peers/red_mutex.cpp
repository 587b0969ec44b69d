// Runs RedMutex of redis-plus-plus for the script `peers`, which describes the protocol at its
// beginning.

// The library is optional, but linters and editors read this file on every machine.
#if __has_include(<sw/redis++/patterns/redlock.h>)

#include <sw/redis++/patterns/redlock.h>
#include <sw/redis++/redis++.h>

#include <memory>
#include <mutex>

#include "workers.h"

using namespace sw::redis;

struct Client {
    std::vector<std::shared_ptr<Redis>> servers;
    /// Without a shared watcher, each mutex starts a thread for its renewals.
    std::shared_ptr<LockWatcher> watcher = std::make_shared<LockWatcher>();

    bool lock(Worker& worker, const std::string& name, auto work) const {
        try {
            RedMutex mutex(servers.begin(), servers.end(), name,
                           /*auto_extend_err_callback=*/nullptr, RedMutexOptions(), watcher);
            // lock() sleeps for up to 5 ms before its first try, even if the lock is free.
            std::unique_lock held(mutex, std::try_to_lock);
            if (!held) held.lock();
            work();
            return true;
        } catch (const Error& error) {
            worker.errors.emplace_back(error.what());
            return false;
        }
    }
};

int main(int count, char** arguments) {
    // By default redis-plus-plus waits for a reply forever.
    const std::string limit = std::string("?socket_timeout=") + arguments[2] + "ms";
    Client client;
    for (int i = 3; i < count; ++i)
        client.servers.push_back(std::make_shared<Redis>(arguments[i] + limit));
    serve([&](const Request& request, std::vector<Worker>& workers) {
        const auto run = [&, start = Clock::now()](int i) {
            workers[i].run(i, request, start, [&](const std::string& name, auto work) {
                return client.lock(workers[i], name, work);
            });
        };
        std::vector<std::jthread> threads(request.workers);
        for (int i = 0; i < request.workers; ++i) threads[i] = std::jthread(run, i);
    });
}

#endif
