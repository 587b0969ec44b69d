#include "tools/cli/run/launched.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <csignal>
#include <optional>
#include <thread>

namespace quorumlock::cli {
namespace {

/// The time that a launcher gets to pass the signal on.
constexpr Nanos kLauncherMayTake = std::chrono::milliseconds(500);
/// Before a kill it gets at most this part of the time, because launchers can be nested.
constexpr int kLauncherShare = 8;
constexpr Nanos kLookAtPaused = std::chrono::milliseconds(10);
constexpr Nanos kStopMayTake = std::chrono::milliseconds(100);

/// What the ancestors of a process may do.
struct Launchers {
    const RunningProcess* nearest = nullptr;
    int uncertain = 0;  ///< How many of them may or may not pass the signal on.
};

bool handles_sigterm(const RunningProcess& process) {
    return !process.ignores(SIGTERM) && (process.catches(SIGTERM) || process.awaits(SIGTERM));
}

/// These always pass SIGTERM on, and stop themselves if their child is paused.
bool changes_user(const RunningProcess& process) {
    return process.name == "sudo" || process.name == "su" || process.name == "runuser";
}

bool is_safe_to_pause(const RunningProcess& process, const RunningProcess& parent) {
    const pid_t group = ::getpgid(process.pid), session = ::getsid(process.pid);
    // A shell with job control would begin its next step.
    if (is_shell(parent) && group != ::getpgid(parent.pid) && session == ::getsid(parent.pid))
        return false;
    // The kernel sends SIGHUP to a group with a paused member if it loses its last parent in its
    // session. In our session the guard remains, and a session's first group never had one.
    return session == ::getsid(0) || group == session;
}

}  // namespace

std::set<pid_t> LaunchedProcesses::hold_back(const std::vector<RunningProcess>& chosen,
                                             Instant limit) {
    const Instant now = boot_now();
    const Nanos patience = std::min(kLauncherMayTake, (limit - now) / kLauncherShare);
    std::set<pid_t> held;
    std::map<pid_t, Launchers> above_children_of;
    for (const RunningProcess& each : chosen) {
        paused_.erase(each.pid);
        if (::kill(each.pid, 0) != 0) continue;  // It gets no signal that it could pass on.
        const Launchers above = above_children_of[each.parent];
        above_children_of[each.pid] = above;
        if (!handles_sigterm(each)) continue;
        above_children_of[each.pid] = {&each, above.uncertain + (changes_user(each) ? 0 : 1)};
        if (above.nearest == nullptr) continue;
        const RunningProcess& parent =
            *std::ranges::find(chosen, each.parent, &RunningProcess::pid);
        if (changes_user(parent)) {
            if (above.nearest != &parent) continue;
            held.insert(each.pid);
            command_.send_signal(each.pid, SIGCONT);
        } else if (above.uncertain > 0 && patience >= kLookAtPaused &&
                   is_safe_to_pause(each, parent)) {
            held.insert(each.pid);
            paused_[each.pid] = {each, *above.nearest, now + above.uncertain * patience};
            (void)::kill(each.pid, SIGSTOP);
        }
    }
    await_stops(now + std::min(patience, kStopMayTake));
    next_look_ = now + kLookAtPaused;
    return held;
}

/// A process that has not stopped yet would take a SIGTERM first.
void LaunchedProcesses::await_stops(Instant last) {
    for (auto& [pid, each] : paused_) {
        while (!each.has_stopped) {
            const std::optional<SignalState> state = signal_state_of(each.process);
            each.has_stopped = state && state->is_stopped;
            if (!state || each.has_stopped || boot_now() >= last) break;
            std::this_thread::sleep_for(std::chrono::milliseconds(1));
        }
    }
}

std::vector<pid_t> LaunchedProcesses::advance(Instant now) {
    std::vector<pid_t> resumed, done;
    for (auto& [pid, each] : paused_) {
        const bool is_due = now >= each.until || !signal_state_of(each.launcher);
        const std::optional<SignalState> state = signal_state_of(each.process);
        if (!state || (each.has_stopped && !state->is_stopped)) {
            resumed.push_back(pid);
        } else if (is_due || state->has_pending(SIGTERM)) {
            if (!state->has_pending(SIGTERM)) (void)::kill(pid, SIGTERM);
            command_.send_signal(pid, SIGCONT);
            // An unknown wrapper may have stopped itself together with its child.
            if (!paused_.contains(each.launcher.pid) && signal_state_of(each.launcher))
                command_.send_signal(each.launcher.pid, SIGCONT);
            done.push_back(pid);
        } else {
            each.has_stopped = state->is_stopped;
        }
    }
    for (const pid_t pid : resumed) paused_.erase(pid);
    for (const pid_t pid : done) paused_.erase(pid);
    next_look_ = now + kLookAtPaused;
    return resumed;
}

}  // namespace quorumlock::cli
