// What a short or partial outage leaves behind: keys without a holder, and a burst of waiters
// beside a slow server.
#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <quorumlock/observer.h>

#include "tests/sim/simulation/drill.h"

namespace quorumlock::sim {

namespace {

using Granted = Result<std::vector<Lock>>;

LockService& open_service(Drill& drill, int process) {
    SimService& service = *drill.stage.services[static_cast<std::size_t>(process)];
    service.open();
    return service.locks();
}

/// A lock, a slot, two permits or two names. Each needs the key `{s}:0`.
Operation<std::vector<Lock>> acquire_by_kind(LockService& locks, int kind,
                                             const AcquireOptions& options) {
    if (kind == 0) return locks.acquire_all({"{s}:0"}, options);
    if (kind == 1) return locks.acquire_all({"{s}:0", "other"}, options);
    return locks.acquire_slots("s", kind, kind - 1, options);
}

/// Rule R9. One of the two keys may be the lock of a program that uses only that server.
Outcome run_leftover_drill(std::uint64_t seed, bool telling) {
    const Plan plan = Drill::draw_plan(seed, 3, 1);
    Drill drill(plan, telling);
    const int clean = drill.luck.number(0, 2), kind = drill.luck.number(0, 3);
    const std::string holder(32, 'f');
    for (int node = 0; node < 3; ++node) {
        drill.server(node).execute({"SET", "{s}:1", holder, "EX", "3600"});
        const std::string token(32, static_cast<char>('a' + node));
        if (node != clean) drill.server(node).execute({"SET", "{s}:0", token, "EX", "3600"});
    }
    LockService& locks = open_service(drill, 0);
    std::optional<Granted> result;
    const auto ask = [&](Nanos wait) {
        result.reset();
        acquire_by_kind(locks, kind, {.wait = wait, .fence = drill.luck.chance(1, 2)})
            .then([&result](Granted its) { result.emplace(std::move(its)); });
        drill.pass(wait.count() + 5 * kSecond, wait.count() + 6 * kSecond);
    };
    for (const int seconds : {0, 80}) {
        ask(std::chrono::seconds(seconds));
        if (!result || *result) {
            drill.verdict.report("exclusion", "another program's key was removed or ignored");
        } else if (result->error().message().find("quorumlock break") == std::string::npos) {
            drill.verdict.report("answers", "no remedy in: " + result->error().message());
        }
    }
    drill.announce("an operator removes one of the keys");
    drill.server((clean + 1) % 3).execute({"DEL", "{s}:0"});
    ask(std::chrono::seconds(drill.luck.number(0, 1)));
    if (!result || !*result) drill.verdict.report("progress", "one key blocks the lock");
    result.reset();
    return drill.finish();
}

struct FailureCount final : Observer {
    void on_node_answer(const NodeAnswerEvent& event) override {
        if (event.vote == NodeVote::failed || event.vote == NodeVote::unknown) cause = event.cause;
    }
    void on_acquire(const AcquireEvent& event) override {
        if (!event.error && event.attempts > 1) ++repeated;
    }
    std::string cause;
    int repeated = 0;  ///< Grants that needed a second attempt.
};

/// Rules B1 and W6. One burst is for free locks. In the next, the waiters give up together.
Outcome run_burst_drill(std::uint64_t seed, bool telling) {
    constexpr int kWaiters = 200;
    Plan plan = Drill::draw_plan(seed, 3, 1);
    const auto failures = std::make_shared<FailureCount>();
    plan.processes[0].options.max_backlog = 128;
    plan.processes[0].options.observer = failures;
    Drill drill(plan, telling);
    LockService& locks = open_service(drill, 0);
    drill.pass(kSecond, kSecond);
    std::vector<Operation<Lock>> free_locks;
    free_locks.reserve(kWaiters);
    for (int i = 0; i < kWaiters; ++i)
        free_locks.push_back(
            locks.acquire("f" + std::to_string(i), {.wait = std::chrono::seconds(2)}));
    drill.pass(3 * kSecond, 3 * kSecond);
    for (Operation<Lock>& each : free_locks) {
        each.then([&drill](const Result<Lock>& lock) {
            if (!lock) drill.verdict.report("progress", lock.error().to_string());
        });
    }
    free_locks.clear();
    drill.pass(kSecond, kSecond);
    if (failures->repeated > 0) drill.verdict.report("answers", "a burst has not waited for room");
    int contended = 0;
    for (int i = 0; i < kWaiters; ++i) {
        const std::string name = "r" + std::to_string(i);
        for (int node = 0; node < 3; ++node)
            drill.server(node).execute({"SET", name, std::string(32, 'a'), "EX", "60"});
        locks.acquire(name, {.wait = std::chrono::seconds(2)})
            .then([&contended](const Result<Lock>& lock) {
                contended += !lock && lock.error().code() == Errc::contended ? 1 : 0;
            });
    }
    drill.pass(3 * kSecond, 3 * kSecond);
    if (!failures->cause.empty())
        drill.verdict.report("answers", "a healthy server is reported: " + failures->cause);
    if (contended < kWaiters)
        drill.verdict.report("answers", "a waiter blames healthy servers for a lock that is held");
    return drill.finish();
}

}  // namespace

Outcome run_outage_drill(std::uint64_t seed, bool telling) {
    const int which = Random(seed, Luck::drill, 2).number(1, 3);
    return which == 1 ? run_burst_drill(seed, telling) : run_leftover_drill(seed, telling);
}

}  // namespace quorumlock::sim
