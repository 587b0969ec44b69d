// Warnings on a pipe that is full. tests/integration/process has the stalled disk.
#include "lib/env/stderr_writer.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <string>

#include <gtest/gtest.h>

namespace quorumlock::env {
namespace {

class StderrWriter : public ::testing::Test {
  protected:
    StderrWriter() {
        EXPECT_EQ(pipe(ends_.data()), 0);
        for (const int fd : ends_) fcntl(fd, F_SETFL, O_NONBLOCK);
        const std::string page(4096, 'x');
        while (::write(ends_[1], page.data(), page.size()) > 0) {
        }
        dup2(ends_[1], STDERR_FILENO);
    }
    ~StderrWriter() override {
        dup2(stderr_, STDERR_FILENO);
        for (const int fd : {ends_[0], ends_[1], stderr_}) close(fd);
    }

    /// Empties the pipe, and returns what follows the filling.
    std::string read_all() {
        std::string text;
        std::array<char, 4096> part{};
        for (ssize_t size = 0; (size = ::read(ends_[0], part.data(), part.size())) > 0;)
            text.append(part.data(), static_cast<std::size_t>(size));
        return text.erase(0, text.find_first_not_of('x'));
    }

  private:
    std::array<int, 2> ends_{};
    const int stderr_ = dup(STDERR_FILENO);
};

TEST_F(StderrWriter, a_full_pipe_stops_no_caller_and_gets_the_line_when_it_has_room) {
    print_on_stderr("one");
    const std::string early = read_all();
    EXPECT_TRUE(await_stderr(20 * kStderrStall));
    EXPECT_EQ(early + read_all(), "one\n");
}

TEST_F(StderrWriter, a_warning_of_the_loop_is_written_later) {
    warn_from_loop("one");
    const std::string early = read_all();
    EXPECT_TRUE(await_stderr(20 * kStderrStall));
    EXPECT_EQ(early + read_all(), "quorumlock: warning: one\n");
}

TEST_F(StderrWriter, a_pipe_that_stays_full_leaves_no_thread_behind) {
    for (int i = 0; i < 200; ++i) print_on_stderr("one of many");
    EXPECT_TRUE(await_stderr(20 * kStderrStall));
    EXPECT_EQ(read_all(), "");
}

}  // namespace
}  // namespace quorumlock::env
