#include "tools/cli/run/once_per.h"

#include <CLI/CLI.hpp>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <string>
#include <thread>
#include <utility>

#include <quorumlock/jobs.h>

#include "lib/base/shell_word.h"
#include "lib/base/text.h"
#include "lib/recipes/stored_run.h"
#include "tools/cli/common/durations.h"
#include "tools/cli/common/output.h"
#include "tools/cli/run/finish.h"

namespace quorumlock::cli {
namespace {

Nanos wall_now() { return std::chrono::system_clock::now().time_since_epoch(); }

bool has_key_of(const RunRecord& run, const RunFlags& flags) {
    const std::string key = printable(flags.run_key.value_or(""));
    return run.key == key ||
           (run.key.ends_with("...") && key.starts_with(run.key.substr(0, run.key.size() - 3)));
}

}  // namespace

void add_once_per_options(CLI::App& verb, RunFlags& flags) {
    verb.add_option("--once-per", flags.once_per,
                    "run the job once per PERIOD on all machines together; see below")
        ->type_name("PERIOD");
    verb.add_option_function<std::string>(
            "--run-key", [&flags](const std::string& key) { flags.run_key = key; },
            "with --once-per: run the job once for each TEXT, such as the month; PERIOD is how "
            "long TEXT is remembered")
        ->type_name("TEXT");
    verb.add_flag("--parallel", flags.parallel,
                  "with --run-key: runs with different keys may overlap");
    verb.add_flag("--count-failures", flags.count_failures,
                  "with --once-per: a failed run counts too");
    verb.add_flag("--again", flags.again,
                  "with --once-per: run the job now, even if it has already run");
}

Result<void> plan_once_per(const RunFlags& flags, RunPlan& plan) {
    if (flags.parallel && !flags.run_key) {
        return Error(Errc::invalid_argument,
                     "--parallel needs --run-key: only runs with different keys may overlap");
    }
    if (!flags.once_per.empty()) {
        auto period = parse_duration("--once-per", flags.once_per,
                                     {std::chrono::seconds(1), std::chrono::hours(24 * 366)});
        if (!period) return std::move(period).error();
        plan.once_per = *period;
        if (flags.slots > 0) {
            return Error(Errc::invalid_argument, "--slots and --once-per exclude each other");
        }
        if (flags.shared) {
            return Error(Errc::invalid_argument, "--shared and --once-per exclude each other");
        }
        // An unset variable must not turn a job with a key into one without.
        if (flags.run_key &&
            (flags.run_key->empty() || flags.run_key->size() > limits::kMaxRunKeyBytes)) {
            return Error(Errc::invalid_argument, "--run-key has " +
                                                     std::to_string(flags.run_key->size()) +
                                                     " bytes; it must have 1 .. 256");
        }
    } else if (flags.run_key) {
        return Error(Errc::invalid_argument,
                     "--run-key needs --once-per, which says how long the key is remembered");
    } else if (flags.count_failures || flags.again) {
        return Error(
            Errc::invalid_argument,
            std::string(flags.again ? "--again" : "--count-failures") + " needs --once-per");
    }
    return {};
}

OnceOptions once_options_of(const RunPlan& plan, const RunFlags& flags) {
    OnceOptions options = OnceOptions::from(plan.acquire);
    options.key = flags.run_key.value_or("");
    options.again = flags.again;
    options.parallel = flags.parallel;
    return options;
}

void explain_skip(const Context& context, const RunPlan& plan, const RunFlags& flags,
                  const Run& earlier) {
    if (flags.quiet) return;
    const Nanos ago = std::max(wall_now() - earlier.started, Nanos{0});
    const std::string key = flags.run_key ? " for the key " + shown(*flags.run_key) : "";
    std::string text =
        flags.resource + " already ran" + key + " " + rough_duration(ago) + " ago on " + earlier.by;
    if (earlier.counts_for == Nanos{0}) return context.notice(text + ", while this machine waited");
    text += "; it can run again in " + rough_duration(earlier.counts_for);
    if (!flags.run_key) {
        const Nanos period = detail::counts_for(plan.once_per);
        text += ago + earlier.counts_for > period + std::chrono::seconds(5)
                    ? ", because that run had a longer --once-per than this one"
                    : " (" + flags.once_per + " counts as " + rough_duration(period) +
                          ", in case a clock is early)";
    }
    context.notice(text + ", or now with --again");
}

bool has_begun_elsewhere(LockService& service, const RunPlan& plan, const RunFlags& flags) {
    const auto is_current = [&](const RunRecord& run) {
        return has_key_of(run, flags) && run.age + run.waited < detail::counts_for(plan.once_per);
    };
    // A run records its start just after it has got the lock.
    for (int look = 0; look < 5; ++look) {
        if (look > 0) std::this_thread::sleep_for(std::chrono::milliseconds(200));
        const auto history = job_history(service, flags.resource).get();
        if (!history) return false;
        if (std::ranges::any_of(history->runs, is_current)) return true;
    }
    return false;
}

std::string missed_period_text(const RunFlags& flags) {
    return std::string(
               "the job is missing a period. If the holder hangs, stop it with SIGTERM, and limit "
               "future runs with --max-hold. If the job leaves a daemon such as gpg-agent, add "
               "--background=leave. To see its runs: quorumlock jobs ") +
           (flags.resource.starts_with('-') ? "-- " : "") + shell_word(flags.resource, "NAME", 200);
}

void record(const Context& context, const RunFlags& flags, detail::JobTurn& turn, Lock& lock,
            const Ending& ending) {
    const bool ran = ending.exec_error == 0;
    detail::JobResult result;
    // A command that was asked to end may exit with 0 before its work is done.
    const bool was_stopped = ending.lock_lost || ending.asked_to_end || ending.cut_short;
    result.succeeded = ran && ending.exit_code == 0 && !was_stopped;
    result.counts_anyway = ran && flags.count_failures;
    result.exit_code = ran                           ? ending.exit_code
                       : ending.exec_error == ENOENT ? kNotFound
                                                     : kNotRunnable;
    const bool counts = result.succeeded || result.counts_anyway;
    if (ran && !counts && !flags.quiet) {
        const std::string why =
            ending.asked_to_end ? " was asked to stop here"
            : ending.exit_code == 0
                ? " was stopped here"
                : " failed here (exit code " + std::to_string(ending.exit_code) + ")";
        context.notice(flags.resource + why +
                       ", so this run does not count, and another machine may try" +
                       (flags.min_hold == "0" ? "" : " after --min-hold"));
    }
    // The turn retries for as long as its lock is held, so it needs the lock back.
    std::swap(turn.lock(), lock);
    const Result<void> recorded = turn.record(result).get();
    std::swap(turn.lock(), lock);
    if (!recorded && counts) warn(context, recorded.error(), ending.exit_code);
}

}  // namespace quorumlock::cli
