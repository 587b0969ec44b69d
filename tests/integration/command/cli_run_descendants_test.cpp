// run and all processes that its command starts: none works on without the lock.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <csignal>
#include <functional>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/support/on_terminal.h"
#include "tests/support/redis_server.h"
#include "tests/support/service_fixture.h"

namespace quorumlock::testing {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

class OneServer : public ::testing::Test {
  protected:
    std::vector<std::string> run_argv(std::vector<std::string> flags,
                                      const std::vector<std::string>& command) const {
        // No warning that the server is new.
        flags.insert(flags.begin(),
                     {"run", "x", "--nodes", server_.uri(), "--restart-guard", "off"});
        flags.emplace_back("--");
        flags.insert(flags.end(), command.begin(), command.end());
        return cli_argv(flags);
    }
    bool is_locked() { return server_.command({"EXISTS", "x"}) == "1"; }

    RedisServer server_;
};

class CliRunInNamespace : public OneServer {};

TEST_F(CliRunInNamespace, stops_its_job_although_proc_shows_other_ids) {
    if (Process({"unshare", "--pid", "--fork", "true"}).wait()->code != 0) {
        GTEST_SKIP() << "this user may not make a PID namespace";
    }
    // The namespace outlives `run`, so that only `run` can have stopped the job.
    std::vector<std::string> argv{
        "unshare", "--pid", "--fork", "--kill-child", "sh", "-c", "\"$@\"; echo ended $?; sleep 60",
        "sh"};
    const std::string job = "read -r pid rest </proc/self/stat; echo job $pid; exec sleep 60";
    for (const std::string& word : run_argv({"--ttl", "2s", "--node-timeout", "1s"},
                                            {"sh", "-c", "setsid sh -c \"$0\" & wait", job})) {
        argv.push_back(word);
    }
    Process outer(argv, cli_options());
    const pid_t pid = pid_from(outer, "job ");
    ASSERT_GT(pid, 0) << outer.err();
    (void)server_.command({"SET", "x", "another holder"});
    EXPECT_TRUE(outer.wait_for_out("ended 74")) << outer.err();
    EXPECT_TRUE(is_gone(pid));
}

/// A way in which a run can end while its command works.
struct RunEnd {
    std::string name;
    std::function<void(Process& run, pid_t guard, RedisServer& server)> happen;
    std::string how;  ///< The end of `run` itself.
};

void PrintTo(const RunEnd& end, std::ostream* out) { *out << end.name; }

class CliRunDescendants : public OneServer, public ::testing::WithParamInterface<RunEnd> {};

/// Each of these commands gives its work a process group of its own, or protects it from a signal.
const std::string kScript = R"sh(
    work='echo "$0 $$"; exec sleep 60'
    export work
    timeout 600 sh -c "$work" timeout &
    setsid sh -c "$work" setsid &
    bash -mc 'sh -c "$work" job & wait' &
    nohup sh -c "$work" nohup &
    if [ "$(id -u)" = 0 ]; then su -s /bin/sh -c "$work" nobody su & fi
    echo "guard $PPID"
    wait)sh";

TEST_P(CliRunDescendants, end_with_the_lock) {
    Process run(run_argv({"--ttl", "2s", "--node-timeout", "1s"}, {"sh", "-c", kScript}),
                cli_options());
    std::vector<std::string> commands{"timeout", "setsid", "job", "nohup"};
    if (::geteuid() == 0) commands.emplace_back("su");
    std::map<std::string, pid_t> works;
    for (const std::string& command : commands) {
        works[command] = pid_from(run, command + " ");
        ASSERT_GT(works[command], 0) << command << ": " << run.err();
    }
    GetParam().happen(run, pid_from(run, "guard "), server_);
    EXPECT_EQ(end_of(run).how, GetParam().how);
    const bool run_was_killed = GetParam().how == "signal 9";
    for (const auto& [command, pid] : works) {
        EXPECT_TRUE(run_was_killed ? is_gone_within(pid, seconds(10)) : is_gone(pid)) << command;
    }
}

INSTANTIATE_TEST_SUITE_P(
    , CliRunDescendants,
    ::testing::Values(
        RunEnd{"sigterm", [](Process& run, pid_t, RedisServer&) { run.signal(SIGTERM); },
               "exit code 143"},
        RunEnd{"sigkill", [](Process& run, pid_t, RedisServer&) { run.signal(SIGKILL); },
               "signal 9"},
        RunEnd{"sigkill_of_the_guard",
               [](Process&, pid_t guard, RedisServer&) { ::kill(guard, SIGKILL); },
               "exit code 137"},
        RunEnd{"lost_lock",
               [](Process&, pid_t, RedisServer& server) {
                   server.command({"DEL", "x"});
               },
               "exit code 74"},
        RunEnd{
            "break",
            [](Process&, pid_t, RedisServer& server) {
                EXPECT_EQ(cli({"break", "x", "--yes", "--nodes", server.uri()}).how, "exit code 0");
            },
            "exit code 74"}),
    [](const auto& end) { return end.param.name; });

class CliRunBackground : public OneServer {};

TEST_F(CliRunBackground, keeps_the_lock_and_is_named) {
    const TempDir dir;
    const std::string go = dir.path() + "/go";
    // Also with --quiet: nobody would know why a job of cron never runs again.
    Process run(run_argv({"--quiet"}, {"sh", "-c",
                                       "(while [ ! -e '" + go +
                                           "' ]; do sleep 0.02; done) & "
                                           "echo left $!"}),
                cli_options());
    const std::string pid = std::to_string(pid_from(run, "left "));
    ASSERT_TRUE(eventually([&] { return !run.err().empty(); }));
    EXPECT_THAT(run.err(), HasSubstr("the lock stays held until these exit too: "));
    EXPECT_THAT(run.err(), HasSubstr(pid + " (sh)"));
    EXPECT_TRUE(is_locked());
    (void)dir.write("go", "");
    const CliEnd end = end_of(run);
    EXPECT_EQ(end.how, "exit code 0");
    EXPECT_EQ(end.lines_of_err(), 1U) << end.err;
    EXPECT_FALSE(is_locked());
}

TEST_F(CliRunBackground, is_awaited_after_a_crash_when_asked_to) {
    Process run(
        run_argv({"--background", "wait"}, {"sh", "-c", "(sleep 1; echo done) & kill -KILL $$"}),
        cli_options());
    const CliEnd end = end_of(run);
    EXPECT_EQ(end.how, "exit code 137");
    EXPECT_EQ(end.out, "done\n");
    EXPECT_THAT(end.err, HasSubstr("the lock stays held until these exit too: "));
}

TEST_F(CliRunBackground, goes_on_without_the_lock_when_asked_to) {
    Process run(run_argv({"--background", "leave"}, {"sh", "-c", "sleep 60 & echo left $!"}),
                cli_options());
    const pid_t left = pid_from(run, "left ");
    EXPECT_EQ(end_of(run).how, "exit code 0");
    EXPECT_FALSE(is_locked());
    ASSERT_GT(left, 0);
    EXPECT_FALSE(is_gone(left));
    ::kill(left, SIGKILL);
}

TEST_F(CliRunBackground, does_not_include_what_ran_before_us) {
    std::string run;
    for (const std::string& each : run_argv({"--max-hold", "100ms"}, {"sleep", "60"})) {
        run += " '" + each + "'";
    }
    Process entrypoint({"sh", "-c", "sleep 60 >&- 2>&- & echo helper $!; exec" + run},
                       cli_options());
    const pid_t helper = pid_from(entrypoint, "helper ");
    ASSERT_GT(helper, 0);
    EXPECT_EQ(end_of(entrypoint).how, "exit code 74");
    EXPECT_FALSE(is_gone(helper));
    ::kill(helper, SIGKILL);
}

TEST_F(CliRunBackground, keeps_the_lock_when_it_may_not_be_signalled) {
    if (::geteuid() != 0) GTEST_SKIP() << "needs root";
    // Without CAP_KILL, root may not signal other users' processes. Users have the same problem
    // with the processes of sudo.
    std::vector<std::string> argv{"setpriv", "--bounding-set=-kill"};
    for (const std::string& each : run_argv({}, {"setpriv", "--reuid=65534", "--clear-groups", "sh",
                                                 "-c", "echo work $$; exec sleep 60"})) {
        argv.push_back(each);
    }
    Process run(argv, cli_options());
    const pid_t pid = pid_from(run, "work ");
    ASSERT_GT(pid, 0) << run.err();
    ASSERT_TRUE(eventually([pid] {
        std::string name;
        std::ifstream("/proc/" + std::to_string(pid) + "/comm") >> name;
        return name == "sleep";
    }));
    run.signal(SIGTERM);
    ASSERT_TRUE(eventually([&] { return !run.err().empty(); }));
    EXPECT_EQ(run.err(), "quorumlock: run: cannot stop " + std::to_string(pid) +
                             " (sleep): still running, so the lock stays held\n");
    EXPECT_TRUE(is_locked());
    ::kill(pid, SIGKILL);
    EXPECT_EQ(end_of(run).how, "exit code 137");
    EXPECT_FALSE(is_locked());
}

class CliRunScripts : public OneServer {
  protected:
    CliRunScripts()
        : holder_(run_argv({}, {"sh", "-c", "echo held; exec sleep 60"}), cli_options()) {
        EXPECT_TRUE(holder_.wait_for_out("held"));
    }
    CliEnd run(std::vector<std::string> flags) const {
        Process process(run_argv(std::move(flags), {"echo", "ran"}), cli_options());
        return end_of(process);
    }

    Process holder_;
};

TEST_F(CliRunScripts, cron_skips_a_job_that_still_runs_in_silence) {
    const CliEnd skipped = run({"--quiet", "--conflict-exit-code", "0"});
    EXPECT_EQ(skipped.how, "exit code 0");
    EXPECT_EQ(skipped.out + skipped.err, "");
    EXPECT_THAT(run({"--conflict-exit-code", "0"}).err, HasSubstr("the lock is held by "));
}

TEST_F(CliRunScripts, a_waiter_on_a_terminal_says_so) {
    OnTerminal waiter(run_argv({"--wait", "forever"}, {"echo", "ran"}));
    EXPECT_TRUE(waiter.shows(" (quorumlock) (--wait forever)"));
    holder_.signal(SIGTERM);
    EXPECT_TRUE(waiter.shows("ran"));
    EXPECT_EQ(waiter.exit_code(), 0);
}

}  // namespace
}  // namespace quorumlock::testing
