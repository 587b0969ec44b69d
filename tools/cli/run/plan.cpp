#include "tools/cli/run/plan.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "lib/base/text.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/output.h"
#include "tools/cli/common/own_file.h"
#include "tools/cli/run/lead_options.h"
#include "tools/cli/run/once_per.h"
#include "tools/cli/run/processes.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

/// A leader that has died is replaced after this time.
constexpr Nanos kLeaderTtl = std::chrono::seconds(10);
/// The defaults of --linger. A job's log matters more than its lock, but a leader must hand over.
constexpr Nanos kJobLinger = std::chrono::minutes(1);
constexpr Nanos kLeaderLinger = std::chrono::milliseconds(500);

Result<Background> parse_background(const std::string& text) {
    if (text.empty()) return Background::by_result;
    if (text == "wait") return Background::wait;
    if (text == "kill") return Background::kill;
    if (text == "leave") return Background::leave;
    return Error(Errc::invalid_argument,
                 "--background: " + shown(text) + " is not one of wait, kill, leave");
}

Result<void> check_command_and_names(const Context& context, const RunFlags& flags) {
    if (context.command.empty()) {
        return Error(Errc::invalid_argument, "no command: write quorumlock " + context.chosen_verb +
                                                 (leads(context) ? " NAME" : " RESOURCE") +
                                                 " [OPTIONS] -- COMMAND [ARG...]");
    }
    if (!can_find_processes()) {
        return Error(Errc::unsupported,
                     "/proc is not mounted, or belongs to another PID namespace; it is needed to "
                     "find the processes of the command (with unshare, add --mount-proc)");
    }
    if (auto good = check_resource(flags.resource); !good) return std::move(good).error();
    for (const std::string& name : flags.also) {
        if (auto good = check_resource(name, "--also"); !good) return std::move(good).error();
    }
    if (flags.permits > flags.slots) {
        return Error(Errc::invalid_argument,
                     flags.slots == 0
                         ? "--permits needs --slots, the size of the semaphore"
                         : "--permits: " + std::to_string(flags.permits) +
                               " is more than --slots, which is " + std::to_string(flags.slots));
    }
    if (!flags.also.empty() && (flags.slots > 0 || !flags.once_per.empty())) {
        return Error(Errc::invalid_argument, std::string("--also and ") +
                                                 (flags.slots > 0 ? "--slots" : "--once-per") +
                                                 " exclude each other");
    }
    return {};
}

/// When and how the command is stopped. Needs the plan's TTL.
Result<void> plan_stopping(const Context& context, const RunFlags& flags, RunPlan& plan) {
    // The validity of a longer lock reaches only max_ttl ahead.
    const Nanos ahead = std::min(plan.acquire.ttl, plan.settings.service.max_ttl);
    // If it were more than half of that, a renewal that is only late would end the command.
    Result<Nanos> kill_after = std::min(Nanos(std::chrono::seconds(5)), ahead / 4);
    if (!flags.kill_after.empty()) {
        kill_after = parse_duration("--kill-after", flags.kill_after, {Nanos{0}, ahead / 2});
    }
    if (!kill_after && ahead < plan.acquire.ttl) {
        return with_advice(kill_after.error(), "the limit is half of --max-ttl");
    }
    if (!kill_after) return std::move(kill_after).error();
    plan.kill_after = *kill_after;
    auto background = parse_background(flags.background);
    if (!background) return std::move(background).error();
    plan.background = *background;
    Result<Nanos> linger = leads(context) ? std::min(kLeaderLinger, plan.kill_after) : kJobLinger;
    if (!flags.linger.empty())
        linger = parse_duration("--linger", flags.linger, {Nanos{0}, std::chrono::hours(24)});
    if (!linger) return std::move(linger).error();
    plan.linger = *linger;
    if (flags.signal_to != "all" && flags.signal_to != "command") {
        return Error(Errc::invalid_argument,
                     "--signal-to: " + shown(flags.signal_to) + " is not one of all, command");
    }
    plan.signal_to = flags.signal_to == "all" ? SignalTo::all : SignalTo::command;
    auto check = plan_check(flags);
    if (!check) return std::move(check).error();
    plan.check = *std::move(check);
    return {};
}

Result<void> plan_min_hold(const RunFlags& flags, RunPlan& plan) {
    const ServiceOptions& service = plan.settings.service;
    auto min_hold = parse_duration("--min-hold", flags.min_hold, {Nanos{0}, limits::kMaxTtl});
    if (!min_hold) return std::move(min_hold).error();
    if (service.restart_guard == RestartGuard::strict && *min_hold > service.max_ttl) {
        return Error(Errc::invalid_argument,
                     "--min-hold: strict guards a lock that no program renews only for "
                     "--max-ttl, which is " +
                         format_duration(service.max_ttl));
    }
    plan.min_hold = *min_hold;
    return {};
}

}  // namespace

Result<RunPlan> plan_run(const Context& context, const RunFlags& flags) {
    RunPlan plan;
    if (auto good = check_command_and_names(context, flags); !good) return std::move(good).error();
    auto settings = context.settings();
    if (!settings) return std::move(settings).error();
    plan.settings = std::move(*settings);
    auto ttl = parse_ttl(flags.ttl, plan.settings.service, true,
                         leads(context) ? kLeaderTtl : AcquireOptions{}.ttl);
    if (!ttl) return std::move(ttl).error();
    if (auto good = plan_once_per(flags, plan); !good) return std::move(good).error();
    if (flags.shared && flags.slots > 0) {
        return Error(Errc::invalid_argument, "--shared and --slots exclude each other");
    }
    // A machine that waits takes over if the one that runs the job fails.
    Result<Nanos> wait = leads(context) ? limits::kMaxWait : plan.once_per;
    if (!flags.wait.empty()) wait = parse_wait(flags.wait);
    if (!wait) return std::move(wait).error();
    auto max_hold = parse_duration("--max-hold", flags.max_hold, {Nanos{0}, limits::kMaxWait});
    if (!max_hold) return std::move(max_hold).error();
    plan.acquire = {
        .ttl = *ttl, .wait = *wait, .renew = Renewal(Nanos{0}, *max_hold), .fence = context.fence};
    plan.acquire.shared = flags.shared;
    if (auto good = plan_stopping(context, flags, plan); !good) return std::move(good).error();
    if (auto good = plan_min_hold(flags, plan); !good) return std::move(good).error();
    if (!flags.exit_code_file.empty()) {
        auto own = check_overwrite("--exit-code-file", flags.exit_code_file, OwnFile::exit_code);
        if (!own) return std::move(own).error();
        constexpr int kFlags = O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC;
        plan.exit_code_file = Descriptor(::open(flags.exit_code_file.c_str(), kFlags, 0666));
        if (plan.exit_code_file.get() < 0) {
            return Error(Errc::invalid_argument,
                         "--exit-code-file: " + flags.exit_code_file + ": " + std::strerror(errno));
        }
    }
    return plan;
}

std::string variable(const char* what, std::size_t index) {
    const std::string name = "QUORUMLOCK_" + std::string(what);
    return index == 0 ? name : name + "_" + std::to_string(index + 1);
}

void empty_exit_code_file(const std::vector<std::string>& arguments) {
    constexpr std::string_view kOption = "--exit-code-file";
    for (std::size_t i = 0; i < arguments.size(); ++i) {
        const Cut option = cut(arguments[i], '=');
        if (option.before != kOption) continue;
        const bool follows = i + 1 < arguments.size() && !arguments[i + 1].starts_with("--");
        if (!option.found && !follows) continue;
        const std::string path = option.found ? std::string(option.after) : arguments[i + 1];
        if (check_overwrite({}, path, OwnFile::exit_code)) (void)::truncate(path.c_str(), 0);
    }
}

}  // namespace quorumlock::cli
