// Runs RedMutex of redis-plus-plus for the script `peers`, which describes the protocol at its
// beginning.

// The library is optional, but linters and editors read this file on every machine.
#if __has_include(<sw/redis++/patterns/redlock.h>)

#include "red_mutex.h"

#include "workers.h"

int main(int count, char** arguments) {
    const std::vector<std::string> uris(arguments + 3, arguments + count);
    const RedMutexClient client(uris, std::stoi(arguments[2]));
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
