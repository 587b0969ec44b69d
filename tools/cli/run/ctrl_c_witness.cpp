#include "tools/cli/run/ctrl_c_witness.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <fstream>
#include <iterator>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace quorumlock::cli {
namespace {

constexpr int kSawCtrlC = 1;  // The witness's exit code.
constexpr std::string_view kTitle = "lock-witness";

/// The memory that ps shows as the command line; empty if the title does not fit.
/// set_process_title() allocates, so the witness cannot call it.
std::span<char> room_for_title() {
    std::ifstream file("/proc/self/cmdline", std::ios::binary);
    const std::string arguments{std::istreambuf_iterator<char>(file), {}};
    if (arguments.size() <= kTitle.size() || !arguments.starts_with(program_invocation_name))
        return {};
    return {program_invocation_name, arguments.size()};
}

/// Runs after a fork beside other threads, so only async-signal-safe calls are allowed.
[[noreturn]] void await_ctrl_c(pid_t parent, pid_t command, std::span<char> title) noexcept {
    (void)::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(0);
    std::ranges::fill(title, '\0');
    (void)kTitle.copy(title.data(), title.size());
    (void)::prctl(PR_SET_NAME, "lock-witness");
    // A connection to a server must end when the parent closes it. Those have low descriptors.
    for (int descriptor = 0; descriptor < 1024; ++descriptor) (void)::close(descriptor);
    sigset_t awaited;
    sigemptyset(&awaited);
    sigaddset(&awaited, SIGINT);
    sigaddset(&awaited, SIGRTMIN);  // It is delivered after a pending SIGINT.
    for (;;) {
        siginfo_t sent{};
        const int signal = ::sigwaitinfo(&awaited, &sent);
        if (signal == SIGRTMIN && sent.si_pid == parent) ::_exit(0);
        // timeout(1) signals its own group. An inner `run` that does so passes Ctrl-C on.
        if (signal == SIGINT && sent.si_pid != parent && sent.si_pid != command) ::_exit(kSawCtrlC);
    }
}

bool is_ignored(int signal) noexcept {
    struct sigaction action {};
    (void)::sigaction(signal, nullptr, &action);
    return action.sa_handler == SIG_IGN;
}

/// A shell with job control moves to a process group of its own, so Ctrl-C at its prompt never
/// reaches its caller. Here it already leads its group, and the witness cannot see that move. But
/// such a shell must also ignore the signals that would stop it.
bool has_job_control(const GuardedCommand& command) {
    if (is_ignored(SIGTSTP)) return false;  // Every command inherits that.
    return std::ranges::any_of(command.processes(), [&](const RunningProcess& each) {
        return each.pid == command.pid() && each.ignores(SIGTSTP) && each.ignores(SIGTTOU);
    });
}

}  // namespace

void CtrlCWitness::start() {
    if (is_ignored(SIGINT) || std::exchange(was_started_, true)) return;
    const std::span<char> title = room_for_title();
    // It must survive whatever is sent to the group, from its first instruction on.
    sigset_t all, before;
    sigfillset(&all);
    (void)::pthread_sigmask(SIG_SETMASK, &all, &before);
    const pid_t parent = ::getpid();
    pid_ = ::fork();
    if (pid_ == 0) await_ctrl_c(parent, command_.pid(), title);
    (void)::pthread_sigmask(SIG_SETMASK, &before, nullptr);
    if (pid_ > 0) (void)::setpgid(pid_, command_.pid());
}

void CtrlCWitness::on_reaped(pid_t pid, int status) {
    if (pid != pid_) return;
    pid_ = -1;
    has_seen_ = WIFEXITED(status) && WEXITSTATUS(status) == kSawCtrlC && !has_job_control(command_);
}

bool CtrlCWitness::finish() {
    if (pid_ > 0) (void)::kill(pid_, SIGRTMIN);
    while (pid_ > 0) {
        (void)::kill(pid_, SIGCONT);  // SIGSTOP for the command's group pauses it too.
        int status = 0;
        if (::waitpid(pid_, &status, WUNTRACED) < 0 || !WIFSTOPPED(status)) on_reaped(pid_, status);
    }
    return has_seen_;
}

}  // namespace quorumlock::cli
