// The parts of the C interface that the C++ interface does not have.
#include <gmock/gmock.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <quorumlock/c.h>

#include "lib/c/events.h"
#include "lib/env/stderr_writer.h"

namespace quorumlock::testing {
namespace {

struct Free {
    void operator()(ql_service* service) const { ql_service_free(service); }
    void operator()(ql_ticket* ticket) const { ql_ticket_free(ticket); }
};

ql_code code_of(ql_ticket* started) {
    const std::unique_ptr<ql_ticket, Free> ticket(started);
    ql_wait(ticket.get(), -1);
    return ql_result(ticket.get());
}

class CService : public ::testing::Test {
  protected:
    const std::unique_ptr<ql_service, Free> locks{ql_open("memory:", nullptr, nullptr)};
};

TEST_F(CService, refuses_null) {
    const char* const names[] = {"a", nullptr};
    EXPECT_EQ(code_of(ql_acquire(locks.get(), nullptr, nullptr)), QL_INVALID_ARGUMENT);
    EXPECT_EQ(code_of(ql_acquire_all(locks.get(), names, 2, nullptr)), QL_INVALID_ARGUMENT);
    EXPECT_EQ(code_of(ql_acquire_all(locks.get(), nullptr, 1, nullptr)), QL_INVALID_ARGUMENT);
    EXPECT_EQ(code_of(ql_release_token(locks.get(), "a", nullptr)), QL_INVALID_ARGUMENT);
    EXPECT_EQ(code_of(ql_inspect(locks.get(), nullptr)), QL_INVALID_ARGUMENT);
}

TEST_F(CService, inspects_a_majority_or_fails) {
    EXPECT_EQ(code_of(ql_inspect(locks.get(), "a")), QL_OK);
    const std::unique_ptr<ql_service, Free> nobody(
        ql_open("memory:,unix:///none/1,unix:///none/2", nullptr, nullptr));
    EXPECT_EQ(code_of(ql_inspect(nobody.get(), "a")), QL_NO_QUORUM);
}

TEST_F(CService, a_lock_that_ended_before_it_was_taken_is_an_error) {
    ql_acquire_options brief{};
    brief.size = sizeof brief;
    brief.ttl = 500;
    brief.renew = QL_RENEW_OFF;
    brief.wait = 60'000;
    const std::unique_ptr<ql_ticket, Free> ticket(ql_acquire(locks.get(), "a", &brief));
    ql_wait(ticket.get(), -1);
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
    EXPECT_EQ(ql_take_lock(ticket.get()), nullptr);
    EXPECT_EQ(ql_result(ticket.get()), QL_EXPIRED);
}

TEST_F(CService, a_job_does_not_begin_after_its_lock_was_lost) {
    ql_acquire_options options{};
    options.size = sizeof options;
    options.ttl = 1500;
    options.wait = 60'000;
    options.renew = 1;
    const std::unique_ptr<ql_ticket, Free> job(ql_once(locks.get(), "job", 60'000, &options));
    ql_wait(job.get(), -1);
    ASSERT_EQ(ql_result(job.get()), QL_OK);
    const std::unique_ptr<ql_ticket, Free> seen(ql_inspect(locks.get(), "job"));
    ql_wait(seen.get(), -1);
    EXPECT_EQ(code_of(ql_release_token(locks.get(), "job", ql_inspection_of(seen.get())->holder)),
              QL_OK);
    std::this_thread::sleep_for(std::chrono::milliseconds(1500));  // its lease at most
    EXPECT_EQ(ql_must_run(job.get()), 0);
    EXPECT_EQ(ql_result(job.get()), QL_EXPIRED);
}

TEST_F(CService, a_job_waits_without_a_thread_although_it_has_options) {
    const auto threads = [] {
        return std::distance(std::filesystem::directory_iterator("/proc/self/task"), {});
    };
    ql_ticket* const first = ql_once(locks.get(), "job", 60'000, nullptr);
    ql_wait(first, -1);
    ql_lock* const lock = ql_job_lock(first);
    ASSERT_NE(lock, nullptr);
    const auto before = threads();
    ql_acquire_options options{};
    options.size = sizeof options;
    options.ttl = 20'000;
    const std::unique_ptr<ql_ticket, Free> second(ql_once(locks.get(), "job", 60'000, &options));
    EXPECT_EQ(ql_wait(second.get(), 20), 0);
    EXPECT_LE(threads(), before);

    ql_ticket* const lost = ql_lost(lock);
    ql_ticket_free(first);  // The run has failed, although the handle of its lock still exists.
    EXPECT_EQ(code_of(lost), QL_OK);
    ql_wait(second.get(), -1);
    EXPECT_EQ(ql_must_run(second.get()), 1);
    EXPECT_EQ(ql_held(lock), 0);
    ql_lock_free(lock);
}

TEST_F(CService, a_job_runs_once_for_each_key) {
    const auto runs = [&](const char* key) {
        ql_acquire_options options{};
        options.size = sizeof options;
        options.run_key = key;
        const std::unique_ptr<ql_ticket, Free> job(ql_once(locks.get(), "job", 60'000, &options));
        ql_wait(job.get(), -1);
        ql_lock_free(ql_job_lock(job.get()));  // It releases nothing.
        return ql_must_run(job.get()) == 1 && code_of(ql_end_job(job.get(), 1)) == QL_OK;
    };
    EXPECT_TRUE(runs("a"));
    EXPECT_TRUE(runs("b"));
    EXPECT_FALSE(runs("a"));
    EXPECT_FALSE(runs(""));
    const std::unique_ptr<ql_ticket, Free> history(ql_job_history(locks.get(), "job"));
    ql_wait(history.get(), -1);
    EXPECT_STREQ(ql_history_of(history.get())->last_success->run_key, "b");
    EXPECT_STREQ(ql_record_at(history.get(), 1)->run_key, "a");
    EXPECT_EQ(ql_record_at(history.get(), 2), nullptr);
}

TEST_F(CService, warns_once_of_an_acquire_whose_lock_was_not_taken) {
    ::testing::internal::CaptureStderr();
    ql_ticket* const right = ql_acquire(locks.get(), "a", nullptr);
    ql_wait(right, -1);
    ql_lock* const lock = ql_take_lock(right);
    ql_ticket_free(right);
    EXPECT_EQ(code_of(ql_acquire(locks.get(), "a", nullptr)), QL_CONTENDED);
    ql_ticket_free(ql_campaign(locks.get(), "a", 0));
    EXPECT_EQ(::testing::internal::GetCapturedStderr(), "");

    ::testing::internal::CaptureStderr();
    for (const char* name : {"b", "c"})
        EXPECT_EQ(code_of(ql_acquire(locks.get(), name, nullptr)), QL_OK);
    env::await_stderr();
    EXPECT_THAT(::testing::internal::GetCapturedStderr(),
                ::testing::MatchesRegex("quorumlock: warning: [^\n]*ql_take_lock[^\n]*\n"));
    ql_lock_free(lock);
}

TEST_F(CService, prints_the_first_loss_of_each_kind) {
    const auto acquire = [&](const char* name, std::int64_t ttl) {
        ql_acquire_options options{};
        options.size = sizeof options;
        options.ttl = ttl;
        options.renew = QL_RENEW_OFF;
        ql_lock* lock = nullptr;
        while (lock == nullptr) {  // On a busy machine, a short lock may expire first.
            const std::unique_ptr<ql_ticket, Free> ticket(ql_acquire(locks.get(), name, &options));
            ql_wait(ticket.get(), -1);
            lock = ql_take_lock(ticket.get());
        }
        return lock;
    };
    ::testing::internal::CaptureStderr();
    for (const char* name : {"known", "also known"}) {
        ql_lock* const lock = acquire(name, 30'000);
        EXPECT_EQ(code_of(ql_break_lock(locks.get(), name, ql_token(lock), "operator")), QL_OK);
        EXPECT_EQ(code_of(ql_release(lock)), QL_NOT_HELD);
        ql_lock_free(lock);
    }
    ql_lock* const lock = acquire("unnoticed", 200);
    while (ql_held(lock) != 0) std::this_thread::sleep_for(std::chrono::milliseconds(10));
    ql_lock_free(lock);
    EXPECT_EQ(code_of(ql_close(locks.get())), QL_OK);
    env::await_stderr();
    EXPECT_THAT(::testing::internal::GetCapturedStderr(),
                ::testing::MatchesRegex("[^\n]*\"known\"[^\n]*\n[^\n]*\"unnoticed\"[^\n]*\n"));
}

TEST_F(CService, queues_events_until_it_is_closed) {
    ql_service_options options{};
    options.size = sizeof options;
    options.events = QL_EVENTS_QUEUE;
    const std::unique_ptr<ql_service, Free> own(ql_open("memory:", &options, nullptr));
    ql_acquire_options brief{};
    brief.size = sizeof brief;
    brief.ttl = 200;
    brief.renew = QL_RENEW_OFF;
    brief.wait = 60'000;
    const std::unique_ptr<ql_ticket, Free> lock(ql_acquire(own.get(), "a", &brief));
    ql_event event{};
    while (event.kind != QL_EVENT_LOST) {
        ASSERT_EQ(code_of(ql_await_event(own.get())), QL_OK);
        ASSERT_EQ(ql_next_event(own.get(), &event), 1);
    }
    EXPECT_STREQ(event.name, "a");
    std::string text(ql_metrics(own.get(), nullptr, 0) + 100, ' ');
    EXPECT_LT(ql_metrics(own.get(), text.data(), text.size()), text.size());
    EXPECT_THAT(text, ::testing::HasSubstr("quorumlock_holds_total{outcome=\"lost\"} 1"));

    ql_ticket* const more = ql_await_event(own.get());
    EXPECT_EQ(code_of(ql_close(own.get())), QL_OK);
    EXPECT_EQ(code_of(more), QL_CLOSED);
}

TEST(CEvents, the_state_of_a_server_is_an_event_and_its_failed_reply_is_not) {
    c::Events events(std::make_shared<c::Desk>(false), QL_EVENTS_QUEUE);
    events.on_node_answer({{}, "a", NodeStep::acquire, NodeVote::failed});
    events.on_node_state({{}, "a", /*ready=*/false, "connection refused"});
    events.on_node_state({{}, "a", /*ready=*/true});
    ql_event event{};
    ASSERT_TRUE(events.next(&event));
    EXPECT_EQ(event.kind, QL_EVENT_SERVER_DOWN);
    EXPECT_EQ(event.level, QL_LOG_WARNING);
    EXPECT_STREQ(event.name, "a");
    EXPECT_STREQ(event.message, "a cannot vote: connection refused");
    ASSERT_TRUE(events.next(&event));
    EXPECT_EQ(event.kind, QL_EVENT_SERVER_UP);
    EXPECT_EQ(event.level, QL_LOG_INFO);
    EXPECT_FALSE(events.next(&event));
}

TEST_F(CService, a_campaign_waits_until_it_is_cancelled) {
    const std::unique_ptr<ql_ticket, Free> leader(ql_campaign(locks.get(), "a", 0));
    ql_wait(leader.get(), -1);
    ql_lock* const lock = ql_take_lock(leader.get());
    ASSERT_NE(lock, nullptr);
    ql_ticket* const other = ql_campaign(locks.get(), "a", 0);
    pollfd done{.fd = ql_ticket_fd(other), .events = POLLIN, .revents = 0};
    EXPECT_EQ(::poll(&done, 1, 20), 0);
    ql_cancel(other);
    EXPECT_EQ(::poll(&done, 1, 60'000), 1);
    EXPECT_EQ(code_of(other), QL_CANCELLED);
    ql_lock_free(lock);
}

TEST_F(CService, a_forked_child_can_free_a_ticket_that_is_not_done) {
    const std::unique_ptr<ql_ticket, Free> holder(ql_acquire(locks.get(), "a", nullptr));
    ql_wait(holder.get(), -1);
    ql_acquire_options patient{};
    patient.size = sizeof patient;
    patient.wait = 3'600'000;
    const std::unique_ptr<ql_ticket, Free> waits(ql_acquire(locks.get(), "a", &patient));
    std::vector<std::jthread> busy(8);
    for (std::jthread& thread : busy) {
        thread = std::jthread([&](const std::stop_token& stop) {
            while (!stop.stop_requested()) code_of(ql_inspect(locks.get(), "a"));
        });
    }
    for (int i = 0; i < 300; ++i) {
        const pid_t child = ::fork();
        if (child == 0) {
            ::alarm(20);
            ql_ticket_free(waits.get());
            ::_exit(0);
        }
        int status = 0;
        ::waitpid(child, &status, 0);
        ASSERT_EQ(status, 0);
    }
}

}  // namespace
}  // namespace quorumlock::testing
