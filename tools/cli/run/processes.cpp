#include "tools/cli/run/processes.h"

#include <dirent.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cinttypes>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <sstream>
#include <string_view>
#include <system_error>

#include "tools/cli/common/output.h"

namespace quorumlock::cli {
namespace {

struct Entry : RunningProcess {
    bool ended = false, stopped = false;
};

std::optional<Entry> read_entry(const char* pid) {
    std::ifstream file("/proc/" + std::string(pid) + "/stat");
    std::string text;
    std::getline(file, text, '\0');
    // "12 (any name) S 1 ...": the name may contain anything, even a parenthesis.
    const std::size_t open = text.find('('), close = text.rfind(')');
    if (open == text.npos || close == text.npos) return std::nullopt;
    Entry entry;
    char state = 0;
    long threads = 0;
    if (std::sscanf(text.c_str() + close + 1,
                    " %c %d %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %ld"
                    " %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %" SCNu64 " %" SCNu64 " %" SCNu64,
                    &state, &entry.parent, &threads, &entry.awaited, &entry.ignored,
                    &entry.caught) < 3) {
        return std::nullopt;
    }
    entry.pid = std::atoi(pid);
    entry.name = text.substr(open + 1, close - open - 1);
    // A process whose first thread has ended looks like a zombie, but its other threads run.
    entry.ended = (state == 'Z' || state == 'X') && threads <= 1;
    entry.stopped = state == 'T';
    return entry;
}

std::string program_of(pid_t shown) {
    std::error_code unknown;
    const std::string program =
        std::filesystem::read_symlink("/proc/" + std::to_string(shown) + "/exe", unknown)
            .filename();
    return program.substr(0, program.rfind(" (deleted)"));
}

/// While a process is in sigwait(), the kernel does not show the awaited signals as blocked.
bool is_in_sigwait(pid_t shown) {
    std::string call;
    std::ifstream("/proc/" + std::to_string(shown) + "/wchan") >> call;
    if (call != "0") return call.find("sigtimedwait") != call.npos;
#ifdef SYS_rt_sigtimedwait
    // On a busy machine, a sleeping process can stay in the run queue, which hides its wchan.
    std::ifstream("/proc/" + std::to_string(shown) + "/syscall") >> call;
    if (call == std::to_string(SYS_rt_sigtimedwait)) return true;
#endif
    return false;
}

/// The ids of a process: first in the PID namespace of /proc, last in its own. Empty if unknown.
std::vector<pid_t> ids_of(const std::string& process) {
    std::ifstream file("/proc/" + process + "/status");
    std::vector<pid_t> ids;
    for (std::string line; std::getline(file, line);) {
        if (!line.starts_with("NSpid:")) continue;
        std::istringstream numbers(line.substr(6));
        for (pid_t id = 0; numbers >> id;) ids.push_back(id);
    }
    return ids;
}

/// /proc may belong to a PID namespace above ours, as after `unshare --pid` without --mount-proc.
/// Its ids then mean other processes to kill().
class ProcIds {
  public:
    bool foreign() const { return self_.size() > 1; }
    pid_t self() const { return self_.front(); }
    /// Our id of a process in our namespace or below it. 0 if it has ended.
    pid_t ours(pid_t shown) const {
        if (!foreign()) return shown;
        const std::vector<pid_t> ids = ids_of(std::to_string(shown));
        return ids.size() >= self_.size() ? ids[self_.size() - 1] : 0;
    }

  private:
    std::vector<pid_t> self_ = ids_of("self");
};

std::map<pid_t, Entry> all_processes() {
    std::map<pid_t, Entry> all;
    const std::unique_ptr<DIR, int (*)(DIR*)> folder(::opendir("/proc"), ::closedir);
    if (!folder) return all;
    while (const dirent* each = ::readdir(folder.get())) {
        if (each->d_name[0] < '1' || each->d_name[0] > '9') continue;
        if (auto entry = read_entry(each->d_name)) all.emplace(entry->pid, std::move(*entry));
    }
    return all;
}

using Children = std::map<pid_t, std::vector<pid_t>>;

Children by_parent(const std::map<pid_t, Entry>& all) {
    Children children;
    for (const auto& [shown, entry] : all) children[entry.parent].push_back(shown);
    return children;
}

/// The descendants of `root` among `all`, parents first.
std::vector<pid_t> ids_below(const std::map<pid_t, Entry>& all, pid_t root) {
    Children children = by_parent(all);
    // Pids that are reused while we read could form a circle.
    if (all.contains(root)) std::erase(children[all.at(root).parent], root);
    std::vector<pid_t> found = children[root];
    for (std::size_t i = 0; i < found.size(); ++i) {
        const std::vector<pid_t>& next = children[found[i]];
        found.insert(found.end(), next.begin(), next.end());
    }
    return found;
}

RunningProcess hidden_process(pid_t pid, pid_t parent) {
    return {.pid = pid, .parent = parent, .name = "hidden by /proc", .program = {}, .hidden = true};
}

bool process_exists(pid_t pid) { return ::kill(pid, 0) == 0 || errno == EPERM; }

bool may_not_kill(pid_t pid) { return pid > 0 && ::kill(pid, 0) != 0 && errno == EPERM; }

/// Another user's process accepts SIGCONT only from its own session.
bool may_not_resume(pid_t pid) { return may_not_kill(pid) && ::getsid(pid) != ::getsid(0); }

/// Also lists the hidden ones. Empty if `parent` is hidden, or the kernel lacks these files.
std::vector<pid_t> children_of(pid_t parent) {
    std::vector<pid_t> children;
    std::error_code error;
    const std::string threads = "/proc/" + std::to_string(parent) + "/task";
    for (std::filesystem::directory_iterator at(threads, error), end; !error && at != end;
         at.increment(error)) {
        std::ifstream file(at->path() / "children");
        for (pid_t child = 0; file >> child;) children.push_back(child);
    }
    return children;
}

bool proc_may_hide() {
    std::string mounts;
    std::getline(std::ifstream("/proc/self/mounts"), mounts, '\0');
    return mounts.empty() || mounts.find("hidepid=") != mounts.npos;
}

/// Adds the descendants of `root` that the listing of /proc has left out. That reads a file for
/// each thread, so without hidepid it looks only for the children of `root`.
void add_hidden(std::map<pid_t, Entry>& all, pid_t root, pid_t known_child) {
    const bool goes_deep = proc_may_hide();
    Children below = by_parent(all);
    std::set<pid_t> visited;
    for (std::vector<pid_t> parents{root}; !parents.empty();) {
        const pid_t parent = parents.back();
        parents.pop_back();
        if (!visited.insert(parent).second) continue;
        std::vector<pid_t> children = children_of(parent);
        if (parent == root && known_child > 0) children.push_back(known_child);
        for (const pid_t child : children) {
            if (all.contains(child)) continue;
            // It may only be newer than the listing.
            const std::optional<Entry> entry = read_entry(std::to_string(child).c_str());
            all.emplace(child, entry.value_or(Entry{hidden_process(child, parent)}));
            below[parent].push_back(child);
        }
        if (goes_deep) parents.insert(parents.end(), below[parent].begin(), below[parent].end());
    }
}

/// Returns the id in /proc of this process or of a child of it, or 0.
pid_t id_in_proc(const std::map<pid_t, Entry>& all, const ProcIds& ids, pid_t pid) {
    if (!ids.foreign()) return pid;
    const auto found = std::ranges::find_if(all, [&](const auto& each) {
        return (each.first == ids.self() || each.second.parent == ids.self()) &&
               ids.ours(each.first) == pid;
    });
    return found == all.end() ? 0 : found->first;
}

void signal_with_group(pid_t pid, int signal) {
    (void)::kill(-pid, signal);  // A group that it leads may have unlisted members.
    (void)::kill(pid, signal);
}

/// A wrapper has one child. Several may be a pipeline, whose stages must be paused together.
bool is_only_child(const std::map<pid_t, Entry>& all, pid_t shown) {
    const pid_t parent = all.at(shown).parent;
    return std::ranges::none_of(all, [&](const auto& each) {
        return each.second.parent == parent && each.first != shown && !each.second.ended;
    });
}

/// A group that the job leads has no other processes. Nor has a session that it began.
void kill_group_of_job(pid_t group, pid_t member, const std::map<pid_t, pid_t>& parent_of,
                       bool is_guard) {
    const pid_t session = ::getsid(member);
    const bool began_session =
        is_guard ? session > 0 && session != ::getsid(0) : parent_of.contains(session);
    if (group > 1 && (parent_of.contains(group) || began_session)) (void)::kill(-group, SIGKILL);
}

/// The kernel resumes a paused group if the parent of a member dies. So each group is killed at
/// once, and before the groups of those parents.
void kill_paused(const std::map<pid_t, pid_t>& parent_of, bool is_guard) {
    Children members, below;  // By process group.
    for (const auto& [pid, parent] : parent_of) {
        const pid_t group = ::getpgid(pid);
        members[group].push_back(pid);
        below[::getpgid(parent)].push_back(group);
    }
    std::set<pid_t> visited;
    for (const auto& each : members) {
        if (!visited.insert(each.first).second) continue;
        for (std::vector<pid_t> stack{each.first}; !stack.empty();) {
            const pid_t group = stack.back();
            if (std::vector<pid_t>& next = below[group]; !next.empty()) {
                if (visited.insert(next.back()).second) stack.push_back(next.back());
                next.pop_back();
                continue;
            }
            kill_group_of_job(group, members[group].front(), parent_of, is_guard);
            for (const pid_t pid : members[group]) signal_with_group(pid, SIGKILL);
            stack.pop_back();
        }
    }
}

}  // namespace

bool can_find_processes() {
    pid_t shown = 0;
    std::ifstream("/proc/self/stat") >> shown;
    return ProcIds().ours(shown) == ::getpid();
}

std::vector<RunningProcess> descendants(pid_t ancestor, pid_t known_child) {
    const ProcIds ids;
    std::map<pid_t, Entry> all = all_processes();
    const pid_t root = id_in_proc(all, ids, ancestor);
    if (root == 0) all.clear();
    add_hidden(all, root, ids.foreign() ? 0 : known_child);
    std::vector<RunningProcess> found;
    for (const pid_t shown : ids_below(all, root)) {
        const Entry& entry = all.at(shown);
        if (entry.ended) continue;
        const pid_t pid = ids.ours(shown);
        if (pid == 0) continue;
        if (entry.hidden) {
            if (process_exists(pid)) found.push_back(hidden_process(pid, ids.ours(entry.parent)));
            continue;
        }
        found.push_back({pid, ids.ours(entry.parent), entry.name, program_of(shown), entry.ignored,
                         entry.caught, is_in_sigwait(shown) ? ~std::uint64_t{0} : entry.awaited,
                         shown});
    }
    // The id that another namespace has for a hidden process cannot be translated.
    if (ids.foreign() && known_child > 0 && process_exists(known_child) &&
        std::ranges::find(found, known_child, &RunningProcess::pid) == found.end()) {
        found.push_back(hidden_process(known_child, ancestor));
    }
    return found;
}

std::optional<SignalState> signal_state_of(const RunningProcess& process) {
    const std::string shown = std::to_string(process.id_in_proc);
    const std::optional<Entry> entry = read_entry(shown.c_str());
    if (!entry || entry->ended) return std::nullopt;
    SignalState state{.is_stopped = entry->stopped};
    std::ifstream file("/proc/" + shown + "/status");
    for (std::string line; std::getline(file, line);) {
        if (line.starts_with("ShdPnd:"))
            state.pending = std::strtoull(line.c_str() + 7, nullptr, 16);
    }
    return state;
}

bool is_shell(const RunningProcess& process) {
    constexpr std::array<std::string_view, 9> kShells{"sh",  "ash",   "bash", "busybox", "dash",
                                                      "ksh", "ksh93", "mksh", "zsh"};
    return std::ranges::find(kShells, process.program) != kShells.end();
}

bool is_heir(const std::vector<RunningProcess>& all, const RunningProcess& process) {
    return std::ranges::find(all, process.parent, &RunningProcess::pid) == all.end();
}

std::vector<RunningProcess> family_of(
    const std::vector<RunningProcess>& all, pid_t root,
    const std::function<bool(const RunningProcess& parent, const RunningProcess& child)>& belongs) {
    const auto first = std::ranges::find(all, root, &RunningProcess::pid);
    if (first == all.end()) return {};
    std::vector<RunningProcess> found{*first};
    for (std::size_t i = 0; i < found.size(); ++i) {
        for (const RunningProcess& each : all) {
            if (each.parent == found[i].pid && each.pid != root && belongs(found[i], each))
                found.push_back(each);
        }
    }
    return found;
}

void signal_descendants(pid_t ancestor, int signal) {
    for (const RunningProcess& process : descendants(ancestor)) (void)::kill(process.pid, signal);
}

void kill_descendants(pid_t ancestor, bool is_guard, pid_t known_child) {
    const ProcIds ids;
    std::map<pid_t, Entry> all = all_processes();
    const pid_t root = id_in_proc(all, ids, ancestor);
    if (root == 0) return;
    std::set<pid_t> seen;
    std::map<pid_t, pid_t> parent_of;
    // A wrapper such as sudo stops itself when its child is paused, so some must not be paused.
    std::set<pid_t> unpaused, their_groups;
    const auto pause_found = [&] {
        std::vector<pid_t> to_pause;
        for (const pid_t shown : ids_below(all, root)) {
            if (all.at(shown).ended || !seen.insert(shown).second) continue;
            const pid_t pid = ids.ours(shown);
            if (pid <= 0) continue;
            parent_of[pid] = ids.ours(all.at(shown).parent);
            if (may_not_resume(parent_of[pid]) && is_only_child(all, shown)) {
                unpaused.insert(pid);
                their_groups.insert(::getpgid(pid));
            } else {
                to_pause.push_back(pid);
            }
        }
        for (const pid_t pid : to_pause) {
            if (!their_groups.contains(pid)) (void)::kill(-pid, SIGSTOP);
            (void)::kill(pid, SIGSTOP);
        }
    };
    // Pause all first, so that none acts on the death of another, such as the end of a pipe.
    pause_found();
    add_hidden(all, root, ids.foreign() ? 0 : known_child);
    pause_found();
    // These may be a pipeline too. So each group dies at once, and the later stages die first.
    for (auto pid = unpaused.rbegin(); pid != unpaused.rend(); ++pid) {
        kill_group_of_job(::getpgid(*pid), *pid, parent_of, is_guard);
        (void)::kill(*pid, SIGKILL);
    }
    kill_paused(parent_of, is_guard);
}

void resume_wrappers() {
    const ProcIds ids;
    std::map<pid_t, Entry> all = all_processes();
    const pid_t root = id_in_proc(all, ids, ::getpid());
    if (root == 0) return;
    add_hidden(all, root, /*known_child=*/0);
    for (const pid_t shown : ids_below(all, root)) {
        if (!all.at(shown).ended) continue;
        const pid_t parent = ids.ours(all.at(shown).parent);
        if (may_not_kill(parent)) (void)::kill(parent, SIGCONT);
    }
}

std::string names_of(const std::vector<RunningProcess>& processes) {
    constexpr std::size_t kMost = 10;
    std::string text;
    for (std::size_t i = 0; i < std::min(processes.size(), kMost); ++i) {
        if (i > 0) text += ", ";
        text += std::to_string(processes[i].pid) + " (" + one_line(processes[i].name) + ")";
    }
    if (processes.size() > kMost) text += ", ...";
    return text;
}

}  // namespace quorumlock::cli
