// A pending pthread_cancel() takes effect after a call or a destructor, and never aborts the
// process.
#include <gtest/gtest.h>
#include <pthread.h>
#include <unistd.h>
#include <uv.h>

#include <chrono>
#include <functional>
#include <future>
#include <optional>
#include <utility>

#include <quorumlock/c.h>
#include <quorumlock/election.h>
#include <quorumlock/lock_service.h>
#include <quorumlock/mutex.h>
#include <quorumlock/task.h>
#include <quorumlock/telemetry/otlp.h>
#include <quorumlock/testing/node_probe.h>
#include <quorumlock/testing/scripted_node.h>

#include "tests/support/own_memory.h"

namespace quorumlock::testing {
namespace {

using namespace std::chrono_literals;

class PendingCancellation : public ::testing::Test {
  protected:
    void SetUp() override {
        if (!kMemoryIsOurs) GTEST_SKIP() << "the sanitizers lose track of a cancelled thread";
    }

    /// Runs `calls` on a thread that must end as cancelled. Returns true if they have returned.
    static bool returns(const std::function<void()>& calls) {
        struct Run {
            const std::function<void()>& calls;
            bool has_returned = false;
        } run{calls};
        const auto work = [](void* argument) -> void* {
            Run& its = *static_cast<Run*>(argument);
            pthread_cancel(pthread_self());
            its.calls();
            its.has_returned = true;
            pthread_testcancel();
            return nullptr;
        };
        pthread_t thread{};
        void* result = nullptr;
        EXPECT_EQ(pthread_create(&thread, nullptr, work, &run), 0);
        pthread_join(thread, &result);
        EXPECT_EQ(result, PTHREAD_CANCELED);
        return run.has_returned;
    }

    static LockService open(uv_loop_t* loop = nullptr) {
        ServiceOptions options;
        options.loop = loop;
        options.node_timeout = 20s;
        options.on_warning = [](std::string_view) {};
        return LockService::open("memory:", options).value();
    }

    static ql_service* open_in_c() {
        ql_service_options options{};
        options.size = sizeof options;
        options.events = QL_EVENTS_QUEUE;
        return ql_open("memory:", &options, nullptr);
    }
};

TEST_F(PendingCancellation, waits_while_a_service_is_opened_replaced_and_destroyed) {
    EXPECT_TRUE(returns([] {
        LockService locks = open();
        locks = open();
    }));
}

TEST_F(PendingCancellation, waits_for_a_handle_that_has_outlived_its_service) {
    std::optional<LockService> locks = open();
    std::optional<Lock> lock = locks->acquire("r").get().value();
    locks.reset();
    EXPECT_TRUE(returns([&] { lock.reset(); }));
}

TEST_F(PendingCancellation, waits_for_calls_that_wake_the_loop) {
    const ScriptedNodes nodes(1);  // With a user's own nodes, no caller runs the loop itself.
    LockService locks =
        LockService::open({}, {.node_timeout = 20s, .nodes = nodes.factories()}).value();
    EXPECT_TRUE(returns([&] {
        for (int i = 0; i < 50; ++i) {
            Lock lock = locks.acquire("r", {.wait = 60s}).get().value();
            Mutex mutex(locks, "m");
            mutex.lock();
            mutex.unlock();
        }
        (void)locks.close().get();
    }));
}

TEST_F(PendingCancellation, waits_while_an_election_waits_for_its_leader) {
    LockService locks = open();
    std::promise<void> leads;
    const auto lead = [&](auto /*term*/, const std::stop_token& stop) {
        leads.set_value();
        while (!stop.stop_requested()) usleep(1000);
        usleep(10'000);
    };
    std::optional<Election> election(std::in_place, locks, "boss",
                                     ElectionOptions{.on_term = lead});
    leads.get_future().wait();
    EXPECT_TRUE(returns([&] { election.reset(); }));
}

TEST_F(PendingCancellation, waits_for_an_exporter_and_a_probe) {
    EXPECT_TRUE(returns([] {
        const auto exporter = OtlpExporter::open({.endpoint = "http://127.0.0.1:1"});
        EXPECT_TRUE(exporter);
        const NodeProbe probe("memory:");
    }));
}

TEST_F(PendingCancellation, waits_for_the_start_of_a_task) {
    const auto task = []() -> Task<void> {
        pthread_testcancel();
        co_return;
    };
    EXPECT_TRUE(returns([&] { sync_wait(task()); }));
}

TEST_F(PendingCancellation, does_not_interrupt_the_service_on_the_callers_loop) {
    uv_loop_t loop{};
    ASSERT_EQ(uv_loop_init(&loop), 0);
    std::optional<LockService> locks = open(&loop);
    int state = -1;
    // A real cancellation would end the thread in libuv's next system call.
    locks->acquire("r").then([&](const Result<Lock>& lock) {
        EXPECT_TRUE(lock);
        pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &state);
        locks.reset();
    });
    uv_run(&loop, UV_RUN_DEFAULT);
    EXPECT_EQ(state, PTHREAD_CANCEL_DISABLE);
    pthread_setcancelstate(PTHREAD_CANCEL_ENABLE, &state);
    EXPECT_EQ(state, PTHREAD_CANCEL_ENABLE);
    EXPECT_EQ(uv_loop_close(&loop), 0);
}

TEST_F(PendingCancellation, waits_for_the_calls_in_c) {
    EXPECT_TRUE(returns([] {
        ql_service* const service = open_in_c();
        (void)ql_fd(service);
        ql_ticket* const ticket = ql_acquire(service, "r", nullptr);
        (void)ql_ticket_fd(ticket);
        ql_close_all();
        ql_enqueue(ticket, nullptr);
        (void)ql_next(service);
        ql_ticket_free(ticket);

        ql_ticket* const refused = ql_acquire(service, "r", nullptr);
        ql_wake_with(
            service, [](void*) { pthread_testcancel(); }, nullptr);
        ql_enqueue(refused, nullptr);
        ql_ticket_free(refused);
        ql_service_free(service);
    }));
}

TEST_F(PendingCancellation, ends_a_wait_in_c) {
    ql_service* const service = open_in_c();
    ql_ticket* const ticket = ql_await_closed(service);
    void* tag = nullptr;
    for (const int timeout : {-1, 60'000}) {
        EXPECT_FALSE(returns([&] { ql_wait(ticket, timeout); }));
        EXPECT_FALSE(returns([&] { ql_next_wait(service, timeout, &tag); }));
    }
    ql_ticket_free(ticket);
    ql_service_free(service);
}

}  // namespace
}  // namespace quorumlock::testing
