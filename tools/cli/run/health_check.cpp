#include "tools/cli/run/health_check.h"

#include <sys/wait.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

#include "tools/cli/common/durations.h"
#include "tools/cli/run/processes.h"

namespace quorumlock::cli {

HealthCheck::HealthCheck(CheckOptions options, ChildSpec spec, OnResult on_result)
    : options_(std::move(options)), spec_(std::move(spec)), on_result_(std::move(on_result)) {
    // Input and output belong to the leader's command.
    spec_.command = {options_.shell, "-c", "exec </dev/null >/dev/null; " + options_.command};
}

void HealthCheck::begin(pid_t command, Instant now) {
    if (options_.command.empty()) return;
    spec_.environment.emplace_back("QUORUMLOCK_PID", std::to_string(command));
    next_ = now + options_.interval;
    counts_from_ = now + options_.grace;
}

void HealthCheck::on_reload(Instant now) {
    if (options_.grace == Nanos{0} || !std::exchange(passed_, false)) return;
    kill_running();  // Its success would end the grace.
    next_ = std::max(next_, now + options_.interval);
    counts_from_ = now + options_.grace;
}

void HealthCheck::stop() {
    kill_running();
    next_ = Instant::max();
}

Instant HealthCheck::deadline() const noexcept {
    return running_ > 0 ? started_ + options_.timeout : next_;
}

void HealthCheck::advance(Instant now) {
    if (now < deadline()) return;
    if (running_ > 0) {
        kill_running();
        return count("took longer than " + format_duration(options_.timeout) +
                     " (--check-timeout)");
    }
    started_ = now;
    next_ = now + options_.interval;
    const Child child = start_child(spec_);
    const int error = errno;
    running_ = child.pid;
    if (running_ < 0) count(std::string("could not start: ") + std::strerror(error));
}

void HealthCheck::on_reaped(pid_t pid, int status) {
    if (pid != running_) return;
    (void)::kill(-std::exchange(running_, -1), SIGKILL);  // Its background processes.
    if (WIFSIGNALED(status)) return count("died of signal " + std::to_string(WTERMSIG(status)));
    const int code = WEXITSTATUS(status);
    count(code == 0 ? "" : "exited with " + std::to_string(code));
}

void HealthCheck::kill_running() {
    if (running_ <= 0) return;
    (void)::kill(-running_, SIGSTOP);       // The shell must not go on to its next command.
    signal_descendants(running_, SIGKILL);  // `timeout` has a process group of its own.
    (void)::kill(-running_, SIGKILL);
    // sudo stops itself when its child is paused, and we may not kill it.
    (void)::kill(-std::exchange(running_, -1), SIGCONT);
}

void HealthCheck::count(const std::string& failure) {
    if (failure.empty()) {
        failures_ = 0;
        passed_ = true;
        counts_from_ = started_;
        return on_result_(failure);
    }
    if (started_ < counts_from_) return;
    ++failures_;
    if (failed()) next_ = Instant::max();
    on_result_("the check " + failure + ": failure " + std::to_string(failures_) + " of " +
               std::to_string(options_.failures));
}

}  // namespace quorumlock::cli
