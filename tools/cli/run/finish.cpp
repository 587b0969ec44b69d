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

#include "lib/base/error_parts.h"
#include "tools/cli/common/output.h"

namespace quorumlock::cli {
namespace {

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

CommandLocks::CommandLocks(std::vector<Lock>& locks, Nanos min_hold)
    : locks_(locks), kept_until_(BootClock::now() + min_hold) {
    // So --min-hold holds even if this process is killed. The command does not wait for that.
    for (Lock& lock : locks_) {
        if (min_hold > std::max(lock.remaining(), limits::kMinTtl)) (void)lock.extend(min_hold);
    }
}

void CommandLocks::end_block() {
    for (const Lock& lock : locks_) ends_.emplace_back(lock);
}

CommandLocks::Released CommandLocks::release(bool keep) {
    const Nanos delay = keep ? kept_until_ - BootClock::now() : Nanos{0};
    std::vector<Operation<void>> releases;
    releases.reserve(locks_.size());
    for (Lock& lock : locks_) releases.push_back(lock.release_after(delay));
    Released all;
    for (std::size_t i = 0; i < releases.size(); ++i) {
        Result<void> released = releases[i].get();
        // A key that has expired since the command exited, while the servers stalled, is no loss.
        const bool has_expired = !released && released.error().code() == Errc::not_held &&
                                 BootClock::now() >= locks_[i].validity_end();
        if (has_expired && ends_[i].verdict({})) released = {};
        const Result<void> verdict = ends_[i].verdict(released);
        if (!verdict && !all.loss) {
            all.loss =
                detail::noting_evictions(released ? verdict.error() : released.error(),
                                         detail::ErrorParts::of(verdict.error()).met_evictions);
        }
        if (!released && !all.failure) all.failure = released.error();
    }
    return all;
}

int finish(const Context& context, const RunPlan& plan, CommandLocks& locks, const Ending& ending) {
    const auto [loss, failure] = locks.release(ending.exec_error == 0);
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
    if (loss) {
        warn(context,
             Error(Errc::lost, "the lock was lost while the command ran: " + loss->message(),
                   loss->nodes()),
             kLost);
        return kLost;
    }
    if (!failure) return ending.exit_code;
    warn(context,
         Error(failure->code(),
               "the command has exited, but its lock may stay for a while: " + failure->message(),
               failure->nodes()),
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
            reports.push_back({node.node, NodeVote::failed, node.cause, {}, node.parts});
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
