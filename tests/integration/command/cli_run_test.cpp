// run: the command behaves as it does without quorumlock, and never works longer than the lock is
// held.
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <csignal>

#include "tests/integration/support/cli_program.h"

namespace quorumlock::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ::testing::HasSubstr;
using ::testing::MatchesRegex;

std::vector<std::string> run_argv(std::vector<std::string> flags,
                                  const std::vector<std::string>& command) {
    flags.insert(flags.begin(), {"run", "x", "--nodes", "memory:"});
    flags.emplace_back("--");
    flags.insert(flags.end(), command.begin(), command.end());
    return cli_argv(flags);
}

std::vector<std::string> run_sh(const std::string& script, std::vector<std::string> flags = {}) {
    return run_argv(std::move(flags), {"sh", "-c", script});
}

/// Leaves out the warning about memory:.
CliEnd ran(const std::vector<std::string>& argv, const ProcessOptions& options = cli_options()) {
    Process process(argv, options);
    CliEnd end = end_of(process);
    if (const auto at = end.err.find("quorumlock: run: warning: memory:"); at != std::string::npos)
        end.err.erase(at, end.err.find('\n', at) + 1 - at);
    return end;
}

TEST(CliRun, exits_with_the_commands_own_code) {
    EXPECT_EQ(ran(run_sh("exit 0")).how, "exit code 0");
    EXPECT_EQ(ran(run_sh("exit 7")).how, "exit code 7");
    EXPECT_EQ(ran(run_sh("exit 255")).how, "exit code 255");
    EXPECT_EQ(ran(run_sh("kill -TERM $$")).how, "exit code 143");
    EXPECT_EQ(ran(run_sh("kill -KILL $$")).how, "exit code 137");
}

TEST(CliRun, writes_the_commands_own_code_to_a_file) {
    const TempDir dir;
    const std::string file = dir.write("code", "old");
    const auto code = [&file] {
        std::ifstream in(file);
        return std::string(std::istreambuf_iterator<char>(in), {});
    };
    EXPECT_EQ(ran(run_sh("exit 75", {"--exit-code-file", file})).how, "exit code 75");
    EXPECT_EQ(code(), "75\n");
    EXPECT_EQ(ran(run_argv({"--exit-code-file", file}, {"no-such-command"})).how, "exit code 127");
    EXPECT_EQ(code(), "");
    for (const std::string wrong : {"--ttl=", "--ttl=1", "--no-such-option"}) {
        (void)dir.write("code", "0");
        EXPECT_EQ(ran(run_sh("exit 0", {wrong, "--exit-code-file=" + file})).how, "exit code 64");
        EXPECT_EQ(code(), "") << wrong;
    }
    (void)dir.write("code", "data");
    Process forgot_dashes({cli_path(), "run", "x", "another-tool", "--exit-code-file", file},
                          cli_options());
    EXPECT_EQ(end_of(forgot_dashes).how, "exit code 64");
    EXPECT_EQ(code(), "data") << "the option is meant for the other tool";
}

TEST(CliRun, has_a_guard_that_pkill_does_not_take_for_run) {
    EXPECT_THAT(ran(run_sh("cat /proc/$PPID/comm; tr -d '\\0' < /proc/$PPID/cmdline")).out,
                "lock-guard\nlock-guard");
}

TEST(CliRun, reports_what_cannot_be_run_as_a_shell_does) {
    const CliEnd missing = ran(run_argv({}, {"no-such-command"}));
    EXPECT_EQ(missing.how, "exit code 127");
    EXPECT_EQ(missing.err, "quorumlock: run: no-such-command: No such file or directory\n");
    EXPECT_EQ(
        ran(run_argv({}, {"sleep 1"})).err,
        "quorumlock: run: sleep 1: No such file or directory; leave out the quotes around the "
        "command, or use: sh -c \"...\"\n");
    const CliEnd plain = ran(run_argv({}, {"/etc/passwd"}));
    EXPECT_EQ(plain.how, "exit code 126");
    EXPECT_EQ(plain.lines_of_err(), 1U);
    const TempDir dir;
    const std::string script = dir.write("script", "#!/bin/sh\r\necho\r\n");
    ASSERT_EQ(::chmod(script.c_str(), 0755), 0);
    EXPECT_EQ(ran(run_argv({}, {script})).err,
              "quorumlock: run: " + script +
                  ": the interpreter that it names was not found; its first line may end with CR "
                  "LF\n");
}

TEST(CliRun, passes_arguments_and_streams_through_unchanged) {
    ProcessOptions options = cli_options();
    options.input = "from stdin";
    const CliEnd end = ran(run_argv({}, {"sh", "-c", "cat; printf '|%s' \"$@\"; echo err >&2",
                                         "name", "[a,b]", "", "--ttl", "--", "a b"}),
                           options);
    EXPECT_EQ(end.how, "exit code 0");
    EXPECT_EQ(end.out, "from stdin|[a,b]||--ttl|--|a b");
    EXPECT_EQ(end.err, "err\n");
}

TEST(CliRun, tells_the_command_what_it_holds) {
    ProcessOptions options = cli_options({{"QUORUMLOCK_FENCE", "of an outer lock"}});
    Process process(run_sh("echo \"$QUORUMLOCK_RESOURCE ${#QUORUMLOCK_TOKEN} "
                           "${QUORUMLOCK_FENCE-none}\""),
                    options);
    // A memory node has fencing numbers too.
    EXPECT_THAT(end_of(process).out, MatchesRegex("x 32 [1-9][0-9]*\n"));
}

TEST(CliRun, takes_the_fence_of_an_outer_lock_away_where_there_is_none) {
    ProcessOptions options = cli_options({{"QUORUMLOCK_FENCE", "of an outer lock"}});
    Process process(cli_argv({"--no-fence", "run", "x", "--nodes", "memory:", "--", "sh", "-c",
                              "echo \"${QUORUMLOCK_FENCE-none}\""}),
                    options);
    EXPECT_EQ(end_of(process).out, "none\n");
}

TEST(CliRun, gives_the_command_the_signals_and_descriptors_it_has_without_us) {
    const std::string script =
        "grep -E 'Sig(Blk|Ign|Cgt)' /proc/self/status; ls /proc/self/fd | tr '\\n' ' '";
    Process plain({"sh", "-c", script}, cli_options());
    const CliEnd without = end_of(plain);
    const CliEnd with = ran(run_sh(script));
    EXPECT_EQ(with.out, without.out);
    EXPECT_THAT(with.out, HasSubstr("SigBlk"));
}

TEST(CliRun, forwards_signals_to_the_command) {
    for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2, SIGWINCH}) {
        const std::string n = std::to_string(number);
        Process process(
            run_sh("trap 'kill $!; exit " + n + "' " + n + "; echo ready; sleep 60 & wait"),
            cli_options());
        ASSERT_TRUE(process.wait_for_out("ready"));
        process.signal(number);
        EXPECT_EQ(end_of(process).how, "exit code " + n);
    }
}

TEST(CliRun, dies_as_the_command_does_when_it_has_no_handler) {
    Process process(run_sh("echo ready; exec sleep 60"), cli_options());
    ASSERT_TRUE(process.wait_for_out("ready"));
    process.signal(SIGTERM);
    EXPECT_EQ(end_of(process).how, "exit code 143");
}

TEST(CliRun, kills_background_processes_when_asked_to) {
    Process process(run_sh("sleep 60 & echo left $!; exit 5", {"--background", "kill"}),
                    cli_options());
    EXPECT_EQ(end_of(process).how, "exit code 5");
    EXPECT_TRUE(is_gone(pid_from(process, "left ")));
}

TEST(CliRun, kills_what_does_not_heed_sigterm_after_kill_after) {
    Process process(run_sh("(trap '' TERM; echo left $(sh -c 'echo $PPID'); while :; do sleep 1; "
                           "done) & sleep 0.2; exit 5",
                           {"--kill-after", "100ms", "--background", "kill"}),
                    cli_options());
    EXPECT_EQ(end_of(process).how, "exit code 5");
    EXPECT_TRUE(is_gone(pid_from(process, "left ")));
}

TEST(CliRun, ends_command_and_descendants_when_it_is_killed_itself) {
    Process process(run_sh("trap '' TERM HUP; sleep 60 & echo child $!; echo self $$; wait"),
                    cli_options());
    const pid_t child = pid_from(process, "child ");
    const pid_t self = pid_from(process, "self ");
    ASSERT_GT(child, 0);
    ASSERT_GT(self, 0);
    process.signal(SIGKILL);
    EXPECT_EQ(end_of(process).how, "signal 9");
    EXPECT_TRUE(is_gone_within(self, seconds(10)));
    EXPECT_TRUE(is_gone_within(child, seconds(10)));
}

TEST(CliRun, renews_as_long_as_the_command_runs) {
    const CliEnd end = ran(run_sh("sleep 2; echo done", {"--ttl", "1s", "--node-timeout", "5s"}));
    EXPECT_EQ(end.how, "exit code 0") << end.err;
    EXPECT_EQ(end.out, "done\n");
    EXPECT_EQ(end.err, "");
}

TEST(CliRun, asks_the_command_to_end_when_max_hold_is_over) {
    const CliEnd end =
        ran(run_sh("trap 'echo asked; exit 0' TERM; sleep 60 & wait", {"--max-hold", "1s"}));
    EXPECT_EQ(end.how, "exit code 74");
    EXPECT_EQ(end.out, "asked\n");
    EXPECT_EQ(end.err, "quorumlock: run: your --max-hold of 1s is over; stopping the command\n");
}

TEST(CliRun, kills_the_command_at_the_end_of_the_lease_at_the_latest) {
    Process process(run_sh("trap '' TERM; echo self $$; while :; do sleep 1; done",
                           {"--ttl", "1s", "--node-timeout", "5s", "--max-hold", "100ms"}),
                    cli_options());
    EXPECT_EQ(end_of(process).how, "exit code 74");
    EXPECT_TRUE(is_gone(pid_from(process, "self ")));
}

TEST(CliRun, a_command_does_not_outlive_the_lease_while_run_is_stopped) {
    Process process(run_sh("echo self $$; exec sleep 60", {"--ttl", "1s", "--node-timeout", "5s"}),
                    cli_options());
    const pid_t self = pid_from(process, "self ");
    ASSERT_GT(self, 0);
    process.signal(SIGSTOP);
    EXPECT_TRUE(is_gone_within(self, seconds(10)));
    process.signal(SIGCONT);
    const CliEnd end = end_of(process);
    EXPECT_EQ(end.how, "exit code 74");
    // run may notice the loss first, or the end of the command.
    EXPECT_THAT(end.err, ::testing::ContainsRegex("the lock (is|was) lost"));
}

TEST(CliRun, a_short_stop_of_run_does_no_harm) {
    Process process(run_sh("echo ready; sleep 0.5; echo done", {"--ttl", "20s"}), cli_options());
    ASSERT_TRUE(process.wait_for_out("ready"));
    process.signal(SIGSTOP);
    ASSERT_TRUE(process.wait_for_out("done"));
    process.signal(SIGCONT);
    EXPECT_EQ(end_of(process).how, "exit code 0");
}

TEST(CliRun, reports_when_the_exit_code_cannot_be_written) {
    const CliEnd end = ran(run_sh("exit 7", {"--exit-code-file", "/dev/full"}));
    EXPECT_EQ(end.how, "exit code 7");
    EXPECT_THAT(end.err, HasSubstr("--exit-code-file: cannot write 7: No space left on device"));
}

TEST(CliRun, takes_a_name_that_begins_with_a_dash) {
    const CliEnd end = ran(cli_argv(
        {"run", "--nodes", "memory:", "--", "-x", "--", "sh", "-c", "echo $QUORUMLOCK_RESOURCE"}));
    EXPECT_EQ(end.out, "-x\n") << end.err;
}

TEST(CliRun, starts_its_command_when_nobody_reads_its_messages) {
    int full[2];
    ASSERT_EQ(::pipe(full), 0);
    const std::string text(static_cast<std::size_t>(::fcntl(full[1], F_SETPIPE_SZ, 4096)), 'x');
    ASSERT_EQ(::write(full[1], text.data(), text.size()), std::ssize(text));
    EXPECT_EQ(ran({"sh", "-c",
                   "exec " + cli_word() + " lead x --nodes memory: -- sh -c 'exit 5' 2>&" +
                       std::to_string(full[1])})
                  .how,
              "exit code 5");
    ::close(full[0]);
    ::close(full[1]);
}

}  // namespace
}  // namespace quorumlock::testing
