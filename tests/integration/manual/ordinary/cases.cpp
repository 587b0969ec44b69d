// Programs for the C++ interface. Usage: program CASE, with servers in QUORUMLOCK_NODES.
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <shared_mutex>
#include <string>

#include <quorumlock/election.h>
#include <quorumlock/handover.h>
#include <quorumlock/mutex.h>
#include <quorumlock/named_locks.h>
#include <quorumlock/telemetry/prometheus.h>

namespace {

using namespace quorumlock;
using namespace std::chrono_literals;

void expect(bool good, int line = __builtin_LINE()) {
    if (good) return;
    std::fprintf(stderr, "line %d has failed\n", line);
    std::_Exit(1);
}

LockService connect(const ServiceOptions& options = {}) {
    return LockService::open(std::getenv("QUORUMLOCK_NODES"), options).value();
}

void case_a_sender_extends_and_cancels() {
    LockService sender = connect(), worker = connect();
    Lock lock = sender.acquire("video", {.wait = 20s}).get().value();
    const std::string token(lock.token());
    Lock adopted = adopt(worker, hand_over(lock).value()).get().value();
    expect(sender.extend("video", token, 40s).get().has_value());
    expect(sender.break_lock("video", token, "cancel button").get().has_value());
    expect(adopted.extend(30s).get().error().code() == Errc::lost);
}

void case_a_receiver_hands_on_for_a_retry() {
    LockService locks = connect();
    Lock lock = locks.acquire("video", {.wait = 20s}).get().value();
    const auto fence = lock.fence();
    for (int i = 0; i < 3; ++i) lock = adopt(locks, hand_over(lock).value()).get().value();
    expect(lock.fence() == fence && lock.release().get().has_value());
}

void case_locks_by_name_take_a_duration() {
    NamedLocks named = NamedLocks::open().value();
    NamedLocksInterface& locks = named;
    expect(locks.try_acquire("a", {30s}).get().value() && !named.try_acquire("a").get().value());
    expect(!locks
                .execute(
                    "a", [] {}, 10s)
                .value()
                .ran());
    expect(locks.release("a").get().value());
    expect(
        locks.execute("a", [](const auto& lost) { expect(!lost.stop_requested()); }).value().ran());
}

void case_a_thread_has_two_mutexes_of_one_name() {
    LockService locks = connect();
    Mutex outer(locks, "prices"), inner(locks, "prices");
    {
        const std::shared_lock first(outer), second(inner);
        expect(outer.held() && inner.held());
    }
    const std::lock_guard guard(outer);
    for (int i = 0; i < 40; ++i) expect(!inner.try_lock());
    expect(!inner.try_lock_for(50ms));
}

void case_a_lock_outlives_the_thread_that_took_it() {
    LockService locks = connect();
    const auto take = [&] {
        return locks.acquire("a", {.wait = 20s, .renew = true}).get().value();
    };
    Lock lock = std::async(std::launch::async, take).get();
    expect(connect().try_acquire("a").get().error().code() == Errc::contended);
    expect(lock.release().get().has_value());
}

void case_closing_at_once_releases_what_is_held() {
    for (const Nanos drain : {ServiceOptions{}.drain_timeout, Nanos(20s)}) {
        LockService locks = connect({.drain_timeout = drain});
        const Lock lock = locks.acquire("a", {.wait = 20s}).get().value();
        expect(locks.close_now().get().has_value() && !lock.held());
    }
}

void case_an_election_has_positional_options() {
    LockService locks = connect();
    std::promise<void> elected;
    Election election(locks, "scheduler", {10s, [&](auto) { elected.set_value(); }, [] {}});
    elected.get_future().get();
    expect(election.leads());
}

void case_metrics_keep_their_names() {
    const auto metrics = std::make_shared<PrometheusMetrics>();
    {
        LockService locks = connect({.observer = metrics});
        expect(locks.acquire_slot("a", 2, {.wait = 20s}).get().value().release().get().has_value());
    }
    for (const char* line :
         {"quorumlock_holds_total{outcome=\"released\"} 1\n", "quorumlock_wait_seconds_count"}) {
        expect(metrics->text().find(line) != std::string::npos);
    }
}

}  // namespace

int main(int argc, char** argv) try {
    const std::map<std::string, void (*)()> cases{
        {"a_sender_extends_and_cancels", case_a_sender_extends_and_cancels},
        {"a_receiver_hands_on_for_a_retry", case_a_receiver_hands_on_for_a_retry},
        {"locks_by_name_take_a_duration", case_locks_by_name_take_a_duration},
        {"a_thread_has_two_mutexes_of_one_name", case_a_thread_has_two_mutexes_of_one_name},
        {"a_lock_outlives_the_thread_that_took_it", case_a_lock_outlives_the_thread_that_took_it},
        {"closing_at_once_releases_what_is_held", case_closing_at_once_releases_what_is_held},
        {"an_election_has_positional_options", case_an_election_has_positional_options},
        {"metrics_keep_their_names", case_metrics_keep_their_names},
    };
    expect(argc == 2);
    cases.at(argv[1])();
} catch (const std::exception& error) {
    std::fprintf(stderr, "%s\n", error.what());
    return 1;
}
