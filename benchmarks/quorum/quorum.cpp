// quorumlock_quorum [--benchmark_FLAG...] CASE...: times an acquire and its release on real
// servers. `benchmarks/run quorum` starts the servers, and passes each case as "TITLE THREADS
// URI,... [PID...]". The servers with these process ids are frozen once the client has connected.

#include <benchmark/benchmark.h>
#include <quorumlock/lock_service.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <functional>
#include <future>
#include <memory>

#include "benchmarks/peers/workers.h"
#ifdef QUORUMLOCK_RIVAL_VERSION
#include "benchmarks/peers/red_mutex.h"
#endif

namespace {

using namespace std::chrono_literals;
using Uris = std::vector<std::string>;
using Work = std::function<void()>;
/// Does the work under a lock, and adds a failure to the worker's errors.
using Client = std::function<void(Worker&, const std::string& name, const Work&)>;
using Open = Client (*)(const Uris&);

Client open_quorumlock(const Uris& uris) {
    auto opened = quorumlock::LockService::open(uris);
    const auto service = std::make_shared<decltype(opened)>(std::move(opened));
    return [service](Worker& worker, const std::string& name, const Work& work) {
        if (!*service) return worker.errors.push_back(service->error().message());
        auto lock = (*service)->acquire(name).get();
        if (!lock) return worker.errors.push_back(lock.error().message());
        work();
        const auto released = lock->release().get();
        if (!released) worker.errors.push_back(released.error().message());
    };
}

#ifdef QUORUMLOCK_RIVAL_VERSION
Client open_rival(const Uris& uris) {
    return [client = RedMutexClient(uris, /*reply_limit_ms=*/500)](auto&... arguments) {
        client.lock(arguments...);
    };
}
#endif

/// Returns the time without the pauses. Pauses and names are those of `benchmarks/run peers`.
Clock::duration lock_once(const Client& client, Worker& worker, int thread) {
    static std::atomic<int> names = 0;
    thread_local int cycles = 0;
    const std::string name =
        ++cycles % 10 == 0 ? "known:" + std::to_string(thread) : "new:" + std::to_string(++names);
    Clock::duration worked{};
    const Work work = [&] {
        const Clock::time_point held = Clock::now();
        std::this_thread::sleep_for(3ms);
        worked = Clock::now() - held;
    };
    std::this_thread::sleep_for(3ms);
    const Clock::time_point start = Clock::now();
    client(worker, name, work);
    return Clock::now() - start - worked;
}

std::atomic<bool> quorumlock_has_failed = false;

struct Case {
    std::string title;
    int threads = 0;
    Uris uris;
    std::vector<pid_t> frozen;
    // The threads of a run share these. They wait for each other before and after the loop.
    Client client;
    std::vector<std::vector<Clock::duration>> times;

    void run(benchmark::State& state, Open open) {
        const int thread = state.thread_index();
        Worker worker;
        if (thread == 0) {
            client = open(uris);
            times.assign(threads, {});
            for (int i = 0; i < 10 && worker.errors.empty(); ++i) lock_once(client, worker, thread);
            for (const pid_t server : frozen) kill(server, SIGSTOP);
        }
        while (state.KeepRunning()) {  // Unlike a range, this ends after an error.
            times[thread].push_back(lock_once(client, worker, thread));
            state.SetIterationTime(times[thread].back() / 1.0s);
            if (worker.errors.empty()) continue;
            if (open == open_quorumlock) quorumlock_has_failed = true;
            state.SkipWithError(worker.errors.front().c_str());
        }
        if (thread != 0) return;
        for (const pid_t server : frozen) kill(server, SIGCONT);
        client = nullptr;
        std::vector<Clock::duration> all;
        for (const auto& its : times) all.insert(all.end(), its.begin(), its.end());
        std::sort(all.begin(), all.end());
        state.counters["p50_us"] = all[all.size() / 2] / 1.0us;
        state.counters["p99_us"] = all[all.size() * 99 / 100] / 1.0us;
        state.counters["max_us"] = all.back() / 1.0us;
    }
};

Case parse(const std::string& argument) {
    Case found;
    std::istringstream words(argument);
    std::string list;
    words >> found.title >> found.threads >> list;
    std::istringstream uris(list);
    for (std::string uri; std::getline(uris, uri, ',');) found.uris.push_back(uri);
    for (pid_t server = 0; words >> server && server > 0;) found.frozen.push_back(server);
    return found;
}

}  // namespace

int main(int count, char** arguments) {
    // Google Benchmark would choose the number of locks by their time, which excludes the pauses.
    const bool has_min_time = std::any_of(arguments, arguments + count, [](std::string_view word) {
        return word.starts_with("--benchmark_min_time");
    });
    benchmark::Initialize(&count, arguments);
    for (int i = 1; i < count; ++i) {
        const auto its = std::make_shared<Case>(parse(arguments[i]));
        if (its->threads < 1)
            return std::cerr << "not a flag or a case: " << arguments[i] << '\n', 2;
        const auto add = [&](const std::string& library, Open open) {
            const auto run = [its, open](benchmark::State& state) { its->run(state, open); };
            auto* added = benchmark::RegisterBenchmark((library + '/' + its->title).c_str(), run);
            added->Threads(its->threads)->UseManualTime()->Unit(benchmark::kMicrosecond);
            if (!has_min_time) added->Iterations(its->threads == 1 ? 500 : 100);
        };
        add("quorumlock", open_quorumlock);
#ifdef QUORUMLOCK_RIVAL_VERSION
        if (i == 1) benchmark::AddCustomContext("redis-plus-plus", QUORUMLOCK_RIVAL_VERSION);
        // Its threads share one connection, so they would time out one after another.
        if (its->frozen.empty() || its->threads == 1) add("redis-plus-plus", open_rival);
#endif
    }
    // Locks on the main thread cost extra checks of signals, which the weak cases of `peers`
    // measure.
    const auto run_all = [] { return benchmark::RunSpecifiedBenchmarks(); };
    if (std::async(std::launch::async, run_all).get() == 0) return 2;
    return quorumlock_has_failed ? 1 : 0;
}
