// run and lead: hold a lock while a command runs.
#include <unistd.h>

#include <CLI/CLI.hpp>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "lib/base/error_parts.h"
#include "lib/env/accepted_passwords.h"
#include "lib/service/handles/service_ref.h"
#include "lib/service/handles/service_state.h"
#include "tools/cli/common/number_option.h"
#include "tools/cli/common/warnings.h"
#include "tools/cli/run/finish.h"
#include "tools/cli/run/flock_options.h"
#include "tools/cli/run/late_release.h"
#include "tools/cli/run/lead_options.h"
#include "tools/cli/run/lead_status.h"
#include "tools/cli/run/messages.h"
#include "tools/cli/run/once_per.h"
#include "tools/cli/run/outage_advice.h"
#include "tools/cli/run/plan.h"
#include "tools/cli/run/supervisor.h"
#include "tools/cli/run/take_locks.h"
#include "tools/cli/verbs.h"

namespace quorumlock::cli {
namespace {

ChildSpec child_of(const Context& context, const std::vector<std::string>& names,
                   const SignalSource& signals) {
    ChildSpec spec;
    spec.command = context.command;
    for (std::size_t i = 0; i < names.size(); ++i) {
        spec.environment.emplace_back(variable("RESOURCE", i), names[i]);
    }
    spec.mask = signals.previous_mask();
    spec.ignore_sigpipe = context.sigpipe_was_ignored;
    spec.ignore_sigchld = context.sigchld_was_ignored;
    return spec;
}

std::vector<std::pair<std::string, std::string>> describe(const std::vector<Lock>& locks,
                                                          const RunFlags& flags) {
    std::vector<std::pair<std::string, std::string>> environment;
    for (std::size_t i = 0; i < locks.size(); ++i) {
        const std::uint64_t fence = locks[i].fence();
        environment.emplace_back(variable("TOKEN", i), locks[i].token());
        environment.emplace_back(variable("FENCE", i), fence != 0 ? std::to_string(fence) : "");
    }
    environment.emplace_back("QUORUMLOCK_SLOT",
                             flags.slots > 0 ? std::to_string(locks[0].slot()) : "");
    if (flags.permits > 0) {
        std::string all;
        for (const Lock& lock : locks)
            all += (all.empty() ? "" : " ") + std::to_string(lock.slot());
        environment.emplace_back("QUORUMLOCK_SLOTS", all);
    }
    if (flags.run_key) environment.emplace_back("QUORUMLOCK_RUN_KEY", *flags.run_key);
    return environment;
}

/// What one run, or one term of `lead`, works with.
struct Term {
    const std::vector<Lock>& locks;
    LockService& service;
    Refusals& refusals;
    SignalSource& signals;
    GuardedCommand& command;
    LeadStatus& status;
};

Ending supervise(const Context& context, const RunPlan& plan, const RunFlags& flags,
                 const Term& term) {
    const auto environment = describe(term.locks, flags);
    ChildSpec checker = child_of(context, flags.names(), term.signals);
    checker.environment.insert(checker.environment.end(), environment.begin(), environment.end());
    HealthCheck check(plan.check, std::move(checker), [&](const std::string& failure) {
        term.status.count_check(failure.empty());
        if (!failure.empty()) context.notice(failure);
    });
    Supervisor supervisor(
        term.locks, term.signals, term.command,
        {.kill_after = plan.kill_after,
         .limits_shutdown = !flags.kill_after.empty(),
         .linger = plan.linger,
         .max_hold = plan.acquire.renew.max_hold,
         .background = plan.background,
         .signal_to = plan.signal_to,
         .is_service = leads(context),
         .outage_advice = outage_advice(plan),
         .check = &check,
         .environment = environment,
         .on_loss =
             [&](const std::string& why, bool servers_know) {
                 auto reports = servers_know ? ask_servers(term.service, term.locks)
                                             : std::vector<NodeReport>{};
                 term.refusals.add_to(reports);
                 const Error error(Errc::lost, why, std::move(reports));
                 const bool evicts =
                     std::ranges::any_of(term.locks, detail::ServiceRef::met_evictions);
                 warn(context, detail::noting_evictions(error, evicts), kLost);
             },
         // Also with --quiet: without it nobody learns why the job never runs again.
         .on_notice = [&](const std::string& news) { context.notice(news); },
         .on_stopping = [&] { term.status.on_stopping(); }});
    const LeadStatus::Leading leading(term.status, term.locks.front());
    return supervisor.run();
}

/// Returns nullopt if this machine no longer leads. `blocked` outlives one term, so that no signal
/// has its default effect between two of them. `lost_token` is that of the term before.
/// `passwords` outlive a term too, because their file may be ahead of the servers.
std::optional<int> run_once(const Context& context, const RunFlags& flags,
                            std::optional<SignalSource>& blocked, LeadStatus& status,
                            std::string& lost_token,
                            const std::shared_ptr<env::AcceptedPasswords>& passwords) {
    auto plan = plan_run(context, flags);
    if (!plan) return context.fail(context.chosen_verb, plan.error());
    plan->has_led = blocked.has_value();
    std::string advice;
    // Cron would mail this line after each run.
    if (!plan->has_led && !flags.quiet && (leads(context) || ::isatty(STDERR_FILENO) != 0))
        advice = outage_advice(*plan);
    if (!blocked) {
        blocked.emplace(std::initializer_list<int>{SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1,
                                                   SIGUSR2, SIGWINCH, SIGCHLD, SIGCONT, SIGTSTP,
                                                   SIGTTIN, SIGTTOU});
    }
    SignalSource& signals = *blocked;
    if (auto good = signals.check(); !good) return context.fail(context.chosen_verb, good.error());
    status.on_waiting();
    // This forks, so it comes before the service starts its thread, and between two probes.
    auto paused = status.pause();
    GuardedCommand command(child_of(context, flags.names(), signals));
    paused.unlock();
    const auto refusals = std::make_shared<Refusals>();
    plan->settings.service.observer = std::make_shared<Observers>(
        std::vector<std::shared_ptr<Observer>>{refusals, status.observer()});
    if (!advice.empty()) context.notice(advice);
    Warnings warnings(context, plan->settings, flags.quiet);
    // Only `lead` keeps a log. Cron would mail these lines after each `run`.
    if (leads(context) && !flags.quiet) warnings.add_server_states(plan->settings);
    auto service =
        detail::open_watched(plan->settings.nodes, plan->settings.service, /*watch=*/nullptr,
                             /*database=*/{}, /*holder=*/{}, passwords);
    if (!service) return context.fail(context.chosen_verb, service.error());

    std::jthread releasing;
    if (plan->has_led && plan->acquire.ttl > plan->settings.service.max_ttl) {
        releasing = release_when_possible(*service, flags.resource, lost_token);
    }
    const Meanwhile meanwhile{signals, command, warnings};
    Taken taken;
    if (const auto code = take_locks(context, *plan, flags, *service, *refusals, meanwhile, taken))
        return *code;
    warnings.show();
    std::vector<Lock>& locks = taken.locks;
    if (leads(context) && !flags.quiet) {
        const std::uint64_t fence = locks.front().fence();
        const std::string term = fence == 0 ? "" : ", term " + std::to_string(fence);
        context.notice("this machine leads " + flags.resource + " now" + term);
    }

    CommandLocks held(locks, plan->min_hold);
    const Ending ending =
        supervise(context, *plan, flags, {locks, *service, *refusals, signals, command, status});
    held.end_block();
    if (taken.turn) record(context, flags, *taken.turn, locks.front(), ending);
    lost_token = locks.front().token();
    const int code = finish(context, *plan, held, ending);
    if (leads(context) && ending.lock_lost && !ending.asked_to_end && !ending.unhealthy)
        return std::nullopt;
    // As under flock, Ctrl-C stops the calling script, whatever the command has made of it.
    const bool by_ctrl_c = ending.interrupted || signals.may_share_sigint() ||
                           (code == 128 + SIGINT && ending.asked_to_end);
    return by_ctrl_c ? exit_code_after(SIGINT, ending.interrupted) : code;
}

int run_run(Context context, const RunFlags& flags) {
    Messages messages;
    context.print_error = [&messages](const std::string& text) { messages.print(text); };
    LeadStatus status(flags.resource);
    if (!flags.listen.empty()) {
        if (auto good = status.listen(flags.listen); !good)
            return context.fail("lead", good.error());
    }
    std::optional<int> code;
    std::optional<SignalSource> signals;
    std::string lost_token;
    const auto passwords = std::make_shared<env::AcceptedPasswords>();
    while (!code) code = run_once(context, flags, signals, status, lost_token, passwords);
    return *code;
}

void add_options(CLI::App& verb, RunFlags& flags, const char* ttl) {
    verb.add_option("--ttl", flags.ttl, ttl)->type_name("DURATION");
    verb.add_option("--kill-after", flags.kill_after,
                    "time from SIGTERM to SIGKILL, 0..TTL/2; a TTL above max-ttl counts as max-ttl "
                    "[5s, at most TTL/4]; if you set it, it also limits what outlives the command "
                    "in a shutdown")
        ->type_name("DURATION");
    CLI::Option* const background =
        verb.add_option("--background", flags.background,
                        "if background processes outlive the command: wait for them, kill them, or "
                        "leave them without the lock [wait; after a failure only for --linger]");
    background->type_name("wait|kill|leave");
    verb.add_option("--linger", flags.linger,
                    "time that a failed command's background processes get to finish, 0..24h "
                    "[run: 1m; lead: 500ms]")
        ->type_name("DURATION")
        ->excludes(background);
    verb.add_option("--signal-to", flags.signal_to,
                    "who gets SIGTERM, SIGINT and SIGQUIT: all processes of the command, or only a "
                    "command that stops its workers itself [all]")
        ->type_name("all|command");
    verb.add_flag("-q,--quiet", flags.quiet,
                  "print only errors and what keeps the lock after the command; nothing when "
                  "another holder has the lock, unless a job misses its period");
}

}  // namespace

void add_run(CLI::App& app, Context& context) {
    auto flags = std::make_shared<RunFlags>();
    CLI::App* verb = app.add_subcommand(
        "run", "Hold a lock while a command runs: run RESOURCE [OPTIONS] -- COMMAND [ARG...]");
    verb->add_option("RESOURCE", flags->resource, "the lock's name, 1..4096 bytes")->required();
    add_options(*verb, *flags,
                "the lock's time to live, renewed while the command runs, 10ms..24h [30s]");
    verb->add_option("--wait", flags->wait,
                     "how long to wait while another holder has the lock, or forever [only for a "
                     "quarantine, up to 2m; with --once-per: the period]")
        ->type_name("DURATION");
    verb->add_option("--slots", flags->slots,
                     "let N run at a time, 1..1000; give the same N on all machines")
        ->type_name("N")
        ->transform(decimal_within(1, 1000));
    verb->add_option("--permits", flags->permits, "take N of the slots, all or none [1]")
        ->type_name("N")
        ->transform(decimal_within(1, 1000));
    verb->add_option("--also", flags->also,
                     "hold the lock NAME as well: the command runs under all locks or not at all; "
                     "give it once for each name")
        ->type_name("NAME")
        ->allow_extra_args(false);
    verb->add_flag(
        "-s,--shared", flags->shared,
        "for a command that only reads: all that have this option can run at a time; one "
        "without it runs alone");
    add_once_per_options(*verb, *flags);
    verb->add_option("--min-hold", flags->min_hold,
                     "keep the lock for at least this time from the command's start, up to 24h; "
                     "run does not wait for that [0]")
        ->type_name("DURATION");
    verb->add_option("--max-hold", flags->max_hold,
                     "stop the command after this time; 0: never [0]")
        ->type_name("DURATION");
    verb->add_option(
            "--exit-code-file", flags->exit_code_file,
            "write the command's own exit code to FILE; it stays empty if the command never ran")
        ->type_name("FILE");
    add_flock_options(*verb, *flags, context);
    verb->footer(
        "The command gets the variables QUORUMLOCK_RESOURCE and QUORUMLOCK_TOKEN, and\n"
        "QUORUMLOCK_FENCE if the lock has a fencing token. With --slots, QUORUMLOCK_SLOT is a\n"
        "number from 0 on that no other running command has. With --permits, QUORUMLOCK_SLOTS\n"
        "lists all of them. Further slots and the locks of --also have variables with _2, _3 and\n"
        "so on: QUORUMLOCK_FENCE_2.\n"
        "If the lock is lost, every process that the command started gets SIGTERM, then SIGKILL\n"
        "after --kill-after, or when the lock expires if that is earlier. If renewals fail,\n"
        "SIGTERM comes --kill-after before the lock expires. The exit code is then 74.\n"
        "A process that you may not signal (under sudo, say) keeps the lock until it exits.\n"
        "Dapr nodes cannot renew a lock: there the command must exit within --ttl.\n"
        "Other exit codes: the command's own; 128+n for signal n; 126 it cannot be executed;\n"
        "127 it was not found; 130 after Ctrl-C; 75 another holder has the lock; 69 no quorum.\n"
        "For cron, write the full path of quorumlock, and name the servers in the crontab:\n"
        "  quorumlock run RESOURCE --quiet --conflict-exit-code 0 -- COMMAND\n"
        "For a daily job: start it on every machine with --once-per 24h. One machine runs it; the\n"
        "others print which one, and exit with 0. If the run fails, another machine tries.\n"
        "A successful run counts for five sixths of the period (20 h of 24 h), so that a machine\n"
        "whose clock is early does not skip the next day.\n"
        "For a monthly job: --once-per 32d --run-key \"$(date +%Y-%m)\" runs it once for each "
        "key.\n"
        "The command gets the key in QUORUMLOCK_RUN_KEY.");
    set_action(*verb, context, [&context, flags] { return run_run(context, *flags); });
}

void add_lead(CLI::App& app, Context& context) {
    auto flags = std::make_shared<RunFlags>();
    CLI::App* verb = app.add_subcommand(
        "lead", "Run a command while this machine leads: lead NAME [OPTIONS] -- COMMAND [ARG...]");
    verb->add_option("NAME", flags->resource, "what to lead, 1..4096 bytes")->required();
    add_options(*verb, *flags, "a dead leader is replaced after this time, 10ms..24h [10s]");
    add_lead_options(*verb, *flags);
    verb->footer(
        "Start it on every machine. One of them leads and runs COMMAND; the others wait. If the\n"
        "leader dies or cannot reach the servers, its command is stopped and another machine "
        "leads.\n"
        "If COMMAND exits, another machine leads, and lead exits with COMMAND's exit\n"
        "code. Let systemd or a loop start it again.\n"
        "COMMAND gets the variables QUORUMLOCK_RESOURCE, QUORUMLOCK_TOKEN and QUORUMLOCK_FENCE,\n"
        "the fencing token or term. Each leader has a larger one than the leader before.\n"
        "The leader passes SIGHUP, SIGUSR1 and SIGUSR2 on to COMMAND. The others ignore them.\n"
        "Only the leader runs --check, with the same variables and COMMAND's process id in\n"
        "QUORUMLOCK_PID. After too many failures, COMMAND is stopped and lead exits with 74.\n"
        "quorumlock leader NAME shows who leads.");
    set_action(*verb, context, [&context, flags] { return run_run(context, *flags); });
}

}  // namespace quorumlock::cli
