// The warning for a callback that keeps the others waiting.
#include "lib/env/blocked_callback.h"

#include <poll.h>
#include <unistd.h>

#include <chrono>
#include <future>
#include <memory>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lib/env/thread_runner.h"

namespace quorumlock::env {
namespace {

TEST(BlockedCallback, is_reported_once_when_the_same_one_has_kept_others_waiting) {
    BlockedCallback blocked;
    const auto warnings_in = [&](int seconds, bool has_queued) {
        int count = 0;
        for (auto left = std::chrono::seconds(seconds) / BlockedCallback::kLookEvery; left > 0;
             --left)
            count += blocked.look(has_queued) ? 1 : 0;
        return count;
    };
    for (int i = 0; i < 3; ++i) {
        blocked.on_callback(/*has_more=*/false);
        EXPECT_EQ(warnings_in(60, /*has_queued=*/false), 0);
        EXPECT_EQ(warnings_in(10, /*has_queued=*/true), 0);
    }
    EXPECT_EQ(warnings_in(1, /*has_queued=*/true), 1);
    blocked.on_callback(/*has_more=*/true);
    EXPECT_EQ(warnings_in(60, /*has_queued=*/true), 0);
}

/// Its callbacks block until something is written to stderr.
class BlockedRunner : public ::testing::Test {
  protected:
    BlockedRunner() {
        EXPECT_EQ(pipe(ends_), 0);
        dup2(ends_[1], STDERR_FILENO);
        static_cast<ThreadRunner&>(*runner).look_every = std::chrono::milliseconds(1);
        runner->lend_loop_when([] { return true; });
    }
    ~BlockedRunner() override {
        runner->stop(nullptr);
        dup2(stderr_, STDERR_FILENO);
        for (const int fd : {ends_[0], ends_[1], stderr_}) close(fd);
    }

    void queue_another() {
        runner->call_back(new_task([] {}));
    }
    void block() {
        char text[1000] = "";
        pollfd input{.fd = ends_[0], .events = POLLIN, .revents = 0};
        EXPECT_TRUE(poll(&input, 1, 20'000) == 1 && read(ends_[0], text, sizeof text - 1) > 0);
        printed_.set_value(text);
    }
    void expect_warning() {
        EXPECT_THAT(printed_.get_future().get(), ::testing::HasSubstr("as_future().get()"));
    }

    const std::unique_ptr<LoopRunner> runner = LoopRunner::create(nullptr).value();

  private:
    int ends_[2] = {};
    const int stderr_ = dup(STDERR_FILENO);
    std::promise<std::string> printed_;
};

TEST_F(BlockedRunner, warns_if_a_callback_waits_for_a_later_one) {
    runner->start();
    runner->call_back(new_task([this] {
        queue_another();
        block();
    }));
    expect_warning();
}

TEST_F(BlockedRunner, warns_if_both_were_queued_together_and_the_loop_is_idle) {
    runner->call_back(new_task([this] { block(); }));
    queue_another();
    runner->start();
    expect_warning();
}

TEST_F(BlockedRunner, warns_after_the_loop_has_ended) {
    runner->call_back(new_task([this] { block(); }));
    queue_another();
    runner->stop(nullptr);
    expect_warning();
}

}  // namespace
}  // namespace quorumlock::env
