#include "tools/cli/run/relay.h"

#include <algorithm>
#include <cerrno>

namespace quorumlock::cli {
namespace {

using Processes = std::vector<RunningProcess>;

/// `root`, and those below it that get a stop signal together with it.
Processes stopped_with(const Processes& all, pid_t root, int signal, SignalTo to) {
    // A script that traps SIGTERM passes it on itself. Shells catch the others without a trap.
    return family_of(all, root, [&](const RunningProcess& each, const RunningProcess&) {
        return to == SignalTo::all ||
               (is_shell(each) && (signal != SIGTERM || !each.catches(signal)));
    });
}

}  // namespace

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
