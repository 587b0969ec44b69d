#include "tools/cli/run/relay.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <string_view>

namespace quorumlock::cli {
namespace {

using Processes = std::vector<RunningProcess>;

bool is_shell(const RunningProcess& process) {
    constexpr std::array<std::string_view, 9> kShells{"sh",  "ash",   "bash", "busybox", "dash",
                                                      "ksh", "ksh93", "mksh", "zsh"};
    return std::ranges::find(kShells, process.program) != kShells.end();
}

bool is_heir(const Processes& all, const RunningProcess& process) {
    return std::ranges::find(all, process.parent, &RunningProcess::pid) == all.end();
}

/// The process `root`, and the children of each process found for which `descend` is true.
template <class F>
Processes family_of(const Processes& all, pid_t root, F descend) {
    const auto first = std::ranges::find(all, root, &RunningProcess::pid);
    if (first == all.end()) return {};
    Processes found{*first};
    for (std::size_t i = 0; i < found.size(); ++i) {
        if (!descend(found[i])) continue;
        for (const RunningProcess& each : all) {
            if (each.parent == found[i].pid && each.pid != root) found.push_back(each);
        }
    }
    return found;
}

/// `root`, and those below it that get a stop signal together with it.
Processes stopped_with(const Processes& all, pid_t root, int signal, SignalTo to) {
    // A script that traps SIGTERM passes it on itself. Shells catch the others without a trap.
    return family_of(all, root, [&](const RunningProcess& each) {
        return to == SignalTo::all ||
               (is_shell(each) && (signal != SIGTERM || !each.catches(signal)));
    });
}

}  // namespace

void Relay::notify(int signal, bool past_script) const {
    const auto is_wrapper = [signal](const RunningProcess& each) {
        return is_shell(each) && !each.catches(signal) && !each.ignores(signal);
    };
    Processes handlers;
    if (past_script) {
        handlers = family_of(descendants(command_.ancestor()), command_.pid(), is_wrapper);
        std::erase_if(handlers, [signal](const auto& each) { return !each.catches(signal); });
    }
    for (const RunningProcess& each : handlers) (void)::kill(each.pid, signal);
    if (handlers.empty()) (void)::kill(command_.pid(), signal);
}

void Relay::notify_heirs(int signal) const {
    const Processes all = descendants(command_.ancestor());
    for (const RunningProcess& each : all) {
        if (is_heir(all, each)) (void)::kill(each.pid, signal);
    }
}

Processes Relay::ask(int signal) {
    Processes chosen = descendants(command_.ancestor()), denied;
    if (to_ == SignalTo::command) chosen = stopped_with(chosen, command_.pid(), signal, to_);
    for (const RunningProcess& each : chosen) {
        if (!ask_one(each, signal)) denied.push_back(each);
    }
    return denied;
}

void Relay::on_asked_by_terminal(int signal) {
    for (const RunningProcess& each : descendants(command_.ancestor())) {
        if (each.catches(signal) && ::getpgid(each.pid) == command_.pid()) {
            asked_[each.pid] = each.program;
        }
    }
}

bool Relay::ask_heirs() {
    const Processes all = descendants(command_.ancestor());
    for (const RunningProcess& heir : all) {
        if (was_asked(heir) || !is_heir(all, heir)) continue;
        for (const RunningProcess& each : stopped_with(all, heir.pid, SIGTERM, to_)) {
            if (!was_asked(each)) (void)ask_one(each, SIGTERM);
        }
    }
    return std::ranges::any_of(all, [this](const auto& each) { return was_asked(each); });
}

void Relay::ask_the_rest() {
    for (const RunningProcess& each : descendants(command_.ancestor())) {
        if (!was_asked(each)) (void)ask_one(each, SIGTERM);
    }
}

bool Relay::was_asked(const RunningProcess& process) const {
    const auto found = asked_.find(process.pid);
    return found != asked_.end() && found->second == process.program;
}

bool Relay::ask_one(const RunningProcess& process, int signal) {
    if (::kill(process.pid, signal) != 0 && errno == EPERM) return false;
    (void)::kill(process.pid, SIGCONT);  // A paused process must get it too.
    if (!process.ignores(signal)) asked_[process.pid] = process.program;
    return true;
}

}  // namespace quorumlock::cli
