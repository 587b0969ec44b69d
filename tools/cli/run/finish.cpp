#include "tools/cli/run/finish.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <sstream>
#include <string>
#include <utility>

#include <quorumlock/token.h>

#include "tools/cli/common/output.h"

namespace quorumlock::cli {
namespace {

/// Releases all locks. Returns the first error.
Result<void> release(std::vector<Lock>& locks) {
    std::vector<Operation<void>> releases;
    releases.reserve(locks.size());
    for (Lock& lock : locks) releases.push_back(lock.release());
    Result<void> all;
    for (auto& each : releases) {
        if (auto released = each.get(); !released && all) all = std::move(released);
    }
    return all;
}

/// Looks for a program as execvpe() does, which reports a missing interpreter as a missing program.
bool exists(const std::string& program) {
    if (program.find('/') != program.npos) return ::access(program.c_str(), F_OK) == 0;
    const char* const path = std::getenv("PATH");
    std::istringstream folders(path != nullptr ? path : "");
    for (std::string folder; std::getline(folders, folder, ':');) {
        if (::access((folder + "/" + program).c_str(), F_OK) == 0) return true;
    }
    return false;
}

}  // namespace

int finish(const Context& context, const RunPlan& plan, std::vector<Lock>& locks,
           const Ending& ending) {
    const auto released = release(locks);
    if (ending.exec_error == 0 && plan.exit_code_file.get() >= 0) {
        if (::dprintf(plan.exit_code_file.get(), "%d\n", ending.exit_code) < 0) {
            const std::string why = std::strerror(errno);
            warn(context,
                 Error(Errc::closed, "--exit-code-file: cannot write " +
                                         std::to_string(ending.exit_code) + ": " + why),
                 ending.exit_code);
        }
    }
    if (ending.lock_lost || ending.unhealthy) return kLost;
    if (ending.exec_error != 0) {
        const int code = ending.exec_error == ENOENT ? kNotFound : kNotRunnable;
        const std::string& program = context.command.front();
        std::string text = shown(program) + ": " + std::strerror(ending.exec_error);
        if (code == kNotFound && exists(program)) {
            text = shown(program) +
                   ": the interpreter that it names was not found; its first line may end with CR "
                   "LF";
        } else if (code == kNotFound && program.find(' ') != program.npos) {
            text += "; leave out the quotes around the command, or use: sh -c \"...\"";
        }
        warn(context, Error(Errc::invalid_argument, std::move(text)), code);
        return code;
    }
    if (released) return ending.exit_code;
    const Errc why = released.error().code();
    const bool lost = why == Errc::not_held || why == Errc::lost || why == Errc::expired;
    if (lost) {
        warn(context,
             Error(Errc::lost,
                   "the lock was lost while the command ran: " + released.error().message(),
                   released.error().nodes()),
             kLost);
        return kLost;
    }
    warn(context,
         Error(why,
               "the command has exited, but its lock may stay for a while: " +
                   released.error().message(),
               released.error().nodes()),
         ending.exit_code);
    return ending.exit_code;
}

std::vector<NodeReport> ask_servers(LockService& service, const std::vector<Lock>& locks) {
    std::vector<NodeReport> reports;
    const Lock& lock = *std::min_element(
        locks.begin(), locks.end(),
        [](const Lock& a, const Lock& b) { return a.remaining() < b.remaining(); });
    auto seen = service.inspect(lock.resource()).get();
    if (!seen) return reports;
    for (const NodeInspection& node : seen->nodes) {
        if (!node.answered) {
            reports.push_back({node.node, NodeVote::failed, node.cause});
        } else if (node.present && node.token == lock.token()) {
            reports.push_back({node.node, NodeVote::granted, "still holds this lock"});
        } else if (node.token == kReaders.view()) {
            reports.push_back({node.node, NodeVote::unknown, "readers hold the lock"});
        } else if (node.present) {
            reports.push_back({node.node, NodeVote::refused, "another client holds the lock"});
        } else {
            reports.push_back({node.node, NodeVote::refused,
                               "does not have the lock: it was broken or deleted, or has expired"});
        }
    }
    return reports;
}

void warn(const Context& context, const Error& error, int code) {
    context.print_error(error_text(context.chosen_verb, error, code, context.json));
}

}  // namespace quorumlock::cli
