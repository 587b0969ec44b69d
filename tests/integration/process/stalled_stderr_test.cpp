// A stalled stderr stops no loop, close, fork or exit, and a slow one loses no warning.
#include <gtest/gtest.h>

#include <cstddef>
#include <string>

#include "lib/env/stderr_writer.h"
#include "tests/support/process.h"

namespace quorumlock::testing {
namespace {

/// Returns what has reached stderr.
std::string run_with_stalled_stderr(const char* scenario) {
    Process program({QUORUMLOCK_STALLED_STDERR, scenario},
                    {.environment = {{"TSAN_OPTIONS", "die_after_fork=0"}}});
    const auto end = program.wait();
    EXPECT_EQ(end ? end->text() : "a hang", "exit code 0") << scenario;
    return program.err();
}

TEST(StalledStderr, stops_neither_the_loop_nor_the_exit) {
    for (const char* scenario : {"loss", "callback", "unread", "c"})
        EXPECT_EQ(run_with_stalled_stderr(scenario), "") << scenario;
}

TEST(StalledStderr, a_wait_for_it_is_not_a_cancellation_point) {
    EXPECT_EQ(run_with_stalled_stderr("cancel"), "");
}

TEST(StalledStderr, keeps_the_first_lines_in_order_and_drops_the_rest) {
    std::string expected;
    for (std::size_t i = 0; i < env::kMaxUnwrittenLines; ++i) expected += std::to_string(i) + "\n";
    EXPECT_EQ(run_with_stalled_stderr("flood"), expected);
}

TEST(StalledStderr, a_forked_child_writes_only_its_own_lines) {
    EXPECT_EQ(run_with_stalled_stderr("fork"), "child\n");
}

TEST(StalledStderr, the_exit_waits_for_a_slow_write) {
    EXPECT_EQ(run_with_stalled_stderr("slow"), "first\nsecond\n");
}

TEST(StalledStderr, the_exit_writes_what_no_thread_could_be_started_for) {
    EXPECT_EQ(run_with_stalled_stderr("threads"), "late\n");
}

// The write has only 10 ms, so a busy machine may need several runs.
TEST(StalledStderr, a_blocking_call_returns_after_a_quick_write) {
    std::string printed;
    for (int run = 0; run < 50 && printed.empty(); ++run)
        printed = run_with_stalled_stderr("_exit");
    EXPECT_EQ(printed, "quorumlock: warning: last words\n");
}

}  // namespace
}  // namespace quorumlock::testing
