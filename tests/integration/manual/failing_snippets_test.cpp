// Each shell snippet of the manual that holds a lock, with work that fails.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/support/documented.h"
#include "tests/support/redis_server.h"

namespace quorumlock::testing {
namespace {

class FailingSnippets : public ::testing::Test {
  protected:
    /// Each `quorumlock run ... --` and `quorumlock lead ... --` in the page's blocks of code.
    static std::vector<std::string> commands_of(const std::filesystem::path& page) {
        std::vector<std::string> found;
        std::ifstream file(page);
        bool in_code = false;
        for (std::string line; std::getline(file, line);) {
            if (line.starts_with("```")) in_code = !in_code;
            for (std::string more; line.ends_with('\\') && std::getline(file, more);)
                line += "\n" + more;
            const auto from = std::min(line.find("quorumlock run "), line.find("quorumlock lead "));
            const auto to = line.find(" -- ", from);
            if (in_code && to != line.npos) found.push_back(line.substr(from, to + 4 - from));
        }
        return found;
    }
    CliEnd paste(const std::string& script) const {
        Process shell({"sh", "-c", "quorumlock() { '" + cli_path() + "' \"$@\"; }\n" + script},
                      cli_options({{"QUORUMLOCK_NODES", server_.uri()}}));
        return end_of(shell);
    }
    std::string held() const { return paste("quorumlock list").out; }

    RedisServer server_;
};

TEST_F(FailingSnippets, a_command_that_fails_leaves_no_worker_and_no_lock) {
    const std::string nothing = held();
    int count = 0;
    for (const char* folder : {"guides", "reference"}) {
        for (const auto& page : std::filesystem::directory_iterator(
                 std::string(QUORUMLOCK_PROJECT "/docs/") + folder)) {
            for (std::string command : commands_of(page.path())) {
                if (command.find("--min-hold") != command.npos) continue;  // It keeps the lock.
                // By default, run gives the worker a minute to finish.
                if (command.starts_with("quorumlock run "))
                    command.insert(command.size() - 3, "--linger 100ms ");
                const CliEnd end = paste(command + "sh -c 'sleep 60 & echo $!; exit 3'");
                ASSERT_EQ(end.how, "exit code 3") << command << end.err;
                EXPECT_TRUE(is_gone(std::stoi(end.out))) << command;
                EXPECT_EQ(held(), nothing) << command;
                ++count;
            }
        }
    }
    EXPECT_GE(count, 12);
}

TEST_F(FailingSnippets, a_step_that_fails_ends_the_script_and_releases_the_lock) {
    for (const std::string step : {"echo \"the first step\"", "echo \"the second step\""}) {
        std::string script =
            documented_commands(QUORUMLOCK_PROJECT "/docs/reference/command.md", step);
        ASSERT_NE(script, "");
        const CliEnd end = paste(script.replace(script.find(step), step.size(), "sh -c 'exit 3'"));
        EXPECT_EQ(end.how, "exit code 3");
        EXPECT_THAT(end.out, ::testing::Not(::testing::HasSubstr("the second step")));
        EXPECT_EQ(server_.command({"EXISTS", "orders:42"}), "0");
    }
}

}  // namespace
}  // namespace quorumlock::testing
