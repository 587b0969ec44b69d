#include "tools/cli/run/relay.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "tools/cli/common/signals.h"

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

Processes Relay::ask(int signal, Instant limit) {
    const Processes all = command_.processes();
    // A signal has no timestamp. After a slow search, its duplicate would look like a later one.
    discard_pending(signal);
    if (to_ == SignalTo::all) return ask_each(all, signal, hidden_groups(all, all), limit);
    return ask_each(stopped_with(all, command_.pid(), signal, to_), signal, {}, limit);
}

void Relay::on_asked_by_terminal(int signal) {
    for (const RunningProcess& each : command_.processes()) {
        if (each.catches(signal) && ::getpgid(each.pid) == command_.pid()) {
            asked_[each.pid] = each.program;
        }
    }
}

bool Relay::ask_heirs(Instant limit) {
    const Processes all = command_.processes();
    for (const RunningProcess& heir : all) {
        if (was_asked(heir) || !is_heir(all, heir)) continue;
        Processes chosen = stopped_with(all, heir.pid, SIGTERM, to_);
        std::erase_if(chosen, [this](const auto& each) { return was_asked(each); });
        (void)ask_each(chosen, SIGTERM,
                       to_ == SignalTo::all ? hidden_groups(all, chosen) : std::set<pid_t>(),
                       limit);
    }
    return std::ranges::any_of(all, [this](const auto& each) { return was_asked(each); });
}

void Relay::ask_the_rest(Instant limit) {
    const Processes all = command_.processes();
    Processes chosen = all;
    std::erase_if(chosen, [this](const auto& each) { return was_asked(each); });
    (void)ask_each(chosen, SIGTERM, hidden_groups(all, chosen), limit);
}

void Relay::advance(Instant now) {
    for (const pid_t pid : launched_.advance(now)) asked_.erase(pid);  // It may have had no signal.
}

bool Relay::was_asked(const RunningProcess& process) const {
    if (process.hidden && asked_groups_.contains(::getpgid(process.pid))) return true;
    const auto found = asked_.find(process.pid);
    return found != asked_.end() && found->second == process.program;
}

Processes Relay::ask_each(const Processes& chosen, int signal, const std::set<pid_t>& as_groups,
                          Instant limit) {
    // A signal to a whole group cannot leave anybody out.
    const std::set<pid_t> held = signal == SIGTERM && as_groups.empty()
                                     ? launched_.hold_back(chosen, limit)
                                     : std::set<pid_t>();
    Processes denied;
    for (const RunningProcess& each : chosen) {
        if (held.contains(each.pid)) {
            asked_[each.pid] = each.program;
            continue;
        }
        const bool with_group = as_groups.contains(::getpgid(each.pid));
        if (::kill(each.pid, with_group ? 0 : signal) != 0 && errno == EPERM) {
            denied.push_back(each);
            continue;
        }
        // A paused process must get it too.
        if (!with_group) command_.send_signal(each.pid, SIGCONT);
        if (!each.ignores(signal)) asked_[each.pid] = each.program;
    }
    for (const pid_t group : as_groups) {
        (void)::kill(-group, signal);
        command_.send_signal(-group, SIGCONT);
        asked_groups_.insert(group);
    }
    return denied;
}

std::set<pid_t> Relay::hidden_groups(const Processes& all, const Processes& chosen) const {
    const auto is_chosen = [&](pid_t pid) {
        return std::ranges::find(chosen, pid, &RunningProcess::pid) != chosen.end();
    };
    std::set<pid_t> groups;
    for (const RunningProcess& each : chosen) {
        // A process that this user may not signal, such as sudo, is left to stop its own children.
        if (!each.hidden || ::kill(each.pid, 0) != 0) continue;
        // Only a group that one of the command's processes has made has no other members.
        const pid_t group = ::getpgid(each.pid);
        if (group == command_.pid() || is_chosen(group)) groups.insert(group);
    }
    for (const RunningProcess& each : all) {
        if (!groups.empty() && !is_chosen(each.pid)) groups.erase(::getpgid(each.pid));
    }
    return groups;
}

}  // namespace quorumlock::cli
