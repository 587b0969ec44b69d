// run on a terminal: Ctrl-C, Ctrl-Z, fg and reading work as they do without quorumlock.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/integration/support/cli_program.h"
#include "tests/integration/support/on_terminal.h"

namespace quorumlock::testing {
namespace {

std::vector<std::string> run_script(const std::string& script) {
    return cli_argv({"run", "x", "--nodes", "memory:", "--", "sh", "-c", script});
}

/// An interactive shell. The tests type quotes into the texts that they wait for, so that the echo
/// does not match. Each command is a single process, because a shell does not stop if Ctrl-Z
/// arrives while it is in vfork.
std::vector<std::string> shell() { return {"bash", "--norc", "--noprofile", "-i"}; }

std::string run_line(const std::string& script, const std::string& flags = "") {
    return cli_word() + " run x --nodes memory: " + flags + " -- sh -c '" + script + "'\n";
}

TEST(CliTerminal, the_command_reads_from_the_terminal) {
    OnTerminal run(run_script("read line; echo \"got $line\"; exit 6"));
    EXPECT_TRUE(run.shows("memory: exists only in this process"));
    run.type("hello\n");
    EXPECT_TRUE(run.shows("got hello"));
    EXPECT_EQ(run.exit_code(), 6);
}

TEST(CliTerminal, the_command_asks_for_a_password_although_stdin_is_a_file) {
    OnTerminal shell(
        {"sh", "-c",
         cli_word() + " run x --nodes memory: -- sh -c 'read line </dev/tty; echo \"got $line\"'"
                      " </dev/null; read line; echo \"then $line\""});
    EXPECT_TRUE(shell.shows("memory: exists only in this process"));
    shell.type("hello\n");
    EXPECT_TRUE(shell.shows("got hello"));
    shell.type("more\n");
    EXPECT_TRUE(shell.shows("then more"));
}

TEST(CliTerminal, a_background_job_does_not_take_the_terminal_from_its_script) {
    OnTerminal shell({"sh", "-c",
                      cli_word() +
                          " run x --nodes memory: -- sh -c 'echo asks; read line </dev/tty' &"
                          " read line; echo \"got $line\""});
    ASSERT_TRUE(shell.shows("asks"));
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    shell.type("hello\n");
    EXPECT_TRUE(shell.shows("got hello"));
}

TEST(CliTerminal, ctrl_c_reaches_the_command_once) {
    OnTerminal run(
        run_script("trap 'echo asked; kill $!; exit 9' INT; echo ready; sleep 60 & wait"));
    ASSERT_TRUE(run.shows("ready"));
    run.type("\x03");
    EXPECT_TRUE(run.shows("asked"));
    EXPECT_EQ(run.exit_code(), 130);
}

TEST(CliTerminal, ctrl_c_ends_a_command_without_a_handler) {
    OnTerminal run(run_script("echo ready; exec sleep 60"));
    ASSERT_TRUE(run.shows("ready"));
    run.type("\x03");
    EXPECT_EQ(run.exit_code(), 130);
}

TEST(CliTerminal, ctrl_c_ends_what_the_command_left_running) {
    OnTerminal run(run_script("sleep 60 & exit 0"));
    ASSERT_TRUE(run.shows("the lock stays held until these exit too"));
    run.type("\x03");
    EXPECT_EQ(run.exit_code(), 130);
}

TEST(CliTerminal, ctrl_z_is_ignored_where_no_shell_could_wake_us) {
    OnTerminal run(run_script("echo ready; read line; echo \"got $line\""));
    ASSERT_TRUE(run.shows("ready"));
    run.type("\x1a");
    run.type("hello\n");
    EXPECT_TRUE(run.shows("got hello"));
    EXPECT_EQ(run.exit_code(), 0);
}

TEST(CliTerminal, a_shell_stops_and_continues_the_job) {
    OnTerminal bash(shell());
    bash.type(run_line("echo re\"\"ady; read line; echo \"g\"\"ot $line\"; exit 5"));
    ASSERT_TRUE(bash.shows("ready"));
    bash.type("\x1a");
    ASSERT_TRUE(bash.shows("Stopped"));
    bash.type("echo shell\"\" has it\n");
    ASSERT_TRUE(bash.shows("shell has it"));
    bash.type("fg\n");
    ASSERT_TRUE(bash.shows("run x"));
    bash.type("hello\n");
    EXPECT_TRUE(bash.shows("got hello"));
    bash.type("echo co\"\"de $?; exit\n");
    EXPECT_TRUE(bash.shows("code 5"));
}

TEST(CliTerminal, a_job_stopped_past_its_lease_is_notified_when_it_comes_back) {
    OnTerminal bash(shell());
    bash.type(run_line("echo se\"\"lf $$ .; exec sleep 60", "--ttl 1s --node-timeout 5s"));
    ASSERT_TRUE(bash.shows("self "));
    bash.type("\x1a");
    ASSERT_TRUE(bash.shows("Stopped"));
    std::this_thread::sleep_for(std::chrono::milliseconds(1100));
    bash.type("fg\n");
    EXPECT_TRUE(bash.shows("the lock was lost"));
    bash.type("echo co\"\"de $?; exit\n");
    EXPECT_TRUE(bash.shows("code 74"));
}

TEST(CliTerminal, a_reader_at_the_end_of_a_pipe_keeps_the_terminal) {
    OnTerminal bash(shell());
    std::string line = run_line("echo re\"\"ady; sleep 1");
    line.pop_back();
    bash.type(line + " | sh -c 'cat; read line < /dev/tty; echo \"g\"\"ot $line\"'\n");
    ASSERT_TRUE(bash.shows("ready"));
    bash.type("hello\n");
    EXPECT_TRUE(bash.shows("got hello"));
    bash.type("exit\n");
}

TEST(CliTerminal, ctrl_c_ends_the_whole_script_that_runs_us) {
    OnTerminal bash(shell());
    std::string line = run_line("echo re\"\"ady; exec sleep 60");
    line.pop_back();
    const TempDir dir;
    const std::string script = dir.write("s", line + "\necho af\"\"terwards\n");
    bash.type("bash " + script + "\n");
    ASSERT_TRUE(bash.shows("ready"));
    bash.type("\x03");
    bash.type("echo co\"\"de $?\n");
    EXPECT_TRUE(bash.shows("code 130"));
    bash.type("exit\n");
}

// git and rsync show their progress only in the foreground, and never ask for the terminal.
TEST(CliTerminal, a_step_of_a_script_is_in_the_foreground_and_ctrl_c_stops_the_script) {
    std::string line = run_line(
        "trap \"exit 20\" INT; set -- $(cat /proc/$$/stat); [ $5 = $8 ] && echo foreground; "
        "while :; do sleep 0.1; done");
    line.pop_back();
    OnTerminal script({"sh", "-c", line + "; true"});
    ASSERT_TRUE(script.shows("foreground"));
    script.type("\x03");
    EXPECT_EQ(script.exit_code(), 130);
}

TEST(CliTerminal, is_as_before_when_a_signal_has_ended_the_command) {
    OnTerminal shell({"sh", "-c",
                      "modes=$(stty -g); " + cli_word() +
                          " run x --nodes memory: -- sh -c 'stty raw -echo; kill -TERM $$'; "
                          "[ \"$modes\" = \"$(stty -g)\" ] && echo the same"});
    EXPECT_TRUE(shell.shows("the same"));
}

}  // namespace
}  // namespace quorumlock::testing
